import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { AccessToken } from 'livekit-server-sdk'
import { freePorts, sleep } from '../../test/cluster.js'

/** The program of LiveKit's server. `make livekit` builds it. */
export const program = process.env.LIVEKIT_SERVER
if (!program) console.warn('LIVEKIT_SERVER names no program, so the test with a real call is skipped: make livekit')

export const key = 'APIconclave'
export const secret = 'a secret of at least thirty-two bytes'

export function sign(name: string, room: string): Promise<string> {
  const token = new AccessToken(key, secret, { identity: name.toLowerCase(), name, ttl: 600 })
  token.addGrant({ roomJoin: true, room })
  return token.toJwt()
}

/** A real LiveKit server on this machine. */
export class LiveKit {
  private process?: ChildProcess
  private readonly dir = mkdtempSync(join(tmpdir(), 'livekit-'))

  private constructor(readonly port: number) {}

  /** `told` are the URLs for its webhooks. */
  static async start(told: string[]): Promise<LiveKit> {
    const [port, tcp, udp, stun] = await freePorts(4)
    const l = new LiveKit(port!)
    const config = {
      port,
      bind_addresses: ['127.0.0.1'],
      keys: { [key]: secret },
      rtc: {
        node_ip: '127.0.0.1',
        tcp_port: tcp,
        udp_port: udp,
        enable_loopback_candidate: true,
        stun_servers: [`127.0.0.1:${stun}`], // nobody is there: the addresses are known
      },
      room: { departure_timeout: 3 },
      webhook: { api_key: key, urls: told },
    }
    writeFileSync(join(l.dir, 'config.yaml'), JSON.stringify(config))
    await l.run()
    return l
  }

  async run() {
    const log = openSync(join(this.dir, 'log'), 'a')
    this.process = spawn(program!, ['--config', join(this.dir, 'config.yaml')], { stdio: ['ignore', log, log] })
    closeSync(log)
    const isUp = () =>
      fetch(`http://127.0.0.1:${this.port}`).then(
        r => r.ok,
        () => false,
      )
    while (!(await isUp())) {
      if (this.process.exitCode !== null) throw new Error(`LiveKit's server has ended: see ${this.dir}/log`)
      await sleep(50)
    }
  }

  /** Asks the server to stop without waiting for its participants, as two signals do. */
  async shutDown() {
    const child = this.process!
    while (child.exitCode === null && child.signalCode === null) {
      child.kill('SIGTERM')
      await sleep(100)
    }
  }

  async kill() {
    if (this.process!.exitCode !== null || this.process!.signalCode !== null) return
    const ended = new Promise(done => this.process!.on('exit', done))
    this.process!.kill('SIGKILL')
    await ended
  }

  async stop() {
    await this.kill()
    rmSync(this.dir, { recursive: true })
  }
}
