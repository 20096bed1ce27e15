import { appendFileSync, cpSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser, Page, Route } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasBrowser, startBrowser } from '../../test/browser.js'
import { binary, freePorts } from '../../test/cluster.js'
import { expectConsole, shot, workbench } from './apps.js'

const { folder, run, write, start } = workbench()

describe.skipIf(!hasBrowser)('in an app of conclave new', { timeout: 600_000 }, () => {
  let browser: Browser
  beforeAll(async () => {
    browser = await startBrowser()
  })
  afterAll(() => browser?.close())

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
    // The second click of a double click gives nothing back. The vote shows that it has been handled.
    await button(loser, 'Seat 1 Yours').dispatchEvent('click', { detail: 2 })
    await button(loser, 'Pizza').click()
    await button(winner, 'Pizza 1').waitFor()
    await button(winner, `Seat 1 ${await nameOf(loser)}`).click()
    await winner.getByText('was faster').waitFor()
    await button(loser, 'Seat 1 Yours').click()
    await winner.getByText('was faster').waitFor({ state: 'detached' })
    expect(await loser.getByRole('status').innerText()).not.toContain('no longer')
    await button(loser, 'Soup').click()
    await button(loser, 'Seat 1 Free').click()
    await button(loser, 'Seat 1 Yours').waitFor()

    // A tab that a page opens gets a copy of its storage, as a duplicated one does.
    const opened = context.waitForEvent('page')
    await loser.evaluate(() => void open(location.href))
    const duplicate = await opened
    await button(duplicate, 'Seat 1 Yours, in another tab').click()
    await button(loser, 'Seat 1 Yours, in another tab').click()
    await button(duplicate, 'Seat 1 Yours, in another tab').waitFor()
    await duplicate.getByText('People here: 2').waitFor()
    expect(await loser.getByRole('status').innerText()).not.toContain('no longer')
    await button(duplicate, 'Seat 1 Yours, in another tab').click()
    await button(loser, 'Seat 1 Yours, in another tab').waitFor()
    await duplicate.close()
    await loser.getByText('You no longer have seat 1, which you had in another tab.').waitFor()
    await shot(loser, 'seat-lost')
    await button(loser, 'Seat 1 Free').click()
    await button(loser, 'Seat 1 Yours').waitFor()
    expect(await loser.getByRole('status').innerText()).not.toContain('no longer')

    const withoutStorage = await context.newPage()
    await withoutStorage.addInitScript(`Object.defineProperty(window, 'sessionStorage', {
      get() { throw new DOMException('storage is blocked', 'SecurityError') },
    })`)
    await withoutStorage.goto(url)
    await withoutStorage.getByText('People here: 3').waitFor()
    await withoutStorage.close()
    expect(errors).toEqual([])
    return loser
  }

  /** The token route hangs, fails, works, and then refuses the visitor. */
  async function expectToLogInLate(url: string) {
    const page = await browser.newPage()
    const held = new Promise<Route>(done => void page.route('**/api/token', done, { times: 1 }))
    await page.goto(url)
    await page.getByText('Joining…').waitFor()
    const failed = page.getByText('Cannot log in: /api/token responds with 500. Trying again…').waitFor()
    let recover = () => {}
    const recovered = new Promise<void>(done => (recover = done))
    const first = await held
    await page.route('**/api/token', route => recovered.then(() => route.continue()))
    await first.fulfill({ status: 500 })
    await failed
    recover()
    await page.getByText('People here').waitFor()
    await page.route('**/api/token', route => route.fulfill({ status: 403, body: 'You were not invited.' }))
    await page.reload()
    expect(await page.getByRole('alert').innerText()).toBe('You were not invited.')
    await page.close()
  }

  /** The guest has seat 1. In development a host frees it, and a build has no way to become one. */
  async function expectHost(guest: Page, url: string, isDevelopment: boolean) {
    const host = await guest.context().newPage()
    await host.goto(`${url}?host`)
    await host.getByText('People here').waitFor()
    expect(await button(guest, 'Free seat').count()).toBe(0)
    expect(await guest.locator('a[href="/?host"]').count()).toBe(isDevelopment ? 1 : 0)
    const login = await fetch(`${url}dev/host-token`, { method: 'POST', headers: { Authorization: 'Bearer eve' } })
    expect([login.ok, await button(host, 'Free seat').count()]).toEqual(isDevelopment ? [true, 3] : [false, 0])
    if (isDevelopment) {
      await button(host, 'Free seat 1').click()
      await guest.getByText('You no longer have seat 1.').waitFor()
      await shot(guest, 'seat-freed')
      await button(guest, 'Seat 1 Free').click()
      await button(guest, 'Seat 1 Yours').waitFor()
    }
    await host.close()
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
    await run(app, 'npm', 'run', 'test', '--if-present')

    // One app runs as in development, the other as it is built for production.
    const script = template === 'react' ? 'dev' : 'preview'
    const { url, output, stop } = await start(app, 'npm', 'run', script, '--', '--port', `${await freePorts(1)}`)
    const page = await race(url)
    await expectHost(page, url, script === 'dev')
    await expectToLogInLate(url)

    const secret = '.conclave/data/dev.secret'
    expect(await (await fetch(url + secret)).text()).not.toContain(readFileSync(join(app, secret), 'utf8').trim())
    const login = await fetch(`${url}api/token`, { method: 'POST', headers: { Authorization: 'Bearer eve' } })
    const { token, servers } = await login.json()
    for (const key of ['seat/1', 'vote/ada']) expect(await put(servers[0], key, 'Soup', token)).toBe(403)
    const presence = await fetch(new URL('/v1/rooms/lobby/messages', servers[0]), {
      method: 'POST',
      headers: { Authorization: `Bearer ${token}` },
      body: JSON.stringify({ topic: '~presence', data: { x: 1, y: 1 }, ephemeral: true }),
    })
    expect(presence.status).toBe(200)
    const flags = '--keys .conclave/data/keys.yaml --key dev --user ada --role host --room lobby'.split(' ')
    const host = await run(app, binary(), 'token', 'new', ...flags)
    await expectToSurviveOddValues(page, servers[0], host.stdout.trim())
    await expectConsole(await browser.newPage(), output())
    expect(output()).not.toContain('(!)')
    if (script === 'dev') {
      // Vite restarts when its configuration changes, and the nodes keep running.
      appendFileSync(join(app, 'vite.config.ts'), '\n')
      await expect.poll(output, { timeout: 60_000 }).toContain('server restarted')
      expect(await put(servers[0], 'vote/later', 'Soup', host.stdout.trim())).toBe(201)
      await button(page, 'Soup 3').waitFor()
    }
    await stop() // with a page open, for which the nodes wait
    if (template === 'react') await expectUsualWorkflows(app)
  })

  /** The app is copied into a monorepo, tested with Vitest, and started from the monorepo's root for other devices. */
  async function expectUsualWorkflows(app: string) {
    const copy = join(folder, 'apps/web')
    cpSync(app, copy, { recursive: true, verbatimSymlinks: true, filter: path => path !== join(app, 'node_modules') })
    renameSync(join(app, 'node_modules'), join(copy, 'node_modules'))

    writeFileSync(
      join(copy, 'hosts.test.js'),
      `import { lanFlags } from './server/dev'
      test('hosts', () => {
        expect(process.env.CONCLAVE_KEY).toBeUndefined()
        for (const host of [true, '0.0.0.0', '::']) expect(lanFlags(host)).toEqual(['--lan'])
        for (const host of [undefined, 'localhost']) expect(lanFlags(host)).toEqual([])
      })`,
    )
    const vitest = join(import.meta.dirname, '../../node_modules/.bin/vitest')
    expect((await run(copy, vitest, 'run', '--globals', 'hosts')).stdout).not.toContain('Conclave is ready')

    // A second loopback address stands for one in the network, so the test opens nothing to other machines.
    const host = process.platform === 'linux' ? '127.0.0.2' : '127.0.0.1'
    const vite = join(copy, 'node_modules/.bin/vite')
    const { url } = await start(folder, vite, 'apps/web', '--host', host, '--port', `${await freePorts(1)}`)
    const login = await fetch(`${url}api/token`, { method: 'POST', headers: { Authorization: 'Bearer eve' } })
    const { token, servers } = await login.json()
    expect(new URL(servers[0]).hostname).toBe(host)
    const vote = `${servers[0]}/v1/rooms/lobby/stores/default/keys/vote%2Flast?raw=true`
    expect(await (await fetch(vote, { headers: { Authorization: `Bearer ${token}` } })).json()).toBe('Salad')
  }

  test('two people race: vanilla', async () => {
    const app = await write('vanilla')
    expect(readdirSync(app)).toEqual(['index.html'])
    const { url } = await start(app, binary(), 'dev', '--static', '.')
    const page = await race(url)
    await expectToSurviveOddValues(page, url)

    // A notice about an earlier click must not look like the outcome of a vote.
    await button(page, 'Seat 2').click()
    await page.getByText('was faster').waitFor()
    await button(page, 'Pizza').click()
    await button(page, 'Pizza 1').waitFor()
    expect(await page.getByRole('status').innerText()).toBe('')
  })
})
