// What the console reports must be what has happened.
import type { Page } from 'playwright-core'
import { expect, onTestFinished } from 'vitest'
import { moment } from '../../src/format.js'
import {
  button,
  confirm,
  expectAccessible,
  open,
  part,
  press,
  sees,
  shot,
  stage,
  switchToAct,
  test,
  type,
} from './shared.js'

const toast = (page: Page) => page.locator('.toast').getByRole('status')

test('a key that the node lacks is revoked only with force', async () => {
  onTestFinished(() => stage.api('POST', '/v1/policy/unrevoke', { key: 'op' }))
  const page = await open('policies', { phone: true })
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(page, 'Revoke tokens'))
  await sees(dialog, /locks stay until the room's grace period is over/)
  await press(dialog.getByLabel('Whose tokens'), 'A')
  const cutOff = await dialog.getByLabel('Whose tokens').evaluate(select => {
    const shown = select.clientWidth
    select.style.width = 'max-content'
    const needed = select.clientWidth
    select.style.width = ''
    return needed > shown
  })
  expect(cutOff).toBe(false)
  await type(dialog.getByLabel('Id of the key'), 'op')
  await page.keyboard.press('Enter')
  await sees(dialog.getByRole('alert'), /no key "op", so nothing was revoked. Its keys are: .*ops/)
  expect((await stage.api('GET', '/v1/policy/revocations')).revocations).not.toContainEqual(
    expect.objectContaining({ key: 'op' }),
  )
  await expectAccessible(page)
  await shot(page, 'revoke-key')
  await press(dialog.getByRole('checkbox'), 'Space')
  await confirm(page, 'Revoke', { action: 'revoke_tokens', of_key: 'op' })
})

test('the revocation of an observer claims no absence, and shows the end that applies', async () => {
  const { until } = await stage.api('POST', '/v1/policy/revoke', { user: 'obs' })
  onTestFinished(() => stage.api('POST', '/v1/policy/unrevoke', { user: 'obs' }))
  await stage.api('PUT', '/v1/rooms/watched')
  const observer = await stage.join('watched', 'Obs', 'host', { observe: true })
  const page = await open('policies')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(page, 'Revoke tokens'))
  await type(dialog.getByLabel('User', { exact: true }), 'obs')
  await sees(dialog, 'Observers and callers over HTTP are not listed')
  await type(dialog.getByLabel('For how many hours'), '1')
  await shot(page, 'revoke-user')
  await press(button(dialog, 'Revoke'))
  await sees(toast(page), 'revoked')
  // Minutes suffice, and the node's clocks may move the end by a few milliseconds.
  const ends = [-1000, 1000].map(ms => moment(new Date(Date.parse(until) + ms).toISOString()).slice(0, -3))
  expect(ends.map(end => `The tokens of obs are revoked until ${end}`)).toContain(
    (await toast(page).textContent())!.slice(0, -4),
  )
  await expect.poll(() => observer.status).toBe('closed')
})

test('a person who has just left gets no message, and is banned all the same', async () => {
  await stage.api('PUT', '/v1/rooms/hasty')
  const page = await open('rooms/hasty')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  const actOnLeaver = async (name: string, act: string) => {
    const person = await stage.join('hasty', name)
    await press(button(part(page, 'People'), new RegExp(`^${name}`)))
    await press(button(page, `${act}: ${name}`))
    await dialog.waitFor()
    await person.leave()
  }
  await actOnLeaver('Ada', 'Message')
  await type(dialog.getByLabel('Topic'), 'notice')
  await type(dialog.getByRole('textbox', { name: 'Message', exact: true }), 'Hello')
  await press(button(dialog, 'Send'))
  await sees(dialog.getByRole('alert'), 'The message was not sent, because Ada has left the room.')
  await shot(page, 'message')
  await press(button(dialog, 'Cancel'))

  await actOnLeaver('Bob', 'Remove')
  await confirm(page, 'Remove', { action: 'ban_user', target: 'bob' })
  await sees(toast(page), 'Bob had already left, and is banned.')
  await sees(part(page, 'Banned'), 'bob')
  await expect(stage.join('hasty', 'Bob')).rejects.toMatchObject({ details: { reason: 'barred' } })
})

test('no control takes the second click of a double click', async () => {
  const page = await open('policies')
  const allow = page.getByRole('switch', { name: 'Allow changes' })
  await allow.dblclick()
  expect(await allow.getAttribute('aria-checked')).toBe('true')
  await expect.poll(() => page.getByLabel('The policy in YAML').isEditable()).toBe(true)
  await type(page.getByLabel('The policy in YAML'), 'roles: {}')
  await button(page, 'Discard the draft').dispatchEvent('click', { detail: 2 })
  await sees(part(page, 'Policy'), 'Your draft is not set yet')
})

test('on a phone, long keys and names show their ends', async () => {
  const long = 'a-very-long-name-'.repeat(5)
  const ada = await stage.join('alike', `${long}ada`, 'host')
  for (const end of ['01', '02']) await ada.set(long + end, 1)
  const page = await open('rooms/alike', { phone: true })
  const isInSight = (end: Element) => {
    const row = end.closest('.cut')!.getBoundingClientRect()
    return end.scrollWidth <= end.clientWidth && end.getBoundingClientRect().right <= row.right + 1
  }
  for (const end of ['ng-name-01', 'ng-name-02']) {
    expect(await part(page, 'State').getByText(end, { exact: true }).evaluate(isInSight)).toBe(true)
  }
  await shot(page, 'long-keys')
  await press(button(page, 'People'))
  expect(await part(page, 'People').getByText('g-name-ada', { exact: true }).evaluate(isInSight)).toBe(true)
  await shot(page, 'long-names')
})

test('a person who has left and joined again is not reported as gone', async () => {
  await stage.api('PUT', '/v1/rooms/back')
  const page = await open('rooms/back')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  const actOnReturner = async (name: string, act: string) => {
    const person = await stage.join('back', name)
    await press(button(part(page, 'People'), new RegExp(`^${name}`)))
    await press(button(page, `${act}: ${name}`))
    await dialog.waitFor()
    await person.leave()
    return stage.join('back', name)
  }
  await actOnReturner('Ada', 'Message')
  await type(dialog.getByLabel('Topic'), 'notice')
  await type(dialog.getByRole('textbox', { name: 'Message', exact: true }), 'Hello')
  await press(button(dialog, 'Send'))
  await sees(dialog.getByRole('alert'), 'The message was not sent, because Ada is now in the room as another peer.')
  await press(button(dialog, 'Cancel'))

  const bob = await actOnReturner('Bob', 'Remove')
  await press(dialog.getByRole('checkbox'), 'Space')
  await press(button(dialog, 'Remove'))
  await sees(dialog.getByRole('alert'), 'Nobody was removed, because Bob is now in the room as another peer.')
  expect(bob.status).toBe('connected')
  await press(dialog.getByRole('checkbox'), 'Space')
  await confirm(page, 'Remove', { action: 'ban_user', target: 'bob' })
  await sees(toast(page), 'Bob is removed and banned.')
  await expect.poll(() => bob.status).toBe('closed')
})

test('an earlier success is not shown beside a failure', async () => {
  await stage.api('PUT', '/v1/rooms/twice')
  const page = await open('rooms/twice')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  const send = async (json: string) => {
    await button(page, 'Send a message').click()
    await dialog.getByLabel('Topic').fill('notice')
    await dialog.getByRole('textbox', { name: 'Message', exact: true }).fill(json)
    await dialog.getByRole('checkbox').check()
    await button(dialog, 'Send').click()
  }
  await send('1')
  await sees(toast(page), 'The message is sent.')
  await send('{')
  await sees(dialog.getByRole('alert'), 'This is not JSON')
  expect(await page.locator('.toast').textContent()).toBe('')
})

test('a lock or a ban that has ended meanwhile is reported in plain words', async () => {
  const [lock, ban] = ['/v1/rooms/over/locks/default/stage', '/v1/rooms/over/barred/cy']
  await stage.api('PUT', '/v1/rooms/over')
  await stage.api('POST', lock, { ttl_ms: 600_000 })
  await stage.api('PUT', ban)
  const page = await open('rooms/over')
  await switchToAct(page)
  await press(button(page, 'Unban: cy'))
  await stage.api('DELETE', ban)
  await press(button(page.getByRole('dialog'), 'Unban'))
  await sees(toast(page), 'The ban of cy had already ended.')

  await press(button(page, /^Break/))
  await stage.api('DELETE', `${lock}?break`)
  await press(button(page, 'Break the lock'))
  await sees(page.getByRole('alert'), /Nothing was broken, because olga \S+ no longer holds the lock\./)
})

test('a message that the policy keeps from its recipient is not reported as delivered', async () => {
  await stage.api('PUT', '/v1/policy?rooms=deaf', { roles: { guest: { join: true, receive: 'chat' } } })
  onTestFinished(() => stage.api('DELETE', '/v1/policy?rooms=deaf'))
  const received: unknown[] = []
  const gus = await stage.join('deaf', 'Gus')
  gus.onMessage('chat', data => received.push(data))
  const page = await open('rooms/deaf')
  const dialog = page.getByRole('dialog')
  const send = async (topic: string) => {
    await type(dialog.getByLabel('Topic'), topic)
    await type(dialog.getByRole('textbox', { name: 'Message', exact: true }), 'Hello')
    await press(button(dialog, 'Send'))
  }
  const writeToGus = async () => {
    await switchToAct(page)
    await press(button(part(page, 'People'), /^Gus/))
    await press(button(page, 'Message: Gus'))
    await send('notice')
  }
  await writeToGus()
  await sees(dialog.getByRole('alert'), /not sent, because Gus would not receive it: .*guest.*receive/)
  await shot(page, 'message-refused')
  await send('chat')
  await sees(toast(page), /^The message is sent\.$/)
  await expect.poll(() => received).toEqual(['Hello'])
  await press(button(page, 'Send a message'))
  await send('notice')
  await sees(toast(page), 'The message is sent. Only those whom the policy allows receive it.')

  // A server's token may not test the policy.
  await page.goto('about:blank')
  await open('rooms/deaf', { token: stage.token('app', 'server') })
  await writeToGus()
  await sees(toast(page), 'The message is sent. Only those whom the policy allows receive it.')
})

test('the Revoke dialog shows that its user is already revoked', async () => {
  onTestFinished(() => stage.api('POST', '/v1/policy/unrevoke', { user: 'max' }))
  for (const name of ['Max', 'Mia']) await stage.join('b-12', name)
  const page = await open('rooms/b-12')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(part(page, 'People'), /^Max/))
  await press(button(page, 'Revoke: Max'))
  await sees(dialog, 'max is in b-12.')
  await confirm(page, 'Revoke', { action: 'revoke_tokens', of_user: 'max' })
  await press(button(part(page, 'People'), /^Mia/))
  await press(button(page, 'Revoke: Mia')) // the row of Max may go at any moment
  await type(dialog.getByLabel('User', { exact: true }), 'max')
  await sees(dialog, 'The tokens of max are already revoked, until')
  expect(await dialog.locator('.good').count()).toBe(0)
  await shot(page, 'revoked-already')
})

test('an open dialog shows that its room has ended', async () => {
  await stage.join('b-13', 'Mia')
  const page = await open('rooms/b-13')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(part(page, 'People'), /^Mia/))
  await press(button(page, 'Remove: Mia'))
  await sees(dialog, 'until the session ends')
  await stage.api('DELETE', '/v1/rooms/b-13')
  await sees(dialog, 'The room has ended.')
  expect(await button(dialog, 'Remove').isDisabled()).toBe(true)
  expect(await dialog.textContent()).not.toMatch(/lasting|is closed/)
  await expectAccessible(page)
  await shot(page, 'room-ended')
})

test('an act that comes just after the end of its room is refused in plain words', async () => {
  await stage.api('PUT', '/v1/rooms/late')
  const page = await open('rooms/late')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await page.route('**/v1/rooms/late?consistency=stale', () => undefined) // the dialog does not learn of the end
  await press(button(page, 'End the room'))
  await stage.api('DELETE', '/v1/rooms/late')
  await press(button(dialog, 'End the room'))
  await sees(dialog.getByRole('alert'), /^The room has ended\.$/)
})
