// The private spaces, in a browser and under the policy that their page prints.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { joinRoom } from '@conclave/client'
import { createBackend } from '@conclave/server'
import { build } from 'esbuild'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { hasBrowser, serveFiles, startBrowser } from '../../test/browser.js'
import { Network } from '../../test/flaky.js'
import { clusterWithTokens, secret, setPolicy } from '../../test/tokens.js'
import { createSpace, spacesOf, tokenFor } from '../src/spaces.js'
import { policies, until } from './printed.js'

const cluster = await clusterWithTokens(['--cors-localhost'])
afterAll(() => cluster.stop())
await setPolicy(cluster, 'spaces/*', policies.get('spaces')!)
const backend = createBackend({ servers: cluster.servers, key: { id: 'app', secret }, timeout: 60_000 })

async function enter(space: string, user: string) {
  const connection = { servers: cluster.servers, WebSocket: new Network().WebSocket, timeout: 60_000 }
  const room = await joinRoom<any>(space, { ...connection, token: await tokenFor(backend, user) })
  onTestFinished(() => room.leave())
  return room
}

test('only an admin changes the list, and anybody may leave', async () => {
  const space = await createSpace(backend, 'cy')
  const stranger = { code: 'forbidden', details: { reason: 'barred', action: 'member' } }
  for (const room of [space, 'spaces/none']) await expect(enter(room, 'dan')).rejects.toMatchObject(stranger)
  const cy = await enter(space, 'cy')
  await cy.set('member/dan', 'writer')
  expect([await spacesOf(backend, 'dan'), await spacesOf(backend, 'eve')]).toEqual([[space], []])

  const dan = await enter(space, 'dan')
  for (const cheat of [() => dan.set('member/dan', 'admin'), () => dan.set('member/eve', 'writer'), () => dan.delete('member/cy')]) {
    await expect(cheat()).rejects.toMatchObject({ code: 'forbidden' })
  }
  await dan.delete('member/dan')
  await until(() => dan.status === 'closed' && cy.peers.length === 1)
  expect(await spacesOf(backend, 'dan')).toEqual([])
})

test.skipIf(!hasBrowser)('an admin adds and removes a member, whose badge counts the unread posts', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'spaces-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const contents = `import { createRoot } from 'react-dom/client'
    import App from './spaces-app'
    props().then(({ token, ...rest }) => createRoot(root).render(<App {...rest} token={async () => token} />))`
  const stdin = { contents, loader: 'tsx', resolveDir: join(import.meta.dirname, '../src') } as const
  const { outputFiles } = await build({ stdin, bundle: true, jsx: 'automatic', write: false })
  writeFileSync(join(folder, 'app.js'), outputFiles[0]!.text.replaceAll('http://127.0.0.1:7400', cluster.servers[0]!))
  writeFileSync(join(folder, 'app.html'), '<!doctype html><div id="root"></div><script src="app.js"></script>')
  const files = await serveFiles(folder)
  onTestFinished(() => void files.close())
  const browser = await startBrowser()
  onTestFinished(() => browser.close())
  const errors: string[] = []
  const visit = async (me: string) => {
    const page = await browser.newPage()
    page.on('pageerror', e => errors.push(String(e)))
    page.on('dialog', dialog => errors.push(dialog.message()) && dialog.dismiss())
    await page.exposeFunction('props', async () => ({ me, spaces: await spacesOf(backend, me), token: await tokenFor(backend, me) }))
    await page.goto(`${files.url}/app.html`)
    return page
  }

  await createSpace(backend, 'ada')
  const ada = await visit('ada')
  const submit = async (text: string, button: string) => {
    await ada.getByRole('textbox').fill(text)
    await ada.getByRole('button', { name: button, exact: true }).click()
  }
  await ada.getByText('(0 unread)').click()
  await submit('bob', 'Add')
  await until(async () => (await spacesOf(backend, 'bob')).length)
  const bob = await visit('bob')
  await bob.getByText('(0 unread)').waitFor()
  for (const post of ['Welcome', 'Lunch?']) await submit(post, 'Post')
  await bob.getByText('(2 unread)').click()
  await Promise.all(['Lunch?', '(0 unread)'].map(text => bob.getByText(text).waitFor()))
  expect(await bob.getByRole('button', { name: /Add|Remove/ }).allTextContents()).toEqual(['Remove member/bob'])

  await ada.getByText('Remove member/bob').click()
  await bob.getByText('You are no longer in this space.').waitFor()
  await bob.getByText('unread').waitFor({ state: 'detached' })
  expect(errors).toEqual([])
})
