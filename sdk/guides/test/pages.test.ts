import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { joinRoom } from '@conclave/client'
import { createBackend } from '@conclave/server'
import { build } from 'esbuild'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
import { hasBrowser, serveFiles, startBrowser } from '../../test/browser.js'
import { Cluster } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { clusterWithTokens, setPolicy, sign } from '../../test/tokens.js'
import type { Group } from '../src/breakout.js'
import { move, start } from '../src/breakout-backend.js'
import { tokenFor } from '../src/token.js'

const sources = join(import.meta.dirname, '../src')
const folder = mkdtempSync(join(tmpdir(), 'guides-'))
afterAll(() => rmSync(folder, { recursive: true }))

test('the pages show whole files, and all of them', () => {
  const texts = (dir: string) =>
    readdirSync(dir, { withFileTypes: true })
      .filter(entry => entry.isFile())
      .map(file => readFileSync(join(dir, file.name), 'utf8'))
  const quotes = texts(join(sources, '../../../docs/guides')).flatMap(page => [...page.matchAll(/```tsx?\n(.*?)```/gs)])
  expect(quotes.map(quote => quote[1]).sort()).toEqual(texts(sources).sort())
})

test('the servers accept the signed token, if the file of the secret ends with a line break', async () => {
  writeFileSync(join(folder, 'app.secret'), `${'s'.repeat(64)}\n`)
  writeFileSync(join(folder, 'keys.yaml'), 'keys: [{id: app, secret_file: app.secret, roles: [host, guest]}]')
  const cluster = await Cluster.start(['--auth', 'jwt', '--keys', join(folder, 'keys.yaml')])
  onTestFinished(() => cluster.stop())
  vi.stubEnv('CONCLAVE_SECRET', 's'.repeat(64))
  const token = await tokenFor('ada', 'standup')
  const room = await joinRoom('standup', { servers: cluster.servers, token, WebSocket: new Network().WebSocket })
  expect(room.self).toMatchObject({ user: 'ada', role: 'guest' })
  await room.leave()
})

/** Writes app.html, which runs this code against a cluster. */
async function bundle(contents: string, cluster: Cluster) {
  const stdin = { contents, loader: 'tsx', resolveDir: sources } as const
  const { outputFiles } = await build({ stdin, bundle: true, jsx: 'automatic', write: false })
  writeFileSync(join(folder, 'app.js'), outputFiles[0]!.text.replaceAll('http://127.0.0.1:7400', cluster.servers[0]!))
  writeFileSync(join(folder, 'app.html'), '<!doctype html><div id="root"></div><script src="app.js"></script>')
}

/** For each component: the texts that a person clicks one after the other. Each must appear. */
const clicks = {
  breakout: ['Move ada', '1 in standup:red', 'Move ada', '1 in standup:blue'],
  chat: ['Send', 'Ada: Hello', 'Delete'],
  crowd: ['Why? (0)', 'Why? (1)', 'Why? (0)', 'Older', 'Message 0', 'Applaud', 'Bravo!'],
  election: ['Lead', 'Next', 'Slide 2'],
  hands: ['Raise', 'Waiting: Ada', 'Call', 'Speaking: Ada'],
  pinned: ['Pin', 'Unpin Welcome'],
  queue: ['Add', '1 waiting, 0 done', 'Work', '0 waiting, 1 done'],
  spotlight: ['Show Ada', 'Ada is in the spotlight'],
  stage: ['Ask for the stage', 'On stage: Ada', 'Clear', 'Ask for the stage'],
  tickets: ['Hold A1', 'Pay for A1', 'Give back', 'Hold A1'],
  timer: ['Start', /\d+ seconds left/],
}

test.skipIf(!hasBrowser)('the components work', async () => {
  const files = await serveFiles(folder)
  onTestFinished(() => void files.close())
  const cluster = await Cluster.start(['--cors-localhost'])
  onTestFinished(() => cluster.stop())
  const { WebSocket } = new Network()
  const host = await joinRoom<any>('show', { servers: cluster.servers, keep: { chat: 99 }, WebSocket })
  onTestFinished(() => host.leave())
  await Promise.all([host.set('q/1', 'Why?'), ...Array.from({ length: 51 }, (_, i) => host.send('chat', `Message ${i}`))])
  const shop = await joinRoom<any>('concert', { servers: cluster.servers, WebSocket })
  onTestFinished(() => shop.leave())
  await shop.set('map/A1', { price: 20 })
  const browser = await startBrowser()
  onTestFinished(() => browser.close())
  const names = Object.keys(clicks)
  const contents = `import { createRoot } from 'react-dom/client'
    ${names.map((name, i) => `import App${i} from './${name}-app'`).join('\n')}
    createRoot(root).render(<>${names.map((name, i) => `<div id="${name}"><App${i} /></div>`).join('')}</>)`
  await bundle(contents, cluster)
  const page = await browser.newPage()
  const errors: string[] = []
  page.on('pageerror', e => errors.push(String(e)))
  await page.goto(`${files.url}/app.html`)
  for (const [name, texts] of Object.entries(clicks)) {
    for (const text of texts) await page.locator(`#${name}`).getByText(text, { exact: true }).first().click()
  }
  expect(errors).toEqual([])
})

/** For the components with a button for hosts: where their policy is, and who clicks which text in turn. */
const turns = {
  hands: ['access', 'Raised hands', 'guest Raise', 'host Waiting: Ada', 'host Call', 'guest Speaking: Ada'],
  stage: ['stage', 'Who may write', 'guest Ask for the stage', 'host On stage: Ada', 'host Clear', 'guest Ask for the stage'],
  breakout: ['breakout', 'Who may write', 'host Move guest', 'guest 1 in standup:red', 'host Move guest', 'guest 1 in standup:blue', 'host Move guest', 'guest 1 in standup:red'],
}

test.skipIf(!hasBrowser)('under their policies, the components show the buttons of hosts only to hosts', async () => {
  const files = await serveFiles(folder)
  onTestFinished(() => void files.close())
  const cluster = await clusterWithTokens(['--cors-localhost'])
  onTestFinished(() => cluster.stop())
  const browser = await startBrowser()
  onTestFinished(() => browser.close())
  const backend = createBackend({ servers: cluster.servers, token: sign('app', 'server') })
  await start(backend, ['guest'])
  const errors: string[] = []
  for (const [name, [source, heading, ...steps]] of Object.entries(turns)) {
    const text = readFileSync(join(sources, `../../../docs/guides/${source}.md`), 'utf8')
    await setPolicy(cluster, 'standup*', parse(/```yaml\n(.*?)```/s.exec(text.split(`# ${heading}\n`)[1]!)![1]!))
    const apps = ['host', 'guest'].map(
      id => `<div id="${id}"><App me="${id}" token="${sign(id, id, 'standup*')}" move={window.move} /></div>`,
    )
    await bundle(
      `import { createRoot } from 'react-dom/client'
      import App from './${name}-app'
      createRoot(root).render(<>${apps.join('')}</>)`,
      cluster,
    )
    const page = await browser.newPage()
    page.on('pageerror', e => errors.push(String(e)))
    await page.exposeFunction('move', (user: string, from: Group | null, to: Group) => move(backend, user, from ?? undefined, to))
    page.on('dialog', dialog => errors.push(dialog.message()) && dialog.dismiss())
    await page.goto(`${files.url}/app.html`)
    for (const step of steps) {
      const [role, ...words] = step.split(' ')
      await page.locator(`#${role}`).getByText(words.join(' '), { exact: true }).click()
    }
    expect(await page.locator('#guest').getByRole('button', { name: /Call|Clear|Move/ }).count()).toBe(0)
    await page.close()
  }
  expect(errors).toEqual([])
})
