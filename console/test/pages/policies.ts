import { expect, onTestFinished } from 'vitest'
import { narrow } from '../stage.js'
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

const text = `# a comment
roles:
  host: {all: true}
  guest:
    join: true
    raed: true
    change: {key: pinned, while: {speaker: $user}}
`

test('a policy shows its mistake in place, is set, says which line lets Bob change a key, and is deleted', async () => {
  const page = await open('policies')
  const [editor, question] = [page.getByLabel('The policy in YAML'), part(page, 'May somebody do this?')]
  await sees(part(page, 'Policy'), 'set at revision')
  expect(await editor.isEditable()).toBe(false)
  await switchToAct(page)
  await press(button(page, 'New policy'))
  await type(page.getByRole('dialog').getByLabel('Rooms'), ' class-* ') // as it was pasted
  await page.keyboard.press('Enter')
  await sees(part(page, 'Policy'), 'Your draft is not set yet')
  await type(editor, text)
  await sees(page.getByRole('status'), 'Line 6: roles.guest.raed: no such action')
  const pieces = await page
    .locator('.editor .bad span')
    .evaluateAll(all => all.map(s => `${s.dataset.kind ?? ''}:${s.dataset.text}`))
  const [line, lines] = [await page.locator('.editor .bad').boundingBox(), await page.locator('.editor .bad').count()]
  expect([line!.height, lines]).toEqual([22, 1]) // the copy must break its lines as the field does
  expect(pieces).toEqual([':    ', 'name:raed', ':: ', 'literal:true'])
  expect(await button(page, 'Set the policy').isDisabled()).toBe(true)
  await expectAccessible(page)

  await type(editor, text.replace('raed', 'read'))
  await sees(page.getByRole('row'), /^changepinnedwhile \{"speaker": "\$user"\}yes$/)
  await stage.api('PUT', '/v1/policy?rooms=class-*', { roles: { host: { all: true } } })
  await press(button(page, 'Set the policy'))
  await press(button(page.getByRole('dialog'), 'Set the policy'))
  await sees(page.getByRole('alert'), 'somebody else has changed this policy')
  await press(button(page, 'Cancel'))
  await press(button(page, 'Keep my text'))
  await press(button(page, 'Set the policy'))
  await confirm(page, 'Set the policy', { action: 'set_policy', rooms: 'class-*' })

  const [ada, bob] = [await stage.join('class-a', 'Ada', 'host'), await stage.join('class-a', 'Bob')]
  await type(question.getByLabel('Room'), 'class-a')
  await question.getByRole('option', { name: 'Bob' }).waitFor({ state: 'attached' })
  await press(question.getByLabel('Who'), 'B')
  await type(question.getByLabel('Key', { exact: true }), 'pinned')
  await page.keyboard.press('Enter')
  await sees(question, /No\..*its condition does not hold: speaker is not "bob"/)
  await ada.set('speaker', 'bob')
  await page.keyboard.press('Enter')
  await sees(question, 'Yes. Line 3 of the policy of class-* says so: roles.guest.change.')
  const deciding = await page
    .locator('.editor .good span')
    .evaluateAll(all => all.map(span => span.getAttribute('data-text')).join(''))
  expect(deciding).toBe('    change:')
  await page.setViewportSize(narrow)
  await page.emulateMedia({ colorScheme: 'dark' })
  await expectAccessible(page)

  await press(button(page, 'Revoke tokens'))
  await type(page.getByRole('dialog').getByLabel('User', { exact: true }), 'bob')
  await confirm(page, 'Revoke', { action: 'revoke_tokens', of_user: 'bob' })
  await expect.poll(() => bob.status).toBe('closed')
  await stage.api('POST', '/v1/policy/unrevoke', { user: 'bob' })
  await type(editor, 'roles: {}')
  await sees(page.getByRole('status'), 'no role has a right')
  await press(button(page, 'Set the policy'))
  await sees(page.getByRole('dialog'), 'Everybody has to leave')
  await confirm(page, 'Close the rooms', { action: 'set_policy', rooms: 'class-*' })
  await expect.poll(() => ada.status).toBe('closed')
  await press(button(page, 'Delete the policy'))
  await confirm(page, 'Delete the policy', { action: 'delete_policy', rooms: 'class-*' })
  await page.getByRole('option', { name: 'class-*' }).waitFor({ state: 'detached' })
})

test('an answer is asked again when the policy changes', async () => {
  await stage.api('PUT', '/v1/policy?rooms=asked', { roles: { guest: { join: true } } })
  const page = await open('policies?room=asked&action=join')
  const question = part(page, 'May somebody do this?')
  await press(button(question, 'Test'))
  await sees(question, 'Yes.')
  await switchToAct(page)
  await type(page.getByLabel('The policy in YAML'), 'roles: {host: {all: true}}')
  await press(button(page, 'Set the policy'))
  await confirm(page, 'Set the policy', { action: 'set_policy', rooms: 'asked' })
  await sees(question, 'No.')
  await stage.api('DELETE', '/v1/policy?rooms=asked')
})

test('without a policy for all rooms, the page shows no rights, and a user can go back to signing in', async () => {
  const { policy } = await stage.api('GET', '/v1/policy/default')
  onTestFinished(() => stage.api('PUT', '/v1/policy?rooms=*', policy))
  const page = await open('policies?room=uncovered&action=join')
  const [rights, question] = [part(page, 'Who may do what'), part(page, 'May somebody do this?')]
  await sees(rights, 'yes')
  await switchToAct(page)
  await press(button(page, 'Delete the policy'))
  await sees(page.getByRole('dialog'), /Everybody has to leave.*No other policy covers its rooms/)
  await confirm(page, 'Delete the policy', { action: 'delete_policy' })
  await sees(page.getByRole('main'), 'No policy is set for all rooms, so users are refused')
  await sees(rights, 'No user may do anything')
  expect(await rights.textContent()).not.toContain('yes')
  await press(button(question, 'Test'))
  await sees(question, 'No. Users are refused while no policy covers this room')
  expect(await question.textContent()).not.toContain('decides')
  await expectAccessible(page)
  await shot(page, 'no-policy')

  const editor = page.getByLabel('The policy in YAML')
  await type(editor, text)
  await sees(rights, 'Your draft has a mistake')
  expect(await rights.getByRole('table').count()).toBe(0)
  await shot(page, 'draft-typo')
  await type(editor, 'roles: {viewer: {join: true}}')
  await sees(rights, /once your draft is set.*viewer/)
  await type(editor, text)
  await sees(rights, /before the mistake.*viewer/)

  const signIn = async (token: string) => {
    await type(page.getByLabel("operator's token"), token)
    await page.keyboard.press('Enter')
  }
  await press(button(page, 'Sign out'))
  await signIn(stage.token('bob', 'guest'))
  await sees(page.getByRole('alert'), 'The console is for operators. This token has the role guest.')
  await page.route('**/v1/caller', route => route.fulfill({ status: 502 }))
  await page.reload()
  await sees(page.getByRole('alert'), 'Signing in has failed')
  await shot(page, 'sign-in')
  await page.unroute('**/v1/caller')
  await signIn(stage.token('eve', 'operator'))
  await sees(page.getByRole('banner'), 'eve')
})

test('a policy for a name of only spaces is refused', async () => {
  const page = await open('policies')
  await switchToAct(page)
  await press(button(page, 'New policy'))
  await type(page.getByRole('dialog').getByLabel('Rooms'), '  ')
  await page.keyboard.press('Enter')
  await sees(page.getByRole('dialog').getByRole('alert'), 'A name must have more than spaces')
  expect(await page.getByLabel('Rooms of the policy').locator('option').allTextContents()).not.toContain('')
})

test('each change of a policy says whom it locks out', async () => {
  const roles = { host: { all: true }, guest: { join: true }, viewer: { observe: true, read: true } }
  await stage.api('PUT', '/v1/policy?rooms=lock-*', { roles: { host: { all: true } } })
  await stage.api('PUT', '/v1/policy?rooms=lock-a*', { roles })
  onTestFinished(() => stage.api('DELETE', '/v1/policy?rooms=lock-*'))
  const guest = await stage.join('lock-a', 'Gus')
  const page = await open('policies?rooms=lock-a*')
  const [dialog, editor] = [page.getByRole('dialog'), page.getByLabel('The policy in YAML')]
  await switchToAct(page)
  await expect.poll(() => editor.isEditable()).toBe(true)
  const warningsFor = async (roles: object, action = 'Set the policy') => {
    await type(editor, JSON.stringify({ roles }))
    await press(button(page, 'Set the policy'))
    await button(dialog, action).and(page.locator(':enabled')).waitFor()
    const warnings = await dialog.getByRole('status').allTextContents()
    await shot(page, `lockout-${warnings.length}`)
    await press(button(dialog, 'Cancel'))
    return warnings
  }
  expect(await warningsFor({ ...roles, more: { join: true } })).toEqual([])
  expect(await warningsFor({ ...roles, guest: { read: true }, viewer: { read: true } })).toEqual([
    'Users with the role guest may no longer join, and are disconnected.',
    'Users with the role viewer may no longer observe, so their observers are disconnected.',
  ])
  const member = { store: 'members', key: '$user' }
  expect(await warningsFor({ ...roles, guest: { member, join: 'existing' } })).toEqual([
    'Users with the role guest are locked out of each room that does not have their key members › $user, and are disconnected.',
  ])
  await sees(page.getByRole('row', { name: /^member/ }), /members › \$user.*must exist for any right/)
  await sees(page.getByRole('row', { name: /^join/ }), /only an existing session/)
  await shot(page, 'policy-member')
  expect(await warningsFor({ host: { read: true } }, 'Close the rooms')).toEqual([
    expect.stringContaining('Everybody has to leave'),
  ])

  await press(button(page, 'Discard the draft'))
  await press(button(page, 'Delete the policy'))
  await sees(dialog, /roles guest, viewer lose all their rights.*get the policy of lock-\*/)
  await expectAccessible(page)
  await shot(page, 'lockout-delete')
  await confirm(page, 'Delete the policy', { action: 'delete_policy', rooms: 'lock-a*' })
  await expect.poll(() => guest.status).toBe('closed')
})
