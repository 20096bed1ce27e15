import WebSocket from 'ws'

type Frame = Record<string, any>

/** What happens to a write. Each fault applies to one `txn` or `end`, whether that is a first copy or a repeat. */
export type WriteFault =
  /** The servers get it, and the connection breaks in place of its response. */
  | 'lose response'
  /** The servers get it, and the client is told `unknown_outcome`. */
  | 'unknown_outcome'
  /** The servers get it, and the client is told that they have forgotten its result. */
  | 'forgotten'
  /** The servers do not get it, and the client gets this refusal with the retry `safe`. */
  | 'unavailable'
  | 'rate_limited'

/** A proxy for the frames between one client and real nodes. Give the client its `WebSocket`. */
export class FaultProxy {
  /** The frames that the client has sent. */
  readonly sent: Frame[] = []
  /** The faults for the next writes, in order. */
  readonly writeFaults: WriteFault[] = []
  /** The number of characters that the client has received, and how many frames had a delta. */
  received = 0
  deltas = 0
  /** Each write waits for this on its way to the servers. */
  beforeWrite?: () => Promise<unknown>
  /** New connections fail. */
  down = false
  /** Milliseconds that each frame takes, in each direction. */
  delay = 0
  /** The next resume gets a snapshot, as if the node no longer had the missed events. */
  compacted = false
  private readonly links = new Set<Link>()

  readonly WebSocket = (() => {
    const proxy = this
    return class extends Link {
      constructor(url: string) {
        super(url, proxy, proxy.links)
      }
    }
  })()

  /** Breaks the connections. Both sides notice. */
  cut() {
    for (const link of this.links) link.cut()
  }

  /** Breaks the connections so that only the servers notice. The client hears nothing any more. */
  cutServerSide() {
    for (const link of this.links) link.cut(true)
  }

  /** Ends all faults. */
  heal() {
    this.writeFaults.length = this.delay = 0
    this.down = this.compacted = false
  }
}

/** One connection through the proxy. To the client, it is a WebSocket. */
class Link {
  onopen: ((e: any) => void) | null = null
  onmessage: ((e: any) => void) | null = null
  onclose: ((e: any) => void) | null = null
  onerror: ((e: any) => void) | null = null
  private readonly upstream?: WebSocket
  private silent = false
  /** The faults that wait for the responses to these ids. */
  private readonly doomed = new Map<number, WriteFault>()
  private readonly lanes = { up: Promise.resolve(), down: Promise.resolve() }

  constructor(
    url: string,
    private readonly proxy: FaultProxy,
    links: Set<Link>,
  ) {
    if (proxy.down) {
      setTimeout(() => this.onclose?.({ code: 1006 }))
      return
    }
    links.add(this)
    this.upstream = new WebSocket(url)
      .on('open', () => this.carry('down', () => this.onopen?.({})))
      .on('message', data => this.carry('down', () => this.receive(String(data))))
      .on('error', () => undefined) // `close` follows
      .on('close', (code, reason) => {
        links.delete(this)
        this.carry('down', () => this.onclose?.({ code, reason: String(reason) }))
      })
  }

  /** Runs a step after the delay, and after the steps before it in the same direction. */
  private carry(lane: 'up' | 'down', step: () => void) {
    const { delay } = this.proxy
    const due = delay && new Promise(done => setTimeout(done, delay))
    this.lanes[lane] = this.lanes[lane].then(() => due).then(() => void (this.silent || step()))
  }

  send(text: string) {
    const { proxy } = this
    const frame = JSON.parse(text)
    proxy.sent.push(frame)
    if (this.silent) return
    if (frame.resume?.rev && proxy.compacted) {
      proxy.compacted = false
      text = JSON.stringify({ ...frame, resume: { ...frame.resume, rev: undefined } })
    }
    const fault = /^(txn|end)$/.test(frame.do) ? proxy.writeFaults.shift() : undefined
    if (fault === 'unavailable' || fault === 'rate_limited') {
      return this.carry('down', () => this.refuse(frame.id, fault, 'safe'))
    }
    if (fault) this.doomed.set(frame.id, fault)
    const { beforeWrite } = proxy
    if (frame.do === 'txn' && beforeWrite) this.lanes.up = this.lanes.up.then(async () => void (await beforeWrite()))
    this.carry('up', () => this.upstream?.readyState === WebSocket.OPEN && this.upstream.send(text))
  }

  private receive(data: string) {
    const { id } = JSON.parse(data)
    this.proxy.received += data.length
    if (data.includes('"delta":')) this.proxy.deltas++
    const fault = this.doomed.get(id)
    if (!fault) this.onmessage?.({ data })
    else if (fault === 'lose response') {
      this.cut(true)
      this.onclose?.({ code: 1006 })
    } else this.refuse(id, 'unknown_outcome', fault === 'forgotten' ? 'never' : 'unknown')
  }

  private refuse(id: number, code: string, retry: string) {
    this.onmessage?.({ data: JSON.stringify({ id, error: { code, message: 'a fault of the proxy', retry } }) })
  }

  cut(silently = false) {
    this.silent ||= silently
    this.upstream?.terminate()
  }

  close(code?: number) {
    this.carry('up', () => this.upstream?.close(code))
  }
}
