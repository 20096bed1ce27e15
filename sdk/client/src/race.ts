import { now } from './clock.js'
import type { WebSocketLike } from './connection.js'

/** The code for a socket that is given up. React Native's default is 1000, which makes the peer leave. */
export const givenUp = 4000
const headStart = 1_000
/** The least number of sockets that a race may open. Behind one address, each may reach another node. */
const minEntrants = 6

/**
 * Opens sockets to `count` servers in turn, each with a head start, and passes the first that opens to `won`. It calls
 * `failed` if all that it has tried fail, with the exception if a socket could not even be created.
 *
 * A browser opens one socket to an address at a time, so one that hangs holds up the later ones. If the request
 * of `ask` shows that a slow link is not the cause, the oldest sockets are given up, each after a longer wait.
 *
 * @returns A function that ends the race.
 */
export function race(
  count: number,
  open: (index: number) => WebSocketLike,
  won: (socket: WebSocketLike, index: number) => void,
  failed: (thrown?: unknown) => void,
  ask?: (index: number, signal: AbortSignal) => Promise<unknown>,
): () => void {
  const opening = new Set<WebSocketLike>()
  let tried = 0
  let timer: ReturnType<typeof setTimeout> | undefined
  let dropTimer: typeof timer
  const asking = new AbortController()
  const dropOldest = (handshake: number, slack: number) => {
    dropTimer = setTimeout(() => {
      const [oldest, next] = opening
      if (next && opening.delete(oldest!)) oldest!.close(givenUp)
      dropOldest(handshake, 1.3 * slack || 1.2 * headStart)
    }, handshake + slack)
  }
  const measure = async (index: number) => {
    const begun = now()
    await ask!(index, asking.signal)
    if (!asking.signal.aborted) dropOldest(4 * (now() - begun), 0)
    asking.abort()
  }
  const cancel = () => {
    asking.abort()
    clearTimeout(dropTimer)
    clearTimeout(timer)
    for (const socket of opening) if (opening.delete(socket)) socket.close(givenUp)
  }
  const tryNext = () => {
    clearTimeout(timer)
    if (tried === Math.max(count, minEntrants)) return
    const index = tried++
    let socket: WebSocketLike
    try {
      socket = open(index)
    } catch (e) {
      cancel()
      return failed(e)
    }
    opening.add(socket)
    if (ask && index >= count) measure(index).catch(() => undefined)
    timer = setTimeout(tryNext, headStart)
    socket.onopen = () => {
      if (!opening.delete(socket)) return socket.close(givenUp)
      cancel()
      won(socket, index)
    }
    // Some runtimes report a failed attempt with `error` alone.
    socket.onerror = socket.onclose = () => {
      if (!opening.delete(socket)) return
      if (opening.size) return tryNext()
      cancel()
      failed()
    }
  }
  tryNext()
  return cancel
}
