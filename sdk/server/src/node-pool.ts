import type http from 'node:http'
import type { Socket } from 'node:net'
import { sharedLookup } from './node-lookup.js'

/** Without a `Keep-Alive` hint, an idle connection is closed before a proxy or a firewall is likely to forget it. */
const shortIdle = 4_000
const longestIdle = 30_000
/** A connection is closed this long before the server would close it, so that no request crosses that. */
const margin = 1_000
/** If a reused connection has no response after this long, the idle ones may be dead too. */
const suspectAfter = 2_000

/**
 * The connections of `nodeFetch`. Idle ones never keep the process alive. There is no limit on sockets, because a
 * release must not queue behind the waits for its lock.
 *
 * A NAT gateway can forget all connections at once, and trying them one by one would outlast a lock's lease. So when
 * one seems dead, all that have been idle for longer than `shortIdle` are closed.
 */
export class Pool {
  readonly agent: http.Agent
  private readonly lastResponses = new WeakMap<Socket, { at: number; keepFor: number }>()
  /** When the unanswered requests on reused connections were sent, oldest first. Waits for locks are omitted. */
  private readonly unanswered = new Map<http.ClientRequest, number>()

  constructor(Agent: typeof http.Agent) {
    this.agent = new Agent({ keepAlive: true, timeout: shortIdle, lookup: sharedLookup })
    // Node itself follows only a hint that is shorter than the agent's timeout.
    this.agent.on('free', (socket: Socket) => socket.setTimeout(this.lastResponses.get(socket)?.keepFor ?? shortIdle))
  }

  /** Calls `open`, which must begin a request with this pool's agent. */
  start(open: () => http.ClientRequest, mayWait = false): http.ClientRequest {
    const now = performance.now()
    const [oldest = now] = this.unanswered.values()
    if (now - oldest > suspectAfter) this.closeStale()
    const request = open()
    if (request.reusedSocket && !mayWait) this.unanswered.set(request, now)
    request.on('response', ({ socket, headers }) => {
      this.unanswered.delete(request)
      this.lastResponses.set(socket, { at: performance.now(), keepFor: idleLimit(`${headers['keep-alive']}`) })
    })
    request.on('error', () => {
      this.unanswered.delete(request)
      if (request.reusedSocket) this.closeStale()
    })
    return request
  }

  private closeStale(): void {
    const staleBefore = performance.now() - shortIdle
    for (const sockets of Object.values(this.agent.freeSockets)) {
      for (const socket of sockets ?? []) {
        if ((this.lastResponses.get(socket)?.at ?? 0) < staleBefore) socket.destroy()
      }
    }
  }
}

function idleLimit(hint: string): number {
  const seconds = /\btimeout=(\d+)/i.exec(hint)?.[1]
  return seconds ? Math.max(1, Math.min(Number(seconds) * 1000 - margin, longestIdle)) : shortIdle
}
