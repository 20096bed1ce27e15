// The console gives the true reason, and shows the present state.
import { expect, onTestFinished } from 'vitest'
import { button, expectAccessible, open, part, press, sees, shot, stage, switchToAct, test, type } from './shared.js'

test('a message to a revoked guest is refused with that reason', async () => {
  onTestFinished(() => stage.api('POST', '/v1/policy/unrevoke', { user: 'mal' }))
  await stage.join('muted', 'Mal')
  const page = await open('rooms/muted')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(part(page, 'People'), /^Mal/))
  await press(button(page, 'Message: Mal'))
  await type(dialog.getByLabel('Topic'), 'notice')
  await type(dialog.getByRole('textbox', { name: 'Message', exact: true }), 'Hello')
  await stage.api('POST', '/v1/policy/revoke', { user: 'mal' })
  await press(button(dialog, 'Send'))
  await sees(dialog.getByRole('alert'), /Mal would not receive it: .*revoked/)
  await shot(page, 'message-revoked')
})

test('a policy says first which of its limits its rooms have reached', async () => {
  const roles = { guest: { join: true } }
  for (const rooms of ['full-*', 'full-own']) {
    await stage.api('PUT', `/v1/policy?rooms=${rooms}`, { roles })
    onTestFinished(() => stage.api('DELETE', `/v1/policy?rooms=${rooms}`))
  }
  for (const room of ['full-1', 'full-2', 'full-own']) await stage.join(room, 'Ada')
  const page = await open('policies?rooms=full-*')
  const [dialog, editor] = [page.getByRole('dialog'), page.getByLabel('The policy in YAML')]
  await switchToAct(page)
  await expect.poll(() => editor.isEditable()).toBe(true)
  await type(editor, 'roles: {guest: {join: true}}\nreserve: 50%\nlimits: {peers: 4, rooms: 6}')
  await press(button(page, 'Set the policy'))
  await sees(dialog, 'No further user can join. The limit of peers leaves them 2, and the present use is 2.')
  expect(await dialog.textContent()).not.toContain('no new room')
  await expectAccessible(page)
  await shot(page, 'limits-reached')
})

test('the refusal of a token goes with that token', async () => {
  onTestFinished(() => stage.api('POST', '/v1/policy/unrevoke', { user: 'ron' }))
  const page = await open('policies', { token: stage.token('ron', 'operator') })
  const editor = page.getByLabel('The policy in YAML')
  await switchToAct(page)
  await expect.poll(() => editor.isEditable()).toBe(true)
  await type(editor, 'roles: {} # mine')
  await press(button(page, 'Revoke tokens'))
  await type(page.getByRole('dialog').getByLabel('User', { exact: true }), 'ron')
  const refused = page.waitForResponse(answer => answer.url().endsWith('/check') && answer.status() === 401)
  await press(button(page.getByRole('dialog'), 'Revoke'))
  await refused
  await type(page.getByLabel(/Or paste/), stage.token('eve', 'operator'))
  await page.keyboard.press('Enter')
  await sees(part(page, 'Revoked tokens'), 'ron')
  expect(await editor.inputValue()).toBe('roles: {} # mine')
  expect(await page.getByRole('alert').allTextContents()).toEqual([])
})

test('the Delete dialog follows its key and its room', async () => {
  const key = '/v1/rooms/doomed/stores/default/keys/k'
  await stage.api('PUT', `${key}?open_ms=600000`, 1)
  const page = await open('rooms/doomed')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(part(page, 'State'), /^k/))
  await press(button(page, 'Delete: k'))
  await sees(dialog, 'Everybody in the room sees it go.')
  await stage.api('PUT', key, 2)
  await sees(dialog, 'This key was changed meanwhile')
  await stage.api('DELETE', key)
  await sees(dialog, 'This key is gone already.')
  await stage.api('DELETE', '/v1/rooms/doomed')
  await sees(dialog, /^Delete k\?The room has ended\.[^.]*\.CancelDelete the key$/)
})

test('the Remove dialog says when its peer has left', async () => {
  const ada = await stage.join('leaving', 'Ada')
  const page = await open('rooms/leaving')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(part(page, 'People'), /^Ada/))
  await press(button(page, 'Remove: Ada'))
  await sees(dialog, 'Its locks are released')
  await ada.leave()
  await expect.poll(() => dialog.textContent(), { timeout: 10_000 }).toMatch(/Peer \w+ has left the room\./)
  expect(await dialog.textContent()).not.toContain('Its locks are released')
  await shot(page, 'peer-left')
})

test('the Hand over dialog follows the leader', async () => {
  const { leader, members } = await stage.status()
  const next = members.find(({ id }) => id !== leader)!.id
  const page = await open('cluster')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(page, `Hand over: ${next}`))
  await sees(dialog, 'Writes wait for a moment')
  await stage.api('POST', '/v1/cluster/transfer', { to: next })
  await expect.poll(() => dialog.textContent(), { timeout: 20_000 }).toContain(`${next} is the leader already.`)
  expect(await dialog.textContent()).not.toContain(`from ${leader}`)
  expect(await button(dialog, `Transfer to ${next}`).isDisabled()).toBe(true)
  await shot(page, 'leads-already')
})

test('a long label stays above the line to its node', async () => {
  const page = await open('cluster')
  const overlap = await page
    .locator('.picture .line')
    .first()
    .evaluate(line => {
      line.textContent = 'silent for at least 59 min, in a wide font'
      const text = new Range()
      text.selectNodeContents(line)
      const { top, height } = line.getBoundingClientRect()
      return text.getBoundingClientRect().bottom - (top + height / 2)
    })
  expect(overlap).toBeLessThan(0)
})

test('numbers are shown as they are stored, and a duplicate field at its place in the typed text', async () => {
  const keys = '/v1/rooms/spelt/stores/default/keys'
  const large = (n: number) => `{"price":2.500,"n":${n},"text":"${'x'.repeat(2000)}"}` // a change could come as a delta
  await stage.api('PUT', `${keys}/zero?open_ms=600000`, '-0')
  await stage.api('PUT', `${keys}/large`, large(1))
  onTestFinished(() => stage.api('DELETE', '/v1/rooms/spelt'))
  const page = await open('rooms/spelt')
  const [dialog, state] = [page.getByRole('dialog'), part(page, 'State')]
  await sees(button(state, /^zero/), /-0$/)
  await stage.api('PUT', `${keys}/large`, large(2))
  await sees(state, '{"price": 2.500, "n": 2,')
  await switchToAct(page)
  await press(button(state, /^zero/))
  await press(button(page, 'Change: zero'))
  await expect.poll(() => dialog.getByLabel('Value').inputValue()).toBe('-0')
  await type(dialog.getByLabel('Value'), '{"a":1,\n "a":2}')
  await press(button(dialog, 'Write'))
  await sees(dialog.getByRole('alert'), 'The field "a" stands twice in one object. See line 2, column 2.')
  await shot(page, 'duplicate-field')
})

test('a room says when only a lock keeps it open', async () => {
  const locks = '/v1/rooms/held/locks/default'
  await stage.api('PUT', '/v1/rooms/held')
  onTestFinished(() => stage.api('DELETE', '/v1/rooms/held'))
  await stage.api('POST', `${locks}/job`, { ttl_ms: 600_000 })
  await stage.api('POST', `${locks}/owner`, { ttl_ms: 600_000, passive: true })
  const page = await open('rooms/held')
  const head = page.locator('.head')
  await sees(head, "kept open by a backend's lock")
  await shot(page, 'kept-by-lock')
  await stage.api('DELETE', `${locks}/job?break`)
  await sees(head, 'unless it is used')
  expect(await head.textContent()).not.toContain('kept open')
})

test('on a phone, the buttons of a long dialog are in view', async () => {
  const page = await open('policies', { phone: true })
  await page.setViewportSize({ width: 375, height: 600 })
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(page, 'Revoke tokens'))
  await type(dialog.getByLabel('User', { exact: true }), 'nobody')
  await sees(dialog, 'No participant with the id')
  await dialog.evaluate(box => box.scrollTo(0, 0))
  expect(await dialog.evaluate(box => box.scrollHeight > box.clientHeight)).toBe(true)
  const { y, height } = (await button(dialog, 'Revoke').boundingBox())!
  expect(y + height).toBeLessThan(600)
  await shot(page, 'revoke-phone')
})
