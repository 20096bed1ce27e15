import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'

/** A receiver of webhooks on loopback. It answers with `status`, and notes what it has taken. */
export class Receiver {
  status = 200
  /** The events of rooms with such a name get 500, whatever `status` is. */
  refuses?: RegExp
  readonly taken: string[] = []
  private readonly server = createServer(async (request, answer) => {
    const { status } = this
    let body = ''
    for await (const part of request) body += part
    const event = JSON.parse(body)
    if (this.refuses?.test(event.data.room)) return answer.writeHead(500).end()
    if (status === 200) this.taken.push(event.test ? 'test' : `${event.type} ${event.data.room}`)
    // A long pause, so that only "Retry now" can end it.
    answer.writeHead(status, { 'Retry-After': 600 }).end()
  })

  async start(): Promise<string> {
    await once(this.server.listen(0, '127.0.0.1').unref(), 'listening')
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`
  }

  stop(): void {
    this.server.close().closeAllConnections()
  }
}
