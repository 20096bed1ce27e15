import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasBrowser, startBrowser } from '../../test/browser.js'
import { binary, freePorts, sleep } from '../../test/cluster.js'

describe.skipIf(!hasBrowser)('in an app of conclave new', { timeout: 600_000 }, () => {
  let folder: string
  let browser: Browser
  let env: NodeJS.ProcessEnv
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'conclave-new-'))
    env = { ...process.env, npm_config_cache: join(folder, 'empty cache'), NO_COLOR: '1', NODE_ENV: undefined }
    browser = await startBrowser()
  })
  afterAll(async () => {
    await browser?.close()
    rmSync(folder, { recursive: true })
  })

  const run = (cwd: string, program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd, env })

  async function write(template: string) {
    await run(folder, binary(), 'new', `my ${template}`, '--template', template)
    return join(folder, `my ${template}`)
  }

  /** Runs a command until the test ends. Returns the address of the page that it prints. */
  async function start(cwd: string, program: string, ...args: string[]) {
    const [http, peer] = await freePorts(2, 4)
    const settings = { CONCLAVE_HTTP_PORT: `${http}`, CONCLAVE_PEER_PORT: `${peer}`, LIVEKIT_URL: '' }
    const child = spawn(program, args, { cwd, env: { ...env, ...settings }, detached: true })
    const closed = once(child, 'close') // of its output, so dev has ended too
    onTestFinished(async () => {
      if (child.exitCode === null) process.kill(-child.pid!, 'SIGINT') // Ctrl-C
      await closed
      await expect(fetch(`http://127.0.0.1:${http}/livez`)).rejects.toThrow()
    })
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text))
    for (; child.exitCode === null; await sleep(50)) {
      const url = /(?:Local:|Open) +(http:\S+\/)\s/.exec(output)?.[1]
      if (url) return url
    }
    throw new Error(`${program} has ended: ${output}`)
  }

  const button = (page: Page, name: string) => page.getByRole('button', { name })
  const nameOf = (page: Page) => page.locator('p b').innerText()

  /** Two tabs race for a seat, and vote. The winner reloads, and then gives the seat to the other. */
  async function race(url: string) {
    const context = await browser.newContext()
    onTestFinished(() => context.close())
    const errors: string[] = []
    context.on('weberror', e => errors.push(String(e.error())))
    const pages = [await context.newPage(), await context.newPage()]
    for (const page of pages) await page.goto(url)
    for (const page of pages) await page.getByText('People here: 2').waitFor()

    await Promise.all(pages.map(page => button(page, 'Seat 1').click()))
    const loser = await Promise.any(pages.map(page => page.getByText('was faster').waitFor().then(() => page)))
    const winner = pages.find(page => page !== loser)!
    const name = await nameOf(winner)
    expect(await loser.getByRole('status').innerText()).toBe(`${name} was faster.`)
    await Promise.all(pages.map(page => button(page, 'Soup').click()))
    for (const page of pages) await button(page, 'Soup 2').waitFor()

    await winner.reload()
    await button(winner, 'Seat 1 Yours').waitFor()
    await winner.getByRole('button', { name: 'Soup 2', pressed: true }).waitFor()
    expect(await nameOf(winner)).toBe(name)
    await button(winner, 'Seat 1 Yours').click()
    await button(loser, 'Seat 1 Free').click()
    await button(loser, 'Seat 1 Yours').waitFor()
    expect(errors).toEqual([])
    return loser
  }

  function put(server: string, key: string, value: unknown, token?: string) {
    const url = new URL(`/v1/rooms/lobby/stores/default/keys/${encodeURIComponent(key)}`, server)
    const headers = token ? { Authorization: `Bearer ${token}` } : undefined
    return fetch(url, { method: 'PUT', body: JSON.stringify(value), headers }).then(answer => answer.status)
  }

  async function expectToSurviveOddValues(page: Page, server: string, token?: string) {
    for (const key of ['seat/2', 'vote/odd']) expect(await put(server, key, { toString: {} }, token)).toBe(201)
    await put(server, 'vote/last', 'Salad', token)
    await button(page, 'Salad 1').waitFor()
  }

  test.each(['react', 'livekit'])('two people race: %s', async template => {
    const app = await write(template)
    await run(app, 'npm', 'install', '--no-audit', '--prefer-offline')
    const { packages } = JSON.parse(readFileSync(join(app, 'package-lock.json'), 'utf8'))
    const paths = Object.keys(packages)
    expect(paths.filter(path => path.includes('@conclave/') && !packages[path].link)).toEqual([])
    expect(paths.filter(path => path.endsWith('node_modules/react'))).toEqual(['node_modules/react'])
    await run(app, 'npm', 'ci', '--no-audit', '--offline', '--dry-run')
    await run(app, 'npm', 'run', 'build')

    // One app runs as in development, the other as it is built for production.
    const script = template === 'react' ? 'dev' : 'preview'
    const url = await start(app, 'npm', 'run', script, '--', '--port', `${await freePorts(1)}`)
    const page = await race(url)

    const secret = '.conclave/data/dev.secret'
    expect(await (await fetch(url + secret)).text()).not.toContain(readFileSync(join(app, secret), 'utf8').trim())
    const login = await fetch(`${url}api/token`, { method: 'POST', headers: { Authorization: 'Bearer eve' } })
    const { token, servers } = await login.json()
    for (const key of ['seat/1', 'vote/ada']) expect(await put(servers[0], key, 'Soup', token)).toBe(403)
    const presence = await fetch(new URL('/v1/rooms/lobby/messages', servers[0]), {
      method: 'POST',
      headers: { Authorization: `Bearer ${token}` },
      body: JSON.stringify({ topic: '~presence', data: { x: 1 }, ephemeral: true }),
    })
    expect(presence.status).toBe(200)
    const flags = '--keys .conclave/data/keys.yaml --key dev --user ada --role host --room lobby'.split(' ')
    const host = await run(app, binary(), 'token', 'new', ...flags)
    await expectToSurviveOddValues(page, servers[0], host.stdout.trim())
  })

  test('two people race: vanilla', async () => {
    const app = await write('vanilla')
    expect(readdirSync(app)).toEqual(['index.html'])
    const url = await start(app, binary(), 'dev', '--static', '.')
    await expectToSurviveOddValues(await race(url), url)
  })
})
