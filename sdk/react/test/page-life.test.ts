// The life of a page in every browser engine: what it writes before it goes, going back, and an outage.
import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { joinRoom, type Room } from '@conclave/client'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { serveReadme } from '../../test/browser.js'
import { Cluster } from '../../test/cluster.js'
import { type Engine, engines, type Tab } from '../../test/engines.js'
import { Network } from '../../test/flaky.js'

const patiently = { timeout: 60_000 }

/** It joins the room of its address, and records how it was shown: loaded, or restored by the Back button. */
const html = `<!doctype html><link rel="icon" href="data:,"><a href="next.html">next</a>
<script type="module">
  import { openRoom } from './client.js'
  const query = new URLSearchParams(location.search)
  const room = openRoom(query.get('room'), { servers: query.get('server'), deadline: Infinity })
  addEventListener('pageshow', e => room.append('shown', [e.persisted ? 'restored' : 'loaded']))
  const type = letter => room.change('text', (text = '') => text + letter)
  /** Leaves one write without a response, and another one waiting behind it. */
  async function typeTwice() {
    type('a')
    await null
    type('b')
  }
  /** Hides the responses on the present socket, as a slow link does from a page that goes. */
  function deafen() {
    const { send } = WebSocket.prototype
    WebSocket.prototype.send = function (data) {
      WebSocket.prototype.send = send
      this.onmessage = null
      this.send(data)
    }
  }
  Object.assign(window, { room, type, typeTwice, deafen })
</script>`

let app: Awaited<ReturnType<typeof serveReadme>>
let cluster: Cluster
/** The node of the pages. It is a follower, so that its crash causes no election. */
let node: number

beforeAll(async () => {
  app = await serveReadme(join(import.meta.dirname, '../../README.md'))
  writeFileSync(join(app.folder, 'page.html'), html)
  writeFileSync(join(app.folder, 'next.html'), '<!doctype html><link rel="icon" href="data:,"><title>next</title>')
  copyFileSync(join(import.meta.dirname, '../../client/dist/index.js'), join(app.folder, 'client.js'))
  cluster = await Cluster.start(['--cors-origin', app.url])
  node = ((await cluster.leader()) + 1) % 3
  await app.use(cluster.servers[node]!)
})
afterAll(async () => {
  app?.close()
  await cluster?.stop()
})

for (const { name, isInstalled, start } of engines) {
  describe.skipIf(!isInstalled)(name, () => {
    let engine: Engine
    let tab: Tab | undefined
    let witness: Room
    let rooms = 0
    beforeAll(async () => {
      engine = await start()
    })
    afterAll(() => engine?.stop())
    afterEach(async () => {
      await Promise.all([tab?.close(), witness?.leave()])
      tab = undefined
    })

    async function watch(room: string): Promise<void> {
      const servers = cluster.servers.filter((_, i) => i !== node)
      witness = await joinRoom(room, { servers, WebSocket: new Network().WebSocket, ...patiently })
    }
    const seen = (key: string) => expect.poll(() => witness.get(key), patiently)

    async function open(): Promise<Tab> {
      const room = `${name}-${rooms++}`
      await watch(room)
      tab = await engine.open(`${app.url}/page.html?room=${room}&server=${cluster.servers[node]}`)
      await seen('shown').toEqual(['loaded'])
      await expect.poll(() => tab!.run('room.saving'), patiently).toBe(false)
      return tab
    }
    /** Runs statements in a task of the page's own, so that the driver does not wait for a navigation. */
    const later = (statements: string) => tab!.run(`void setTimeout(async () => { ${statements} })`)

    test('a write just before the page sets its location arrives', async () => {
      await open()
      await later(`room.set('text', 'yes'); location.href = 'next.html'`)
      await seen('text').toBe('yes')
    })

    test('writes before a link arrive, and only once if the user goes back', async () => {
      const page = await open()
      await later(`deafen(); await typeTwice(); document.querySelector('a').click()`)
      await seen('text').toBe('ab')
      await expect.poll(() => page.run('document.title').catch(String), patiently).toBe('next')
      await later('history.back()')
      // Firefox does not cache a page that has a socket.
      await seen('shown').toEqual(['loaded', name === 'firefox' ? 'loaded' : 'restored'])
      expect([witness.get('text'), witness.others.length]).toEqual(['ab', 1])
    })

    test('writes before a reload arrive, and the page is the same peer', async () => {
      await open()
      const { peer } = witness.others[0]!
      await later('deafen(); await typeTwice(); location.reload()')
      await seen('shown').toEqual(['loaded', 'loaded'])
      expect([witness.get('text'), witness.others.map(p => p.peer)]).toEqual(['ab', [peer]])
    })

    test('a write that waits when the tab is closed arrives', async () => {
      const page = await open()
      await page.run('deafen(), typeTwice()')
      tab = undefined
      await page.close()
      await seen('text').toBe('ab')
    })

    test('after a cancelled navigation, writes wait for each other again', async () => {
      const page = await open()
      const sent = await page.run(`(async () => {
        await typeTwice()
        dispatchEvent(new Event('beforeunload'))
        await new Promise(done => setTimeout(done))
        await type('c')
        let sent = 0
        const { send } = WebSocket.prototype
        WebSocket.prototype.send = function (data) {
          sent += data.includes('"txn"')
          send.call(this, data)
        }
        await typeTwice()
        await null
        return sent
      })()`)
      expect(sent).toBe(1)
      await seen('text').toBe('abcab')
    })

    test('a cancelled navigation does not make a conflicting write fail', async () => {
      const page = await open()
      const url = `${cluster.servers[node]}/v1/rooms/${witness.name}/stores/default/keys/text`
      await page.run(`(async () => {
        // The request is synchronous, so the page cannot learn of this write before it makes its own.
        const request = new XMLHttpRequest()
        request.open('PUT', '${url}', false)
        request.setRequestHeader('Content-Type', 'application/json')
        request.send('"x"')
        type('a')
        await null
        room.set('other', 1)
        dispatchEvent(new Event('beforeunload'))
      })()`)
      await seen('other').toBe(1)
      await seen('text').toBe('xa')
    })

    test("the README's app counts its own clicks and those of others", async () => {
      await watch('lunch')
      await witness.set('pizza', 1)
      tab = await engine.open(app.page)
      const label = () => expect.poll(() => tab!.run(`document.querySelector('button')?.textContent`), patiently)
      await label().toBe('pizza: 1')
      const clicked = later(`for (let i = 0; i < 3; i++) document.querySelector('button').click()`)
      await Promise.all([clicked, witness.add('pizza', 10)])
      await label().toBe('pizza: 14')
      await seen('pizza').toBe(14)
    })

    test('writes during an outage stay on the screen, and arrive after it', async () => {
      const page = await open()
      await cluster.crash(node)
      try {
        await expect.poll(() => page.run('room.status'), patiently).toBe('reconnecting')
        expect(await page.run(`typeTwice().then(() => [room.get('text'), room.saving])`)).toEqual(['ab', true])
      } finally {
        cluster.revive(node)
        await cluster.ready()
      }
      await seen('text').toBe('ab')
    })
  })
}
