import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { RoomServiceClient } from 'livekit-server-sdk'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { hasBrowser, serveReadme, startBrowser } from '../../test/browser.js'
import { Cluster, sleep } from '../../test/cluster.js'
import { Receiver } from '../../test/receiver.js'
import { key, LiveKit, program, secret, sign } from './server.js'

const room = 'Team Standup'

describe.skipIf(!hasBrowser || !program)('in a call of two people', () => {
  const dir = mkdtempSync(join(tmpdir(), 'call-'))
  let livekit: LiveKit
  let cluster: Cluster
  let browser: Browser
  let receiver: Receiver
  let app: Awaited<ReturnType<typeof serveReadme>>
  beforeAll(async () => {
    app = await serveReadme(join(import.meta.dirname, '../README.md'))
    receiver = await Receiver.start()
    const keys = receiver.keysFile(dir, `{id: ${key}, secret_file: livekit, format: livekit}`)
    writeFileSync(join(dir, 'livekit'), secret)
    ;[cluster, browser] = await Promise.all([
      Cluster.start(['--cors-origin', app.url, '--auth', 'jwt', '--keys', keys]),
      startBrowser(),
    ])
    // RECORDER is the URL of something that writes down what LiveKit sends: see api/testdata/livekit.
    livekit = await LiveKit.start([`${cluster.servers[1]}/v1/livekit/webhook`, process.env.RECORDER ?? []].flat())
    await receiver.subscribe(cluster)
    await app.use(cluster.servers[0]!)
  })
  afterAll(async () => {
    await browser?.close()
    app?.close()
    receiver?.close()
    await Promise.all([livekit?.stop(), cluster?.stop()])
    rmSync(dir, { recursive: true })
  })

  /** Opens the app of the README as a person. */
  async function enter(name: string): Promise<Page> {
    const page = await (await browser.newContext()).newPage()
    const body = { serverUrl: `ws://127.0.0.1:${livekit.port}`, token: await sign(name, room) }
    await page.route('**/token', route => route.fulfill({ json: body }))
    await page.goto(app.page)
    return page
  }

  test('what they share outlives the LiveKit server, obeys a removal, and reaches the backend', async () => {
    const pages = [await enter('Ada'), await enter('Bob')]
    const [ada, bob] = pages as [Page, Page]
    const errors: string[] = []
    for (const p of pages) p.on('pageerror', e => errors.push(String(e)))
    const service = new RoomServiceClient(`http://127.0.0.1:${livekit.port}`, key, secret)
    /** Waits until both are in the call, and see new pictures of both cameras. */
    const videos = async () => {
      while ((await service.listParticipants(room).catch(() => [])).length < 2) await sleep(50)
      const seesBoth = () => {
        const videos = [...document.querySelectorAll('video')]
        const running = videos.filter(v => {
          const { shown } = v.dataset
          v.dataset.shown = `${v.getVideoPlaybackQuality().totalVideoFrames}`
          return Number(v.dataset.shown) > Number(shown)
        })
        return running.length === 2
      }
      await Promise.all(pages.map(p => p.waitForFunction(seesBoth, undefined, { polling: 200 })))
    }
    /** Waits until both see these values. */
    const state = (pinned: string, pizza: number, soup: number) =>
      Promise.all(
        pages.map(async p => {
          await p.waitForFunction(text => document.querySelector('input')?.value === text, pinned)
          await p.getByText(`pizza: ${pizza}`).waitFor()
          await p.getByText(`soup: ${soup}`).waitFor()
        }),
      )
    const spotlight = () => Promise.all(pages.map(p => p.getByRole('button', { name: 'Ada', pressed: true }).waitFor()))

    await videos()
    await ada.getByPlaceholder('Pin a message').fill('Questions at the end')
    await bob.getByRole('button', { name: 'Ada' }).click()
    await Promise.all([ada.getByText('pizza:').click(), bob.getByText('soup:').click()])
    await Promise.all([state('Questions at the end', 1, 1), spotlight()])

    const metadata = async () => (await service.listRooms([room])).map(r => r.metadata)
    await service.updateRoomMetadata(room, 'pinned')
    expect(await metadata()).toEqual(['pinned'])

    await livekit.kill()
    await bob.getByPlaceholder('Pin a message').fill('LiveKit is away')
    await bob.getByText('pizza:').click()
    await state('LiveKit is away', 2, 0)
    await livekit.run()
    await Promise.all([videos(), spotlight(), state('LiveKit is away', 2, 0)])
    expect(await metadata()).toEqual(['']) // LiveKit's own shared value is gone
    expect(errors).toEqual([])

    // Bob is removed from the call. His token is still valid.
    const headers = { authorization: `Bearer ${await sign('Bob', room)}` }
    const address = `${cluster.servers[0]}/v1/rooms/${encodeURIComponent(room)}`
    const write = async () =>
      (await fetch(`${address}/stores/default/keys/note`, { method: 'PUT', headers, body: '1' })).status
    expect(await write()).toBe(201)
    await service.removeParticipant(room, 'bob')
    while ((await write()) !== 403) await sleep(50)
    const { peers } = await receiver.ask(cluster, 'GET', `${new URL(address).pathname}/peers`)
    expect(peers).toMatchObject([{ user: 'ada' }])

    // The app lets him back in.
    await bob.context().close()
    pages[1] = await enter('Bob')
    await pages[1].getByText('soup:').click()
    await state('LiveKit is away', 1, 1)

    // Both leave. The session would linger for five minutes, and the test may take three.
    expect(receiver.events).toEqual([])
    await Promise.all(pages.map(p => p.goto('about:blank')))
    const [result] = await receiver.received(1)
    expect(result).toMatchObject({ type: 'session.ended', data: { room, users: [{ user: 'ada' }, { user: 'bob' }] } })
    expect(result.data.stores.default.votes.value).toEqual({ ada: 'pizza', bob: 'soup' })
  })
})
