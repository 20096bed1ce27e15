// Pages that go and come back, in a browser that keeps them for the Back button.
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hasBrowser, serveFiles, startBrowser } from '../../test/browser.js'
import { Cluster } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { type BaseOptions, joinRoom } from '../src/index.js'

const patiently = { timeout: 60_000 }

/** Freezes a page as Chromium does with a background tab, and returns a function that wakes it. */
async function freeze(page: Page) {
  // Playwright's own session keeps each page visible, and a visible page does not freeze.
  const session = (page as any)._connection.toImpl(page).delegate._mainFrameSession._client
  await session.send('Emulation.setFocusEmulationEnabled', { enabled: false })
  await session.send('Page.setWebLifecycleState', { state: 'frozen' })
  return () => session.send('Page.setWebLifecycleState', { state: 'active' })
}

describe.skipIf(!hasBrowser)('in a browser', () => {
  let cluster: Cluster
  let browser: Browser
  let files: Awaited<ReturnType<typeof serveFiles>>
  /** The browser takes this address for a public one. */
  let publicFiles: typeof files
  beforeAll(async () => {
    const dist = join(import.meta.dirname, '..', 'dist')
    ;[files, publicFiles] = await Promise.all([serveFiles(dist), serveFiles(dist)])
    const args = [`--ip-address-space-overrides=${new URL(publicFiles.url).host}=public`]
    ;[cluster, browser] = await Promise.all([
      Cluster.start(['--cors-origin', files.url, '--cors-origin', publicFiles.url]),
      startBrowser({ keepsPages: true, args }),
    ])
  })
  afterAll(async () => {
    await browser?.close()
    files?.close()
    publicFiles?.close()
    await cluster?.stop()
  })

  async function open(url = files.url) {
    const page = await browser.newPage()
    await page.goto(url)
    return page
  }

  /** Joins a room once for each person, and returns their peers. The page's `room` is the first one. */
  const joinIn = (page: Page, room: string, people: BaseOptions[] = [{}]) =>
    page.evaluate(
      async ([room, people, servers]) => {
        const w = window as any
        const rooms = await Promise.all(people.map(p => w.conclave.joinRoom(room, { servers, timeout: 60_000, ...p })))
        w.room = rooms[0]
        return rooms.map(r => r.self?.peer)
      },
      [room, people as object[], cluster.servers] as const,
    )

  const witness = (room: string) =>
    joinRoom(room, { servers: cluster.servers, WebSocket: new Network().WebSocket, ...patiently })

  test('the last writes of a page arrive, and only once if it comes back', async ({ skip }) => {
    const [page, other] = [await open(), await witness('last')]
    await joinIn(page, 'last')
    await page.evaluate(async () => {
      const { room } = window as any
      const type = (letter: string) => room.change('text', (text = '') => text + letter, { deadline: 120_000 })
      await type('a')
      const { send } = WebSocket.prototype
      WebSocket.prototype.send = function (data) {
        WebSocket.prototype.send = send
        this.onmessage = null // the page goes before the next answer
        this.send(data)
      }
      const writes = [type('b')]
      await Promise.resolve()
      writes.push(type('c'))
      for (let i = 0; i < 150; i++) writes.push(room.set(`dot/${i}`, i, { deadline: 120_000 }))
      addEventListener('pagehide', () => writes.push(type('d')))
      addEventListener('pageshow', () => Promise.all(writes).then(() => type('e')))
    })
    await page.goto(`${files.url}/other`)
    await expect.poll(() => other.get('text'), patiently).toBe('abcd')
    expect(other.entries('dot/')).toHaveLength(150)
    let loadedAgain = false
    page.on('request', r => {
      loadedAgain ||= r.isNavigationRequest()
    })
    await page.evaluate(() => void setTimeout(() => history.back(), 100)).catch(() => undefined) // it may go at once
    await expect.poll(() => loadedAgain || other.get('text').endsWith('e'), patiently).toBe(true)
    await Promise.all([other.leave(), page.close()])
    skip(other.get('text') === 'abcd', 'this browser has not kept the page')
    expect(other.get('text')).toBe('abcde')
  })

  test('a page that leaves while it goes does not wait for its answers', async () => {
    await fetch(`${cluster.servers[0]}/v1/rooms/gone`, { method: 'PUT', body: '{"grace_ms":300000}' })
    const [page, other] = [await open(), await witness('gone')]
    await joinIn(page, 'gone')
    await page.evaluate(() => {
      const { room } = window as any
      addEventListener('pagehide', () => [room.set('bye', true), room.leave()])
    })
    await page.goto(`${files.url}/other`)
    await expect.poll(() => [other.get('bye'), other.peers.length], patiently).toEqual([true, 1])
    await Promise.all([other.leave(), page.close()])
  })

  test('several people in one page are themselves after a reload', async () => {
    const page = await open()
    const [ada, bob, eve] = [{ name: 'Ada' }, { name: 'Bob' }, { name: 'Eve' }]
    const before = await joinIn(page, 'people', [ada, bob, bob, { ref: 'u1' }])
    await page.reload()
    const people = [{ observe: true }, eve, { ref: 'u1', name: 'Kim' }, bob, ada, bob]
    const [observer, stranger, ...after] = await joinIn(page, 'people', people)
    expect(after).toEqual([before[3], before[1], before[0], before[2]])
    expect([observer, before.includes(stranger)]).toEqual([undefined, false])
    await page.waitForFunction(() => (window as any).room.peers.some((p: any) => p.name === 'Kim'))
    await page.close()
  })

  test('a frozen holder loses its lock, a frozen waiter asks again, and any other frozen page stays', async () => {
    await fetch(`${cluster.servers[0]}/v1/rooms/frozen`, { method: 'PUT', body: '{"grace_ms":4000}' })
    const other = await witness('frozen')
    const [holder, waiter, idler] = [await open(), await open(), await open()]
    const [idlerPeer] = await joinIn(idler, 'frozen')
    for (const page of [holder, waiter]) await joinIn(page, 'frozen')
    await holder.evaluate(`new Promise(held => {
      const work = ({ signal }) => new Promise(lost => held(void (signal.onabort = lost)))
      window.outcome = room.fenced('stage', work).catch(e => e.code)
    })`)
    await waiter.evaluate(`void (window.outcome = room.fenced('stage', () => 'granted'))`)
    await expect.poll(() => other.lockOf('stage')?.waiting, patiently).toBe(1)

    const wakers = [await freeze(idler), await freeze(waiter)]
    await expect.poll(() => other.lockOf('stage')?.waiting, patiently).toBe(0)
    await wakers.pop()!()
    await expect.poll(() => other.lockOf('stage')?.waiting, patiently).toBe(1)
    wakers.push(await freeze(waiter), await freeze(holder))
    await other.fenced('stage', () => undefined, { wait: 60_000 })
    await expect.poll(() => other.others, patiently).toMatchObject([{ peer: idlerPeer, state: 'attached' }])
    for (const wake of wakers) await wake()
    expect([await holder.evaluate('outcome'), await waiter.evaluate('outcome')]).toEqual(['stale_fence', 'granted'])
    await Promise.all([other.leave(), holder.close(), waiter.close(), idler.close()])
  })

  test('a public page that may not reach a private address is told so', async ({ skip }) => {
    skip(Number.parseInt(browser.version(), 10) < 147, 'this browser asks for no permission')
    const page = await open(publicFiles.url)
    await page.context().grantPermissions([]) // the user refuses everything
    await page.evaluate(servers => {
      const w = window as any
      w.room = w.conclave.openRoom('private', { servers })
    }, cluster.servers)
    const reason = () => page.evaluate(() => (window as any).room.error?.message ?? '')
    await expect.poll(reason, patiently).toContain('permission for local network access')
    await page.close()
  })
})
