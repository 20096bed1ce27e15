import { execFile, spawn } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { joinRoom } from '@conclave/client'
import { build } from 'esbuild'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Cluster, freePorts, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { Receiver } from '../../test/receiver.js'

const dir = mkdtempSync(join(tmpdir(), 'webhooks-'))
let receiver: Receiver
let cluster: Cluster
beforeAll(async () => {
  receiver = await Receiver.start()
  cluster = await Cluster.start(['--keys', receiver.keysFile(dir)])
})
afterAll(async () => {
  receiver.close()
  await cluster.stop()
  rmSync(dir, { recursive: true })
})

/** Ada votes and leaves, which ends the session. */
async function poll(name: string, choice: string): Promise<void> {
  const { WebSocket } = new Network()
  const room = await joinRoom<any>(name, { servers: cluster.servers, ref: 'ada', linger: 0, WebSocket })
  await room.set('votes', { ada: choice })
  await room.leave()
}

/** The commands that start the receivers of the guide. */
const programs = {
  async TypeScript() {
    const outfile = join(dir, 'result.cjs')
    await build({ entryPoints: [join(import.meta.dirname, '../src/result.ts')], bundle: true, platform: 'node', outfile })
    return [process.execPath, outfile]
  },
  async Go() {
    const cwd = join(import.meta.dirname, '../../..')
    await promisify(execFile)('go', ['build', '-o', join(dir, 'result'), './docs/guides/result'], { cwd })
    return [join(dir, 'result')]
  },
}

test.each(['TypeScript', 'Go'] as const)('the receiver in %s saves any poll, but no forged one', async language => {
  const [command, ...args] = await programs[language]()
  const [port] = await freePorts(1)
  const cwd = join(dir, language)
  mkdirSync(cwd)
  const env = { PORT: `${port}`, WEBHOOK_SECRET: receiver.secret, CONCLAVE_SERVER: cluster.servers.join() }
  const program = spawn(command!, args, { cwd, env, stdio: 'ignore' })
  onTestFinished(() => void program.kill())
  const url = `http://127.0.0.1:${port}`
  const body = JSON.stringify({ type: 'session.ended', data: { session: 'forged' } })
  while ((await fetch(url, { method: 'POST', body }).catch(() => undefined))?.status !== 500) await sleep(50)
  expect(existsSync(join(cwd, 'forged.json'))).toBe(false)

  const webhook = `/v1/webhooks/${language}`
  await receiver.ask(cluster, 'PUT', webhook, { url, key: 'results', rooms: language, max_body: 4096 })
  for (const [i, choice] of ['pizza', 'more than a body holds '.repeat(500)].entries()) {
    await poll(language, choice)
    while (!((await receiver.ask(cluster, 'GET', webhook)).delivered > i)) await sleep(50)
    const saved = readdirSync(cwd).map(file => readFileSync(join(cwd, file), 'utf8'))
    expect(saved.join()).toContain(`"value":{"ada":"${choice}"}`)
  }
})

test('results arrive once and in order, through five 503, a lost answer, a killed leader and a restart of all', async () => {
  const requests = async (n: number) => {
    while (receiver.requests.length < n) {
      await receiver.ask(cluster, 'POST', '/v1/webhooks/results/redeliver') // the pauses would take a minute
      await sleep(200)
    }
  }
  const restart = async (nodes: number[]) => {
    for (const i of nodes) cluster.kill(i)
    await sleep(300)
    for (const i of nodes) cluster.revive(i)
    await cluster.ready()
  }
  const leader = async () => Math.max(0, await cluster.leader())
  receiver.answer = () => 503
  await receiver.subscribe(cluster, { rooms: 'lunch', events: ['session.started', 'session.empty', 'session.ended'] })
  await poll('lunch', 'pizza')
  while ((await receiver.ask(cluster, 'GET', '/v1/webhooks/results')).waiting < 3) await sleep(20)
  await poll('lunch', 'soup')
  await restart([await leader()])
  await requests(3)
  await restart([0, 1, 2])
  await requests(5)
  expect(new Set(receiver.requests).size).toBe(1) // nothing has overtaken the first

  receiver.answer = () => 'lost'
  await requests(receiver.requests.length + 1)
  receiver.answer = () => 204
  const before = receiver.requests.length
  await restart([await leader()])
  await receiver.received(6)
  while ((await receiver.ask(cluster, 'GET', '/v1/webhooks/results')).waiting) await sleep(20)

  expect(receiver.requests[before]).toBe(receiver.requests[0])
  expect(receiver.events.map(e => `${e.type} ${e.data.stores?.default.votes.value.ada ?? ''}`.trim())).toEqual([
    'session.started',
    'session.empty pizza',
    'session.ended pizza',
    'session.started',
    'session.empty soup',
    'session.ended soup',
  ])
})
