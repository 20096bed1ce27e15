import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasBrowser, serveFiles, startBrowser } from '../../test/browser.js'
import { Cluster, sleep } from '../../test/cluster.js'

describe.skipIf(!hasBrowser)('in a browser', () => {
  let cluster: Cluster
  let browser: Browser
  let files: Awaited<ReturnType<typeof serveFiles>>
  beforeAll(async () => {
    files = await serveFiles(join(import.meta.dirname, '..', 'dist'))
    cluster = await Cluster.start(['--cors-origin', files.url])
    browser = await startBrowser()
  })
  afterAll(async () => {
    await browser?.close()
    files?.close()
    await cluster?.stop()
  })

  /** Joins a room in a page. The page's `room` is the handle, and `peer` its id. */
  const joinIn = (page: Page, room: string) =>
    page.evaluate(
      async ([room, servers]) => {
        const w = window as any
        w.room = await w.conclave.joinRoom(room, { servers, defaults: { votes: {}, total: 0 }, timeout: 60_000 })
        return w.room.self.peer as string
      },
      [room, cluster.servers] as const,
    )

  test.each([
    ['two sockets hang', 2, 0],
    ['the link is slow', 0, 2_500],
  ])('the first attempt with one address succeeds although %s', async (_, hanging, delay) => {
    let toHang = hanging
    const balancer = createServer(client => {
      client.on('error', () => undefined)
      client.once('data', async request => {
        if (request.includes('Upgrade') && toHang-- > 0) return
        await sleep(delay)
        const node = connect(Number(new URL(cluster.servers[0]!).port), '127.0.0.1')
        node.on('error', () => client.destroy()).write(request)
        client.pipe(node).pipe(client)
      })
    })
    await once(balancer.listen(0, '127.0.0.1'), 'listening')
    const page = await browser.newPage()
    onTestFinished(() => page.close().then(() => void balancer.close()))
    await page.goto(files.url)
    const status = page.evaluate(
      async servers => (await (window as any).conclave.joinRoom('one-address', { servers })).status,
      `http://127.0.0.1:${(balancer.address() as AddressInfo).port}`,
    )
    expect(await status).toBe('connected')
  })

  test('a page that is loaded again is the same person, and a duplicated tab is another', async () => {
    const context = await browser.newContext()
    const page = await context.newPage()
    const errors: string[] = []
    page.on('pageerror', e => errors.push(String(e)))
    await page.goto(files.url)
    const peer = await joinIn(page, 'reload')
    await page.evaluate(() => (window as any).room.set('hand', true, { bind: true }))
    await page.evaluate(() => (window as any).room.claim('seat').take())
    const witness = await context.newPage()
    await witness.goto(files.url)
    await joinIn(witness, 'reload')
    await page.reload()
    expect(await joinIn(page, 'reload')).toBe(peer)
    expect(await page.evaluate(() => (window as any).room.get('hand'))).toBe(true)
    expect(await page.evaluate(() => (window as any).room.claim('seat').mine)).toBe(true)
    const [copy] = await Promise.all([
      context.waitForEvent('page'),
      page.evaluate(() => void window.open(location.href)),
    ])
    await copy.waitForLoadState()
    expect(await joinIn(copy, 'reload')).not.toBe(peer)
    await witness.waitForFunction(() => (window as any).room.peers.length === 3)
    await page.evaluate(() => (window as any).room.leave())
    await witness.waitForFunction(() => (window as any).room.peers.length === 2)
    expect(errors).toEqual([])
    await context.close()
  })

  test('after a reload, a lock of the old page is free, and another user is another person', async () => {
    const page = await (await browser.newContext()).newPage()
    await page.goto(files.url)
    const as = (ref: string) =>
      page.evaluate(
        async ([ref, servers]) => {
          const w = window as any
          w.room = await w.conclave.joinRoom('users', { servers, name: ref, ref })
          return [w.room.self.peer, w.room.self.ref]
        },
        [ref, cluster.servers] as const,
      )
    const [first] = await as('ada')
    await page.evaluate(
      () =>
        new Promise<void>(
          held =>
            void (window as any).room.lock('stage', () => {
              held()
              return new Promise(() => {})
            }),
        ),
    )
    await page.reload()
    expect((await as('ada'))[0]).toBe(first)
    await page.evaluate(() => (window as any).room.lock('stage', () => 0, { wait: 20_000 }))
    await page.reload()
    const [second, ref] = await as('bob')
    expect([second === first, ref]).toEqual([false, 'bob'])
    await page.context().close()
  })

  test('two windows that were left as one peer come back as two', async () => {
    const context = await browser.newContext()
    const page = await context.newPage()
    await page.goto(files.url)
    const peer = await joinIn(page, 'copies')
    // The page is left for another one. A window that is opened from there gets a copy of the storage.
    await page.goto(`${files.url}/other`)
    const [copy] = await Promise.all([
      context.waitForEvent('page'),
      page.evaluate(() => void window.open(location.href)),
    ])
    await copy.waitForLoadState()
    const peers = [await joinIn(page, 'copies'), await joinIn(copy, 'copies')]
    expect(peers).toEqual([peer, peer]) // neither can know of the other
    await page.waitForFunction(peer => {
      const { room } = window as any
      return room.status === 'connected' && room.self?.peer !== peer && room.peers.length === 2
    }, peer)
    await Promise.all(
      [page, copy].map(p => p.evaluate(() => (window as any).room.change('total', (n: number) => n + 1))),
    )
    for (const p of [page, copy]) await p.waitForFunction(() => (window as any).room.get('total') === 2)
    await context.close()
  })

  test('twenty tabs vote a hundred times each while the leader is killed', async () => {
    const context = await browser.newContext()
    const pages = await Promise.all(
      Array.from({ length: 20 }, async () => {
        const page = await context.newPage()
        await page.goto(files.url)
        await joinIn(page, 'tabs')
        return page
      }),
    )
    const votes = pages.map((p, i) =>
      p.evaluate(async i => {
        const { room } = window as any
        let last = 0
        let back = 0
        room.subscribe('total', (n: number) => {
          if (n < last) back++
          last = n
        })
        await Promise.all(
          Array.from({ length: 100 }, () =>
            room.transact(
              (s: any) => {
                s.total++
                s.votes[`tab${i}`] = (s.votes[`tab${i}`] ?? 0) + 1
              },
              { deadline: 60_000 },
            ),
          ),
        )
        return back
      }, i),
    )
    await sleep(20)
    const leader = await cluster.leader()
    cluster.kill(leader)
    expect(await Promise.all(votes)).toEqual(pages.map(() => 0))
    cluster.revive(leader)
    for (const p of pages) await p.waitForFunction(() => (window as any).room.get('total') === 2000)
    expect(await pages[0]!.evaluate(() => (window as any).room.get('votes'))).toEqual(
      Object.fromEntries(pages.map((_, i) => [`tab${i}`, 100])),
    )
    await context.close()
  })
})
