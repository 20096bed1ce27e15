// Three real nodes that check tokens, and a browser. The tests and the scripts share this.
import { createHmac, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { joinRoom, type Room, type RoomOptions } from '@conclave/client'
import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { startBrowser } from '../../sdk/test/browser.js'
import { Cluster, sleep } from '../../sdk/test/cluster.js'
import { Network } from '../../sdk/test/flaky.js'
import type { Cluster as Status } from '../src/shapes.js'

export const wide = { width: 1280, height: 900 }
export const narrow = { width: 390, height: 844 }

export interface Visit {
  /** The number of the node. */
  node?: number
  /** Default: that of the operator eve. "" for none. */
  token?: string
}

export class Stage {
  readonly folder = mkdtempSync(join(tmpdir(), 'console-'))
  readonly keys = join(this.folder, 'keys.yaml')
  readonly monitorSecret = randomBytes(32).toString('hex')
  private readonly secret = randomBytes(32).toString('hex')
  private readonly olga = this.token('olga', 'operator')
  /** The flags of all nodes. */
  readonly flags = [
    '--auth',
    'jwt',
    '--keys',
    this.keys,
    '--development=false',
    '--log-level',
    'info',
    '--log-format',
    'json',
  ]
  cluster!: Cluster
  browser!: Browser
  /** What pages have done that they must not: errors, offences against their policy, requests to other origins. */
  readonly faults: string[] = []

  /** A page that asks before it is left is told to go on. A test that answers itself switches this off. */
  leavesUnsaved = true

  private readonly rooms: Room[] = []

  static async start(flags: string[] = []): Promise<Stage> {
    const stage = new Stage()
    const [secret, monitor] = [join(stage.folder, 'ops.secret'), join(stage.folder, 'monitor.secret')]
    writeFileSync(secret, stage.secret)
    writeFileSync(monitor, stage.monitorSecret)
    const key = { id: 'ops', secret_file: secret, rooms: ['*'], roles: ['operator', 'server', 'host', 'guest'] }
    const hooks = { id: 'hooks', secret_file: join(stage.folder, 'hooks.secret') }
    writeFileSync(hooks.secret_file, `whsec_${randomBytes(32).toString('base64')}`)
    writeFileSync(stage.keys, JSON.stringify({ keys: [key, hooks] }))
    // With the default times, a machine that runs other tests too would move leadership when no test expects it.
    stage.flags.push('--monitor-secret-file', monitor, '--timeout', '3s', '--deadline', '9s', ...flags)
    ;[stage.cluster, stage.browser] = await Promise.all([Cluster.start(stage.flags), startBrowser()])
    await stage.api('PUT', '/v1/policy?rooms=*', (await stage.api('GET', '/v1/policy/default')).policy)
    return stage
  }

  token(user: string, role: string, more: object = {}): string {
    const now = Math.floor(Date.now() / 1000)
    const parts = [
      { alg: 'HS256', kid: 'ops' },
      { sub: user, role, room: '*', iat: now, exp: now + 3600, ...more },
    ]
    const signed = parts.map(part => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
    return `${signed}.${createHmac('sha256', this.secret).update(signed).digest('base64url')}`
  }

  /** Sends a request as the operator olga. A text goes as it is. `fetch` would take five times as long. */
  async api<T = any>(method: string, path: string, body?: unknown, node = 0): Promise<T> {
    const headers = { Authorization: `Bearer ${this.olga}`, 'Content-Type': 'application/json' }
    const sent = request(this.cluster.servers[node] + path, { method, headers })
    const [answer] = await once(sent.end(typeof body === 'string' ? body : JSON.stringify(body)), 'response')
    let text = ''
    for await (const part of answer.setEncoding('utf8')) text += part
    if (answer.statusCode === 429) {
      await sleep(JSON.parse(text).details.retry_after_ms) // an overloaded node has not applied it
      return this.api(method, path, body, node)
    }
    if (answer.statusCode >= 300) throw new Error(`${method} ${path}: ${text}`)
    return JSON.parse(text)
  }

  status(node = 0): Promise<Status> {
    return this.api('GET', '/v1/cluster', undefined, node)
  }

  /** Somebody joins a room. The user is the name in lower case. */
  async join(room: string, name: string, role = 'guest', options: RoomOptions<object> = {}): Promise<Room> {
    const token = this.token(name.toLowerCase(), role, { name })
    const { WebSocket } = new Network()
    const servers = this.cluster.servers.slice(0, 3)
    const joined = await joinRoom(room, { servers, WebSocket, token, timeout: 60_000, ...options })
    this.rooms.push(joined)
    return joined
  }

  /** The lines of the audit logs of all nodes. */
  audit(): Record<string, unknown>[] {
    const lines = this.cluster.servers.flatMap((_, i) => this.cluster.log(i).split('\n'))
    return lines.filter(line => line.includes('"msg":"audit"') && line.endsWith('}')).map(line => JSON.parse(line))
  }

  /** The address of a page, such as "rooms/standup", as `conclave console` makes it. */
  address(route: string, { node = 0, token = this.token('eve', 'operator') }: Visit = {}): string {
    const query = token && `${route.includes('?') ? '&' : '?'}token=${token}`
    return `${this.cluster.servers[node]}/console/#/${route}${query}`
  }

  /** Opens an empty tab that shares nothing with others, and notes its faults. */
  async newTab(options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.browser.newContext({ viewport: wide, reducedMotion: 'reduce', ...options })
    const page = await context.newPage()
    const fault = (what: string) => this.faults.push(what)
    const check = (url: string) => new URL(url).host === new URL(page.url()).host || fault(`a request to ${url}`)
    page.on('request', request => request.isNavigationRequest() || check(request.url()))
    page.on('websocket', socket => check(socket.url()))
    page.on('pageerror', error => fault(error.stack ?? error.message))
    page.on('dialog', dialog => {
      if (!['beforeunload', 'confirm'].includes(dialog.type())) fault(`a script has run: ${dialog.message()}`)
      else if (this.leavesUnsaved) void dialog.accept()
    })
    page.on('console', message => {
      if (/Content.Security.Policy|Trusted/i.test(message.text())) fault(message.text())
    })
    return page
  }

  /** Opens a page of the console in a new tab. */
  async open(route: string, { node, token, ...options }: Visit & BrowserContextOptions = {}): Promise<Page> {
    const page = await this.newTab(options)
    await page.goto(this.address(route, { node, token }))
    return page
  }

  async letAllLeave(): Promise<void> {
    await Promise.all(this.rooms.splice(0).map(room => room.leave()))
  }

  async stop(): Promise<void> {
    await this.letAllLeave()
    await Promise.all([this.browser.close(), this.cluster.stop()])
    rmSync(this.folder, { recursive: true, force: true })
  }
}
