import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { deadServer, freePorts } from './ports.js'

/** The repository, from which the server is built. */
const root = join(import.meta.dirname, '..', '..')

/** A cluster of three real nodes. Nodes can be killed and started again. */
export class Cluster {
  readonly servers: string[] = []
  private readonly nodes: { args: string[]; process?: ChildProcess }[] = []
  private readonly dir = mkdtempSync(join(tmpdir(), 'conclave-'))
  /** The binary of another release. */
  private program?: string
  private lag?: Worker

  static async start(flags: string[] = [], program?: string): Promise<Cluster> {
    const c = new Cluster()
    c.program = program
    const ports = await freePorts(6)
    const peers = ports.slice(3).map(p => `127.0.0.1:${p}`)
    for (let i = 0; i < 3; i++) {
      c.add(ports[i]!, peers[i]!, ['--bootstrap-expect', '3', '--join', peers.join(), ...flags])
    }
    await c.ready()
    return c
  }

  /**
   * Starts a cluster whose last node follows 15 ms late, so that a test fails at once if it takes its node for up to
   * date. That would slow a failover, so tests that kill the leader use `start`.
   */
  static async startLagging(flags: string[] = []): Promise<Cluster> {
    const c = new Cluster()
    const ports = await freePorts(7)
    const [n1, n2, n3, proxy] = ports.slice(3).map(p => `127.0.0.1:${p}`) as [string, string, string, string]
    const workerData = { from: ports[6], to: ports[5], ms: 15 }
    c.lag = new Worker(join(import.meta.dirname, 'lag.mjs'), { workerData })
    await once(c.lag, 'message')
    const all = ['--bootstrap-expect', '3', '--join', [n1, n2, proxy].join(), ...flags]
    c.add(ports[0]!, n1, all)
    c.add(ports[1]!, n2, all)
    c.add(ports[2]!, n3, [...all, '--peer-advertise', proxy])
    await c.ready()
    while (![0, 1].includes(await c.leader())) {
      await fetch(`${c.servers[0]}/v1/cluster/transfer`, { method: 'POST', body: '{"to":"n1"}' })
      await sleep(100)
    }
    return c
  }

  /** Starts one more node, and returns its number. Without `--join` among the flags, it waits to be added. */
  add(port: number, peer: string, flags: string[]): number {
    const i = this.nodes.length
    const id = `n${i + 1}`
    const own = ['--id', id, '--data', join(this.dir, id), '--http', `127.0.0.1:${port}`, '--peer', peer]
    this.servers.push(`http://127.0.0.1:${port}`)
    this.nodes.push({ args: ['serve', ...own, '--auth', 'none', '--development', '--log-level', 'error', ...flags] })
    this.revive(i)
    return i
  }

  /** What a node has logged. */
  log(i: number): string {
    return readFileSync(join(this.dir, `${i + 1}.log`), 'utf8')
  }

  pid(i: number): number | undefined {
    return this.nodes[i]!.process?.pid
  }

  /** Waits until all nodes serve. */
  async ready() {
    for (const s of this.servers) {
      for (
        let tries = 0;
        !(await fetch(`${s}/readyz`).then(
          r => r.ok,
          () => false,
        ));
        tries++
      ) {
        if (tries > 600) throw new Error(`${s} does not become ready`)
        await sleep(100)
      }
    }
  }

  /** Returns the number of the node that leads, or -1. */
  async leader(): Promise<number> {
    for (const s of this.servers) {
      const status = (await fetch(`${s}/v1/cluster`).then(
        r => r.json(),
        () => undefined,
      )) as { leader?: string } | undefined
      if (status?.leader) return Number(status.leader.slice(1)) - 1
    }
    return -1
  }

  kill(i: number) {
    this.nodes[i]!.process?.kill('SIGKILL')
  }

  /** Kills a node, and waits until its ports and its data directory are free. */
  async crash(i: number) {
    const { process } = this.nodes[i]!
    if (!process || process.exitCode !== null || process.signalCode) return
    await new Promise(done => process.on('exit', done).kill('SIGKILL'))
  }

  /** Freezes a node, or lets it go on. Its connections stay open. */
  pause(i: number, paused = true) {
    this.nodes[i]!.process?.kill(paused ? 'SIGSTOP' : 'SIGCONT')
  }

  revive(i: number) {
    const node = this.nodes[i]!
    const log = openSync(join(this.dir, `${i + 1}.log`), 'a')
    node.process = spawn(this.program ?? binary(), node.args, { stdio: ['ignore', log, log] })
    closeSync(log)
  }

  async stop() {
    await Promise.all(this.nodes.map((_, i) => this.crash(i)))
    await this.lag?.terminate()
    rmSync(this.dir, { recursive: true, force: true })
  }
}

let built: string | undefined

/** Builds the server once, unless CONCLAVE names one. */
export function binary(): string {
  built ??= process.env.CONCLAVE
  if (!built) {
    built = join(mkdtempSync(join(tmpdir(), 'conclave-bin-')), 'conclave')
    execFileSync('go', ['build', '-o', built, './cmd/conclave'], { cwd: root, stdio: 'inherit' })
  }
  return built
}

export { deadServer, freePorts }

export const sleep = (ms: number) => new Promise<void>(done => setTimeout(done, ms))
