import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { expect } from 'vitest'
import { binary } from '../../../sdk/test/cluster.js'
import { button, expectAccessible, open, part, press, sees, stage, test, type } from './shared.js'

/** The titles of the pages, without the number of warnings. */
async function pagesOf(page: Page) {
  const links = await page.getByRole('navigation').getByRole('link').filter({ hasNotText: 'Manual' }).allTextContents()
  return links.map(text => text.replace(/\d+$/, ''))
}

test('conclave console opens a room with a token for one hour, which leaves the address at once', async () => {
  await stage.join('a b/c?', 'Ada')
  const command = ['console', 'a b/c?', '--print', '--server', stage.cluster.servers[0]!]
  const run = (...flags: string[]) => promisify(execFile)(binary(), [...command, ...flags])
  await expect(run()).rejects.toThrow('unauthenticated: a token is needed: sign one with --keys and --key')
  await expect(run('--token', stage.token('bob', 'guest'))).rejects.toThrow('forbidden: the console is for operators')
  const address = (await run('--keys', stage.keys, '--key', 'ops', '--user', 'eve')).stdout.trim()
  const token = address.split('token=')[1]!
  const claims = JSON.parse(Buffer.from(token.split('.')[1]!, 'base64url').toString())
  expect([claims.sub, claims.role, claims.exp - claims.iat]).toEqual(['eve', 'operator', 3600])

  const page = await open('', { token: '' })
  await sees(page.getByRole('main'), /This cluster checks tokens.*--key ops --private-key ops.key/)
  const asked: string[] = []
  page.on('request', request => asked.push(request.url()))
  await page.goto(address)
  await sees(part(page, 'People'), 'Ada')
  expect(await pagesOf(page)).toEqual(['Rooms', 'Cluster', 'Policies', 'Webhooks'])
  expect(await page.getByRole('link', { name: 'Manual' }).getAttribute('href')).toBe('../docs/')
  await page.reload()
  await sees(part(page, 'People'), 'Ada')
  expect(`${page.url()} ${asked} ${stage.cluster.log(0)}`).not.toContain(token)

  await press(button(page, 'Sign out'))
  await page.reload()
  await sees(page.getByRole('main'), 'This cluster checks tokens')
})

test("a guest's token opens nothing, the secret for monitoring the cluster, a server's its rooms", async () => {
  const page = await open('rooms', { token: stage.token('bob', 'guest') })
  const signIn = async (token: string) => {
    await type(page.getByLabel("operator's token"), token)
    await page.keyboard.press('Enter')
  }
  await sees(page.getByRole('alert'), 'The console is for operators. This token has the role guest.')
  expect(await pagesOf(page)).toEqual([])
  await expectAccessible(page)
  await signIn(stage.token('eve', 'operator', { iat: 1, exp: 2 }))
  await sees(page.getByRole('alert'), 'Your token has expired')

  await signIn(stage.monitorSecret)
  await sees(page.getByRole('heading'), 'This page is not open to you')
  expect(await pagesOf(page)).toEqual(['Cluster'])
  await press(page.getByRole('link', { name: 'Cluster' }))
  await sees(part(page, 'Memory'), /n1 [\d.]+ MiB.*n3 [\d.]+ MiB/)
  await sees(part(page, 'Nodes'), 'leads')
  expect(await page.getByRole('switch').count()).toBe(0)

  await press(button(page, 'Sign out'))
  await stage.api('PUT', '/v1/rooms/zebra')
  await signIn(stage.address('', { token: stage.token('app', 'server', { room: 'zeb*' }) })) // as --print gives it
  await press(page.getByRole('link', { name: 'Rooms' }))
  await sees(page.getByRole('status'), /^1 room$/)
  expect(await pagesOf(page)).toEqual(['Rooms'])
})
