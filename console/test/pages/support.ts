import { expect } from 'vitest'
import { button, expectAccessible, open, part, press, sees, stage, test, type } from './shared.js'

test('a support call: the refused writes of all nodes, then the ended session, found by its user', async () => {
  const guest = { join: true, read: true, create: [{ key: 'vote/$user', while: { open: true } }] }
  await stage.api('PUT', '/v1/policy?rooms=support', { roles: { guest } })
  const dora = await stage.join('support', 'Dora', 'guest', { servers: stage.cluster.servers[2] })
  await expect(dora.set('vote/dora', 1)).rejects.toMatchObject({ code: 'forbidden' })
  let page = await open('rooms/support')
  const refused =
    /Refused Dora \(dora, guest\): put vote\/dora.*roles\.guest\.create\[0\] would allow this.*open is not true/
  await sees(part(page, 'Timeline'), new RegExp(`${refused.source}.*Dora joined`))
  await expectAccessible(page)

  await stage.api('DELETE', '/v1/rooms/support')
  await stage.api('DELETE', '/v1/policy?rooms=support')
  await page.goto('about:blank')
  page = await open('', { phone: true, dark: true })
  await sees(page.getByRole('heading', { level: 1 }), 'Rooms')
  await press(button(page, 'Recently ended'))
  await sees(page.getByRole('list', { name: 'Sessions' }), /supportEnded .* ago by olga.*1 user/)
  await type(page.getByLabel('Find a user'), 'nobody')
  await sees(page.getByRole('main'), 'knows no room of this user')
  await type(page.getByLabel('Find a user'), 'dora')
  await page.getByRole('link', { name: 'support' }).waitFor()
  await expectAccessible(page)
  await press(page.getByRole('link', { name: 'support' }))
  await sees(page.getByRole('list', { name: 'Who was there' }), 'Dora (dora)')
  await sees(part(page, 'Refused writes'), refused)
  await sees(page.getByRole('status'), 'No session')
  await sees(page.getByRole('main'), 'A node that restarts forgets it')
  await expectAccessible(page)
})
