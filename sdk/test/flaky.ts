import WebSocket from 'ws'
import { deadServer } from './cluster.js'

type Frame = Record<string, any>

/** Sockets whose connection the tests can break in the middle of something. */
export class Network {
  readonly sent: Frame[] = []
  private readonly open = new Set<WebSocket>()
  /** Returns true to lose a frame from the servers, and with it the connection. */
  breakAt?: (frame: Frame) => boolean
  /** Nothing arrives any more in either direction, and nobody notices. */
  silent = false
  /** How many connections were made. */
  connections = 0
  /** New connections fail. */
  down = false
  /** For how many milliseconds each frame to the servers is delayed. */
  delay = 0

  readonly WebSocket = (() => {
    const network = this
    return class extends WebSocket {
      private readonly quiet: () => boolean
      constructor(url: string) {
        super(network.down ? deadServer.replace('http', 'ws') : url)
        network.connections++
        network.open.add(this)
        const mine = network.connections
        this.quiet = () => network.silent && mine <= network.silentUpTo
        this.on('close', () => network.open.delete(this))
      }
      override emit(event: string, ...args: any[]): boolean {
        if (event === 'message') {
          if (this.quiet()) return true
          if (network.breakAt?.(JSON.parse(String(args[0])))) {
            network.breakAt = undefined
            this.terminate()
            return true
          }
        }
        return super.emit(event, ...args)
      }
      /** The default is that of React Native. */
      override close(code = 1000, reason?: string) {
        super.close(code, reason)
      }
      override send(text: string) {
        if (this.quiet()) return
        network.sent.push(JSON.parse(text))
        if (network.delay) setTimeout(() => super.send(text), network.delay)
        else super.send(text)
      }
    }
  })() as any

  private silentUpTo = 0

  get openSockets(): number {
    return this.open.size
  }

  /** The present connections stop to carry anything; new ones work. */
  goSilent() {
    this.silent = true
    this.silentUpTo = this.connections
  }

  /** Breaks all connections, as a dead network does. */
  cut() {
    for (const s of this.open) s.terminate()
  }
}
