import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { afterAll, expect, onTestFinished } from 'vitest'
import { binary, freePorts, sleep } from '../../test/cluster.js'

/** Uses the line for the shell and the link to the console that an app has printed. Neither may ask for a token. */
export async function expectConsole(page: Page, output: string) {
  await promisify(execFile)('sh', ['-c', `${/^export .*/m.exec(output)![0]}; "$0" policy get`, binary()])
  await page.goto(/Conclave's console.*: (\S+)/.exec(output)![1]!)
  await page.getByRole('switch', { name: 'Allow changes' }).waitFor()
  await page.getByRole('heading', { level: 1, name: 'Rooms' }).waitFor()
}

/** Returns functions that generate and run apps in a temporary directory, as a user would in a terminal. */
export function workbench() {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-new-'))
  afterAll(() => rmSync(folder, { recursive: true }))
  // Apps must find their own copy of the binary, and must not take themselves for a part of this test run.
  const inherited = Object.entries(process.env).filter(([name]) => !/^(CONCLAVE$|VITEST|NODE_ENV$|TEST$)/.test(name))
  const env = { ...Object.fromEntries(inherited), NO_COLOR: '1', NEXT_TELEMETRY_DISABLED: '1' }

  const run = (cwd: string, program: string, ...args: string[]) =>
    promisify(execFile)(program, args, { cwd, env }).catch(error => {
      throw new Error(`${error.message}\n${error.stdout}`)
    })

  async function write(template: string) {
    await run(folder, binary(), 'new', `my ${template}`, '--template', template)
    return join(folder, `my ${template}`)
  }

  /** Runs a command until `stop` or the end of the test. Resolves when it has printed the address of its page. */
  async function start(cwd: string, program: string, ...args: string[]) {
    const [http, peer] = await freePorts(2, 4)
    const settings = { CONCLAVE_HTTP_PORT: `${http}`, CONCLAVE_PEER_PORT: `${peer}`, LIVEKIT_URL: '' }
    const child = spawn(program, args, { cwd, env: { ...env, ...settings }, detached: true })
    const closed = once(child, 'close')
    const isUp = (port: number) => fetch(`http://127.0.0.1:${port}/livez`).then(Boolean, () => false)
    async function stop() {
      if (child.exitCode === null && !child.signalCode) process.kill(-child.pid!, 'SIGINT') // Ctrl-C
      await closed
      const nodes = () => Promise.all([0, 1, 2].map(i => isUp(http! + i)))
      await expect.poll(nodes, { timeout: 60_000 }).toEqual([false, false, false])
    }
    onTestFinished(stop)
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text))
    for (; child.exitCode === null; await sleep(50)) {
      const url = /(?:Local:|Network:|Open) +(http:\S+)\s/.exec(output)?.[1]
      if (url) return { url, output: () => output, stop }
    }
    throw new Error(`${program} has ended: ${output}`)
  }

  return { folder, run, write, start }
}
