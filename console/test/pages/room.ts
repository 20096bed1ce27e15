import type { Page, Route } from 'playwright-core'
import { expect, onTestFinished } from 'vitest'
import { hold } from '../../scripts/scene.js'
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

test('a room shows its state, people, locks and timeline, and an operator acts on people and locks', async () => {
  const ada = await stage.join('call', 'Ada', 'host', { servers: stage.cluster.servers[2], data: { mic: true } })
  await ada.set('pinned', { text: 'Welcome' })
  await ada.set('pinned', { text: 'Hello' })
  await stage.api('POST', '/v1/rooms/call/locks/default/stage', { ttl_ms: 3_000_000 })
  const page = await open('rooms/call')
  const [people, locks, timeline] = [part(page, 'People'), part(page, 'Locks'), part(page, 'Timeline')]
  await sees(part(page, 'State'), /pinned.*version 2.*Ada.*Hello/)
  await sees(people, /Ada.*host.*on n3.*"mic": true/)
  await sees(timeline, /Ada changed pinned.*"Welcome".*"Hello".*Ada created pinned.*Ada joined/)
  await locks.getByRole('img', { name: /^(4\d|50) min left/ }).waitFor()

  const bob = await stage.join('call', 'Bob')
  const messages: unknown[] = []
  bob.onMessage('notice', data => messages.push(data))
  hold(bob, 'stage')
  await sees(locks, /olga.*Bob/)
  hold(ada, 'stage')
  await sees(locks.getByRole('list', { name: 'Queue' }), /^Bob.*Ada/)
  await press(button(people, /^Bob/))
  await press(button(timeline, /^Ada changed/))
  await sees(timeline, /Before.*Welcome.*After.*Hello/)
  expect(await page.getByRole('button', { name: /Break|Remove|End|Message|Add/ }).count()).toBe(0)
  await switchToAct(page)
  await expectAccessible(page)

  await press(page.getByRole('button', { name: /^Break: stage, held by olga h:/ }))
  await sees(
    page.getByRole('dialog'),
    /Break the lock of stage\?.*olga h:\S{6} loses it.*While nobody holds the lock, anybody.*Bob is next/,
  )
  await confirm(page, 'Break the lock', { action: 'break_lock', room: 'call', key: 'stage' })
  await sees(locks.getByRole('list', { name: 'Holders' }), 'Bob')
  await sees(timeline, /eve broke the lock that olga h:\S{6} had on stage/)

  await press(button(page, 'Message: Bob'))
  await type(page.getByLabel('Topic'), 'notice')
  await type(page.getByRole('textbox', { name: 'Message' }).last(), 'please "mute"')
  await confirm(page, 'Send', { action: 'send_message', topic: 'notice' })
  await expect.poll(() => messages).toEqual(['please "mute"'])

  await press(button(page, 'Remove: Bob'))
  await confirm(page, 'Remove', { action: 'remove_peer', bar: true })
  await expect(stage.join('call', 'Bob')).rejects.toMatchObject({ details: { reason: 'barred' } })
  await sees(timeline, 'eve removed and banned Bob')
  await sees(part(page, 'Banned'), /bob.*until the session ends/)
  await press(button(page, 'Unban: bob'))
  await confirm(page, 'Unban', { action: 'admit_user', target: 'bob' })
  await stage.join('call', 'Bob')

  await press(button(page, 'End the room'))
  await confirm(page, 'End the room', { action: 'end_session', room: 'call' })
  await sees(page.getByRole('alert'), 'The session has ended')
  await sees(part(page, 'State'), 'Hello')
  await stage.join('call', 'Cy')
  await sees(timeline, /Cy joined.*nothing earlier/)
  expect(await page.getByRole('main').textContent()).not.toContain('Hello')
})

test("a change keeps digits and time to live, and loses nobody's write", async () => {
  const key = '/v1/rooms/edit/stores/default/keys/k'
  const stored = () => stage.api('GET', key)
  await stage.api('PUT', `${key}?open_ms=600000&ttl_ms=600000`, '{"id":12345678901234567891,"2":1.50,"n":1}')
  const page = await open('rooms/edit', { dark: true })
  const [dialog, state] = [page.getByRole('dialog'), part(page, 'State')]
  await sees(state, '12345678901234567891')
  await switchToAct(page)
  await press(button(state, /^k /))
  await press(button(page, 'Change: k'))
  const field = dialog.getByRole('textbox')
  await expect.poll(() => field.inputValue()).toBe('{\n  "id": 12345678901234567891,\n  "2": 1.50,\n  "n": 1\n}')
  await type(field, 'no JSON')
  await press(button(dialog, 'Write'))
  await sees(dialog.getByRole('alert'), 'This is not JSON')

  await stage.api('PATCH', key, { update: { n: 2 } })
  await type(field, '{"id": 12345678901234567892}')
  await press(button(dialog, 'Write'))
  await sees(dialog.getByRole('alert'), 'Nothing was written')
  expect((await stored()).value.n).toBe(2)
  await sees(dialog, 'olga has written version 2 meanwhile')
  await expectAccessible(page)
  await press(button(dialog, 'Keep my text'))
  await confirm(page, 'Write', { action: 'write_key', room: 'edit', key: 'k' })
  expect(await stored()).toMatchObject({ version: 3, by: { user: 'eve' }, expires_at: expect.any(String) })
  await sees(part(page, 'Timeline'), /eve changed k.*12345678901234567891→12345678901234567892/)
  expect(await button(page, 'Change: k').evaluate(opener => opener === document.activeElement)).toBe(true)
  await expectAccessible(page)

  await press(button(page, 'Delete: k'))
  await confirm(page, 'Delete the key', { action: 'delete_key', key: 'k' })
  await press(button(page, 'Add a key'))
  await type(dialog.getByLabel('Key', { exact: true }), 'k')
  await type(dialog.getByLabel('Value'), '"new"')
  await confirm(page, 'Add', { action: 'write_key', key: 'k' })
  expect(await stored()).toMatchObject({ version: 1, value: 'new' })
})

test('an act whose answer is lost says so, also after a second attempt and after its dialog is closed', async () => {
  const key = '/v1/rooms/lost/stores/default/keys/k'
  await stage.api('PUT', `${key}?open_ms=600000`, 1)
  const page = await open('rooms/lost')
  const dialog = page.getByRole('dialog')
  /** The next act reaches the node. Its answer is lost as soon as `until` is over. */
  const loseAnswer = (until = async () => {}) => {
    const lose = async (route: Route) => {
      await route.fetch()
      await until()
      await route.abort()
    }
    return page.route(`**${key}`, lose, { times: 1 })
  }
  await switchToAct(page)
  await press(button(page, /^k /))
  await press(button(page, 'Change: k'))
  await expect.poll(() => dialog.getByRole('textbox').inputValue()).toBe('1')
  await type(dialog.getByRole('textbox'), '2')
  await loseAnswer()
  await press(button(dialog, 'Write'))
  await sees(dialog.getByRole('alert'), 'The outcome is unknown')
  await press(button(dialog, 'Write'))
  await sees(dialog.getByRole('alert'), /Nothing was written.*Your earlier attempt may have worked/)
  await press(button(dialog, 'Close'))

  await sees(part(page, 'State'), 'version 2')
  await press(button(page, 'Delete: k'))
  await loseAnswer(() => page.getByRole('heading', { name: 'Rooms' }).waitFor())
  await press(button(dialog, 'Delete the key'))
  await press(button(dialog, 'Close'))
  await press(page.getByRole('link', { name: 'All rooms' }))
  await sees(page.getByRole('alert'), /Delete k\?.*The outcome is unknown/)
  await press(button(page, 'Dismiss'))
})

const ninetyDays = 90 * 86_400_000

test('backends that share a user are told apart, and a persistent room shows when it is deleted', async () => {
  await stage.api('PUT', '/v1/rooms/services', { lasting: true, silence_ms: ninetyDays })
  const page = await open('rooms/services')
  await sees(page.getByRole('main'), /deleted on \w{3} \d\d \d{4}, in (89|90) days, unless somebody writes or joins/)
  const acquire = () => stage.api('POST', '/v1/rooms/services/locks/default/api', { ttl_ms: 600_000, mode: 'shared' })
  for (const { holder } of [await acquire(), await acquire()])
    await sees(part(page, 'Locks'), `olga ${holder.slice(0, 8)}`)
})

/** Lets a lease expire that has a long delay, and opens the dialog that ends the delay. */
async function askToEndDelay(room: string): Promise<{ page: Page; lock: string }> {
  const lock = `/v1/rooms/${room}/locks/default/stage`
  await stage.api('PUT', `/v1/rooms/${room}`)
  await stage.api('POST', lock, { ttl_ms: 1000, delay_ms: 600_000 })
  const page = await open(`rooms/${room}`)
  await switchToAct(page)
  await press(button(page, 'Break: stage'))
  return { page, lock }
}

test('an operator who ends the delay of a lock does not take it from its next holder', async () => {
  const { page, lock } = await askToEndDelay('delay')
  await stage.api('DELETE', `${lock}?break`)
  await stage.api('POST', lock, { ttl_ms: 600_000 })
  await press(button(page, 'Break the lock'))
  await sees(page.getByRole('alert'), 'The delay is over')
  expect((await stage.api('GET', lock)).holders).toHaveLength(1)
})

test('the Break dialog says when the lock is free, or has got a new holder', async () => {
  const lock = '/v1/rooms/passed/locks/default/stage'
  await stage.api('PUT', '/v1/rooms/passed')
  await stage.api('POST', lock, { ttl_ms: 600_000 })
  const page = await open('rooms/passed')
  await switchToAct(page)
  await press(button(page, /^Break/))
  await stage.api('DELETE', `${lock}?break`)
  const dialog = page.getByRole('dialog')
  await sees(dialog, 'no longer holds the lock. Nobody holds it now.')
  expect(await dialog.textContent()).not.toContain('loses it')
  await stage.api('POST', lock, { ttl_ms: 600_000 })
  await sees(dialog, 'Whoever holds it now would keep it.')
  await stage.api('DELETE', '/v1/rooms/passed')
  await sees(dialog, /^Break the lock of stage\?The room has ended\.[^.]*\.CancelBreak the lock$/)
})

test('a room that a replica serves says so, and hides the races that other replicas have lost', async () => {
  const lock = '/v1/rooms/served/locks/default/owner'
  await stage.api('PUT', '/v1/rooms/served')
  await stage.api('POST', lock, { ttl_ms: 600_000, passive: true, data: { replica: 'pod-7' } })
  await stage.api('POST', lock, { ttl_ms: 600_000, passive: true }).catch(() => undefined)
  await stage.api('PUT', '/v1/rooms/served/stores/default/keys/owner', 1).catch(() => undefined)
  const page = await open('rooms/served')
  await sees(part(page, 'Locks'), /passive.*pod-7/)
  await sees(part(page, 'Timeline'), /Refused.*put/)
  expect(await part(page, 'Timeline').getByText('Refused', { exact: true }).count()).toBe(1)
  await switchToAct(page)
  await shot(page, 'served')
  await press(button(page, /^Break/))
  await sees(page.getByRole('dialog'), /pod-7 serves this room.*will then take the room again/)
  await shot(page, 'served-break')
  await page.keyboard.press('Escape')
  await press(button(page, /^End/))
  await sees(page.getByRole('dialog'), 'pod-7 is serving it')
  await shot(page, 'served-end')
  await confirm(page, 'End the room', { room: 'served' })
})

test('a delay that may end before the request arrives is not broken', async () => {
  const { page, lock } = await askToEndDelay('almost')
  for (const [left, why] of [
    [20, 'The delay ends by itself'],
    [undefined, 'the leader has not said when it ends'],
  ] as const) {
    const json = { ...(await stage.api('GET', lock)), delay_ends_in_ms: left }
    await page.route(`**${lock}`, route => route.fulfill({ json }), { times: 1 })
    await press(button(page, 'Break the lock'))
    await sees(page.getByRole('alert'), why)
  }
  expect((await stage.api('GET', lock)).delay_ends_in_ms).toBeGreaterThan(0)

  await confirm(page, 'Break the lock', { action: 'break_lock', key: 'stage' })
  await sees(part(page, 'Locks'), 'No lock is held')
})

test('on a phone, a value of 60 KB shows what has changed, and the timeline finds an early change', async () => {
  const key = (name: string) => `/v1/rooms/large/stores/default/keys/${name}?open_ms=600000`
  await stage.api('PUT', key('early'), 1)
  await stage.api('PUT', key('early'), 2)
  await Promise.all(Array.from({ length: 250 }, (_, i) => stage.api('PUT', key('busy'), i)))
  const shapes = Array.from({ length: 1000 }, (_, id) => ({ id, kind: 'rectangle', label: `the shape number ${id}` }))
  await stage.api('PUT', key('board'), { shapes })
  const page = await open('rooms/large', { phone: true })
  await press(button(page, /^board/))
  await press(button(page, /^shapes/))
  await sees(part(page, 'State'), 'Show more of 1,000')
  await expectAccessible(page)
  await press(button(page, /^board/))

  await stage.api('PUT', key('board'), { shapes: shapes.with(700, { ...shapes[700]!, kind: 'circle' }) })
  await press(button(page, /^early/))
  await press(button(page, 'Who has changed it?'))
  await sees(part(page, 'Timeline'), /changed early1→2.*created early.*nothing earlier/)
  await type(page.getByRole('searchbox'), 'board')
  await sees(part(page, 'Timeline'), 'shapes[700].kind"rectangle"→"circle"')
})

/** A browser without windows never hides a tab, so this tells the page that it has. */
const setHidden = (page: Page, hidden: boolean) =>
  page.evaluate(hidden => {
    Object.defineProperty(document, 'hidden', { value: hidden, configurable: true })
    Object.defineProperty(document, 'visibilityState', { value: hidden ? 'hidden' : 'visible', configurable: true })
    document.dispatchEvent(new Event('visibilitychange'))
  }, hidden)

test('a hidden tab asks nothing, and has missed nothing when it is seen again', async () => {
  const ada = await stage.join('hidden', 'Ada')
  await stage.api('POST', '/v1/rooms/hidden/locks/default/stage', { ttl_ms: 3_000_000 })
  const page = await stage.newTab()
  onTestFinished(() => page.context().close())
  await page.clock.install()
  await page.goto(stage.address('rooms/hidden'))
  await sees(page.getByRole('main'), /Ada joined.*on n\d.*olga/)
  // The page counts for itself, at the moment of each request.
  await page.evaluate(() => {
    const { fetch } = window
    const asked: string[] = []
    const counting = (url: string, options: RequestInit) => {
      asked.push(`${document.hidden ? 'hidden' : 'seen'} ${url}`)
      return fetch(url, options)
    }
    Object.assign(window, { asked, fetch: counting })
  })
  const asked = () => page.evaluate<string>('asked.join()')
  await expect.poll(() => page.clock.fastForward(6000).then(asked)).toMatch(/seen \S+\/locks/)

  const sockets = async () => {
    const { rooms } = await stage.api('GET', '/v1/cluster/top?sort=sockets')
    return rooms.find((room: { name: string }) => room.name === 'hidden')?.sockets
  }
  await expect.poll(sockets).toBe(2)
  await setHidden(page, true)
  await expect.poll(sockets).toBe(1)
  await ada.set('meanwhile', 1)
  for (let i = 0; i < 3; i++) await page.clock.fastForward(60_000)
  expect(await asked()).not.toMatch(/hidden http/)

  await setHidden(page, false)
  await sees(part(page, 'Timeline'), /Ada created meanwhile.*olga h:\S{6} got the lock.*Ada joined/)
})

test('a room lists its kept messages, and an operator finds one and deletes it', async () => {
  const ada = await stage.join('chat', 'Ada', 'host', { keep: { 'chat/*': 10 } })
  await ada.send('chat/red', 'Hello')
  let page = await open('rooms/chat')
  const messages = part(page, 'Kept messages')
  await sees(messages, /Ada.*chat\/red.*"Hello"/)
  await ada.send('chat/blue', { text: '<b>Buy now</b>' })
  await sees(messages, /chat\/blue.*<b>Buy now<\/b>.*chat\/red/)
  expect(await button(messages, /Delete/).count()).toBe(0)

  await switchToAct(page)
  await type(page.getByLabel('Find a message'), 'buy')
  await expect.poll(() => button(messages, /^Delete/).count()).toBe(1)
  await expectAccessible(page)
  await press(button(messages, /^Delete/))
  await sees(page.getByRole('dialog'), /Delete this message.*Buy now/)
  await confirm(page, 'Delete', { action: 'delete_message', topic: 'chat/blue' })
  await sees(messages, 'No message matches')
  await expect.poll(() => ada.keptTopics()).toEqual(['chat/red'])

  await page.goto('about:blank')
  page = await open('rooms/chat', { phone: true })
  await press(button(page, 'Messages'))
  await sees(part(page, 'Kept messages'), 'Hello')
  await expectAccessible(page)
  await stage.api('DELETE', '/v1/rooms/chat')
})

test('an empty room says when it will be deleted', async () => {
  const ada = await stage.join('emptied', 'Ada')
  const page = await open('rooms/emptied')
  await sees(page.locator('.facts'), /profile standard\s*session/)
  await ada.leave()
  await sees(page.locator('.facts'), /deleted in [45] min.* unless somebody joins/)
  await stage.api('DELETE', '/v1/rooms/emptied')
})

for (const [name, body, text] of [
  ['opened', {}, /deleted in .* unless it is used/],
  ['persistent', { lasting: true, silence_ms: ninetyDays }, /deleted on .*, in .*, unless somebody writes or joins/],
] as const) {
  test(`a room that a write keeps alive says so: ${name}`, async () => {
    await stage.api('PUT', `/v1/rooms/${name}`, body)
    await sees((await open(`rooms/${name}`)).locator('.facts'), text)
    await stage.api('DELETE', `/v1/rooms/${name}`)
  })
}

test('a key that somebody has deleted meanwhile is created only on request', async () => {
  const key = '/v1/rooms/gone/stores/default/keys/k'
  await stage.api('PUT', `${key}?open_ms=600000`, 1)
  const page = await open('rooms/gone')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(page, /^k /))
  await press(button(page, 'Change: k'))
  await expect.poll(() => dialog.getByRole('textbox').inputValue()).toBe('1')
  await type(dialog.getByRole('textbox'), '2')
  await stage.api('DELETE', key)
  await press(button(dialog, 'Write'))
  await sees(dialog.getByRole('alert'), 'Nothing was written, because the key was deleted')
  await expect(stage.api('GET', key)).rejects.toThrow('not_found')
  await press(button(dialog, 'Use my text for a new key'))
  await confirm(page, 'Create', { action: 'write_key', key: 'k' })
  expect(await stage.api('GET', key)).toMatchObject({ version: 1, value: 2 })
})

test('a key has its true size and its own changes, and the deepest value can be changed', async () => {
  const key = (name: string, store = 'default') => `/v1/rooms/exact/stores/${store}/keys/${name}?open_ms=600000`
  const nested = (n: number) => `${'['.repeat(128)}${n}${']'.repeat(128)}`
  await stage.api('PUT', key('n'), '12345678901234567890123456789')
  await stage.api('PUT', key('n', 'other'), 1)
  const bound_to = (await stage.join('exact', 'Ann')).self!.peer
  await stage.api('PUT', `${key('nested')}&ttl_ms=600000&bind=${bound_to}`, nested(1))
  const page = await open('rooms/exact')
  const [state, timeline] = [part(page, 'State'), part(page, 'Timeline')]
  await sees(timeline, /Ann joined.*nothing earlier/)
  await press(button(state, /^n /).first())
  await sees(state, '29 B')
  await press(button(state, 'Who has changed it?'))
  await expect.poll(() => timeline.locator('.said').allTextContents()).toEqual(['olga created n'])

  await switchToAct(page)
  await press(button(state, /^nested /))
  await press(button(page, 'Change: nested'))
  const field = page.getByRole('dialog').getByRole('textbox')
  await expect.poll(() => field.inputValue()).toContain('1')
  await type(field, nested(2))
  await confirm(page, 'Write', { action: 'write_key', key: 'nested' })
  const stored = await stage.api('GET', '/v1/rooms/exact/stores/default/keys/nested')
  expect(stored).toMatchObject({ value: JSON.parse(nested(2)), bound_to, expires_at: expect.any(String) })
})
