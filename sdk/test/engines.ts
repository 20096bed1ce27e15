// Chromium, Firefox and WebKit behind one small interface. Playwright drives only its own builds of the last two, so
// these tests speak WebDriver to the builds that Debian ships.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { vi } from 'vitest'
import { hasBrowser, startBrowser } from './browser.js'
import { freePorts } from './ports.js'

export interface Tab {
  /** Evaluates an expression in the page, and awaits its result. */
  run<T = unknown>(expression: string): Promise<T>
  close(): Promise<void>
}

export interface Engine {
  /** Opens a page in a new tab. Use only one tab at a time. */
  open(url: string): Promise<Tab>
  stop(): Promise<void>
}

export interface EngineOptions {
  /** Chromium and Firefox then accept the certificates of a test's own CA. */
  trustsAll?: boolean
}

const directories = [...(process.env.PATH ?? '').split(delimiter), join(homedir(), '.cache/conclave/geckodriver/bin')]
const which = (name: string) => directories.map(dir => join(dir, name)).find(existsSync)

// geckodriver refuses the shell script that is on the PATH.
const firefox = [process.env.FIREFOX, '/usr/lib/firefox-esr/firefox-esr'].find(path => path && existsSync(path))

const all: { name: string; isInstalled: boolean; start(options?: EngineOptions): Promise<Engine> }[] = [
  { name: 'chromium', isInstalled: hasBrowser, start: startChromium },
  { name: 'firefox', isInstalled: !!(firefox && which('geckodriver')), start: startFirefox },
  { name: 'webkit', isInstalled: !!(which('WebKitWebDriver') && which('Xvfb')), start: startWebKit },
]

/** The browsers that `BROWSERS` names, or else all three. */
export const engines = (process.env.BROWSERS?.split(',') ?? all.map(e => e.name)).map(name => {
  const engine = all.find(e => e.name === name)
  if (!engine) throw new Error(`BROWSERS: ${name} is none of chromium, firefox and webkit`)
  if (!engine.isInstalled) console.warn(`The tests in ${name} are skipped: it is not installed (see .ci/toolchains)`)
  return engine
})

async function startChromium({ trustsAll }: EngineOptions = {}): Promise<Engine> {
  const browser = await startBrowser({ keepsPages: true })
  return {
    async open(url) {
      const page = await browser.newPage({ ignoreHTTPSErrors: trustsAll })
      await page.goto(url)
      return { run: expression => page.evaluate(expression), close: () => page.close({ runBeforeUnload: true }) }
    },
    stop: () => browser.close(),
  }
}

async function startFirefox({ trustsAll = false }: EngineOptions = {}): Promise<Engine> {
  const [port] = await freePorts(1)
  const driver = spawn(which('geckodriver')!, ['--port', String(port)], { stdio: 'ignore' })
  // Tests reach only this machine. Firefox would ask its maker's servers at each start.
  const prefs = { 'network.dns.disabled': true }
  const options = { binary: firefox, args: ['-headless'], prefs }
  return drive(port!, { 'moz:firefoxOptions': options, acceptInsecureCerts: trustsAll }, () => end(driver))
}

async function startWebKit(): Promise<Engine> {
  const [port] = await freePorts(1)
  // In the locale C, WebKit's `Intl` throws.
  const dir = mkdtempSync(join(tmpdir(), 'webkit-'))
  execFileSync('localedef', ['-i', 'en_US', '-f', 'UTF-8', join(dir, 'en_US.UTF-8')])
  const screen = spawn('Xvfb', ['-displayfd', '1', '-nolisten', 'tcp'], { stdio: ['ignore', 'pipe', 'ignore'] })
  const [display] = await once(screen.stdout, 'data')
  const env = { ...process.env, DISPLAY: `:${Number(display)}`, LOCPATH: dir, LC_ALL: 'en_US.UTF-8' }
  const driver = spawn('WebKitWebDriver', [`--port=${port}`], { env, stdio: 'ignore' })
  return drive(port!, {}, async () => {
    await end(driver)
    await end(screen)
    rmSync(dir, { recursive: true })
  })
}

async function end(child: ChildProcess): Promise<void> {
  if (child.kill()) await once(child, 'exit')
}

/** Starts a session with the WebDriver server on a port. `cleanUp` runs when the session ends or cannot begin. */
async function drive(port: number, capabilities: object, cleanUp: () => Promise<void>): Promise<Engine> {
  let session = ''
  async function request<T>(method: string, path: string, body?: object): Promise<T> {
    const options = { method, headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) }
    const response = await fetch(`http://127.0.0.1:${port}${session}${path}`, options)
    const { value } = (await response.json()) as { value: T }
    if (!response.ok) throw new Error(`WebDriver refuses ${method} ${path}: ${JSON.stringify(value)}`)
    return value
  }
  try {
    await vi.waitFor(() => request('GET', '/status'), { timeout: 60_000 })
    const alwaysMatch = { ...capabilities, timeouts: { script: 120_000 } }
    const { sessionId } = await request<{ sessionId: string }>('POST', '/session', { capabilities: { alwaysMatch } })
    session = `/session/${sessionId}`
  } catch (e) {
    await cleanUp()
    throw e
  }
  // The session would end with its last tab, so the first one stays open.
  const first = await request<string>('GET', '/window')
  return {
    async open(url) {
      await request('POST', '/window', { handle: first })
      const { handle } = await request<{ handle: string }>('POST', '/window/new', { type: 'tab' })
      await request('POST', '/window', { handle })
      await request('POST', '/url', { url })
      return {
        run: expression => request('POST', '/execute/sync', { script: `return (${expression})`, args: [] }),
        close: () => request('DELETE', '/window'),
      }
    },
    stop: () => request<void>('DELETE', '').finally(cleanUp),
  }
}
