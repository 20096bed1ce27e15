import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { afterAll, onTestFinished } from 'vitest'
import { binary, freePorts, sleep } from '../../test/cluster.js'

/** With SHOTS=DIRECTORY, the test saves screenshots there. */
export async function shot(page: Page, name: string) {
  if (process.env.SHOTS) await page.screenshot({ path: join(process.env.SHOTS, `${name}.png`), fullPage: true })
}

/** Uses the line for the shell and the link to the console that an app has printed. Neither may ask for a token. */
export async function expectConsole(page: Page, output: string) {
  await promisify(execFile)('sh', ['-c', `${/^export .*/m.exec(output)![0]}; "$0" policy get`, binary()])
  await page.goto(/Conclave's console.*: (\S+)/.exec(output)![1]!)
  await page.getByRole('switch', { name: 'Allow changes' }).waitFor()
  await page.getByRole('heading', { level: 1, name: 'Rooms' }).waitFor()
}

/** Rejects with EADDRINUSE if something still listens on a port. */
async function expectFree(port: number) {
  const listener = createServer().listen(port, '127.0.0.1')
  await once(listener, 'listening')
  await once(listener.close(), 'close')
}

/** Returns functions that generate and run apps in a temporary directory, as a user would in a terminal. */
export function workbench() {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-new-'))
  afterAll(() => rmSync(folder, { recursive: true }))
  // Apps must find their own copy of the binary, and must not take themselves for a part of this test run.
  const inherited = Object.entries(process.env).filter(([name]) => !/^(CONCLAVE$|VITEST|NODE_ENV$|TEST$)/.test(name))
  const quiet = { NO_COLOR: '1', NEXT_TELEMETRY_DISABLED: '1', npm_config_update_notifier: 'false' }
  const env = { ...Object.fromEntries(inherited), ...quiet }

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
    const exited = once(child, 'exit')
    async function stop() {
      if (child.exitCode === null && !child.signalCode) process.kill(-child.pid!, 'SIGINT') // Ctrl-C
      await exited
      // The shell's prompt is back now, so the next start must find the ports free.
      for (const first of [http!, peer!]) for (const i of [0, 1, 2]) await expectFree(first + i)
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
