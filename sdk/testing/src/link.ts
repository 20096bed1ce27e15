import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import timers from 'node:timers'
import { checkOptions } from './options.js'

/** The options of `link`. */
export interface LinkOptions {
  /** The milliseconds that the link adds to each round trip, half in each direction. Default: 0. */
  delay?: number
}

/** One person's connection to the nodes. Its functions also work when they are destructured. */
export interface Link {
  /** The URLs that lead through this link, for the option `servers` of any client, also in a browser. */
  readonly servers: string[]
  /** Breaks all connections, and every new one until `restore`. The nodes notice, so the grace period begins. */
  cut(): void
  /** Lets requests through, but discards whatever the nodes send, until `restore`. Neither side is told. */
  loseResponses(): void
  /** Ends the fault. Connections that have lost data are broken, so their clients reconnect. */
  restore(): void
  /** Frees the link's ports. Stopping the cluster does this too. */
  close(): Promise<void>
}

// A test may replace the timers later, but a network uses the real time.
const realTimeout = timers.setTimeout

/** Opens a TCP proxy on loopback for each node. */
export async function openLink(nodes: string[], given: LinkOptions = {}): Promise<Link> {
  checkOptions('link', given, ['delay'])
  const { delay = 0 } = given
  if (!(Number.isFinite(delay) && delay >= 0)) throw new RangeError(`delay: ${delay} is not a number of milliseconds`)
  let state: 'up' | 'cut' | 'losing' = 'up'
  const sockets = new Set<Socket>()
  /** The clients' sockets whose streams have a gap, and so can carry nothing more. */
  const damaged = new Set<Socket>()
  // Timers of the same length fire in the order in which they were set.
  const later = (step: () => void) => (delay ? void realTimeout(step, delay / 2) : step())

  function forward(from: Socket, to: Socket, isResponse: boolean) {
    const deliver = (step: () => void) =>
      later(() => {
        if (to.destroyed) return
        if (isResponse && state === 'losing') damaged.add(to)
        else step()
      })
    sockets.add(from)
    from.on('data', data => deliver(() => to.write(data) || from.pause()))
    to.on('drain', () => from.resume())
    from.on('end', () => deliver(() => to.end()))
    from.on('error', () => undefined) // `close` follows
    from.on('close', () => {
      sockets.delete(from)
      damaged.delete(from)
      deliver(() => to.destroySoon())
    })
  }

  const options = { noDelay: true, allowHalfOpen: true }
  const proxies = nodes.map(url => {
    const { hostname, port } = new URL(url)
    return createServer(options, client => {
      if (state === 'cut') return void client.resetAndDestroy()
      const node = connect({ host: hostname, port: Number(port), ...options })
      forward(client, node, false)
      forward(node, client, true)
    }).unref()
  })
  await Promise.all(proxies.map(proxy => once(proxy.listen(0, '127.0.0.1'), 'listening')))

  function cut() {
    state = 'cut'
    for (const socket of sockets) socket.destroy()
  }
  return {
    servers: proxies.map(proxy => `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`),
    cut,
    loseResponses() {
      state = 'losing'
    },
    restore() {
      state = 'up'
      for (const socket of damaged) socket.destroy()
    },
    async close() {
      cut()
      await Promise.all(proxies.map(proxy => new Promise(closed => proxy.close(closed))))
    },
  }
}
