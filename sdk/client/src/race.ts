import type { WebSocketLike } from './connection.js'

/** The code for a socket that is given up. React Native's default is 1000, which makes the peer leave. */
export const givenUp = 4000
const headStart = 1_000

/**
 * Opens sockets to up to `count` servers, each with a head start, and passes the first that opens to `won`. It calls
 * `failed` if all that it has tried fail, with the exception if a socket could not even be created.
 *
 * @returns A function that ends the race.
 */
export function race(
  count: number,
  open: (index: number) => WebSocketLike,
  won: (socket: WebSocketLike, index: number) => void,
  failed: (thrown?: unknown) => void,
): () => void {
  const opening = new Set<WebSocketLike>()
  let tried = 0
  let timer: ReturnType<typeof setTimeout> | undefined
  const cancel = () => {
    clearTimeout(timer)
    for (const socket of opening) if (opening.delete(socket)) socket.close(givenUp)
  }
  const tryNext = () => {
    clearTimeout(timer)
    if (tried === count) return
    const index = tried++
    let socket: WebSocketLike
    try {
      socket = open(index)
    } catch (e) {
      cancel()
      return failed(e)
    }
    opening.add(socket)
    timer = setTimeout(tryNext, headStart)
    socket.onopen = () => {
      if (!opening.delete(socket)) return socket.close(givenUp)
      cancel()
      won(socket, index)
    }
    // Node 22 reports a failed attempt with `error` alone.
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
