import { expect, onTestFinished } from 'vitest'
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

test('a reload or signing out with a draft of a policy asks first', async () => {
  const page = await open('policies')
  const editor = page.getByLabel('The policy in YAML')
  await switchToAct(page)
  await expect.poll(() => editor.isEditable()).toBe(true)
  await type(editor, 'roles: {} # mine')
  await sees(part(page, 'Policy'), 'Your draft is not set yet')
  stage.leavesUnsaved = false
  const asked = page.waitForEvent('dialog').then(dialog => dialog.dismiss().then(() => dialog.type()))
  await page.evaluate(() => void setTimeout(() => location.reload()))
  expect(await asked).toBe('beforeunload')
  expect(await editor.inputValue()).toBe('roles: {} # mine')

  const question = page.waitForEvent('dialog').then(dialog => dialog.dismiss().then(() => dialog.message()))
  await press(button(page, 'Sign out'))
  expect(await question).toBe('Sign out, and discard 1 policy draft?')
  expect(await editor.inputValue()).toBe('roles: {} # mine')
  stage.leavesUnsaved = true
  await press(button(page, 'Sign out'))
  await sees(page.getByRole('main'), 'This cluster checks tokens')
})

test('what is typed into a dialog outlasts Esc, the Back button and the end of the token', async () => {
  await stage.api('PUT', '/v1/rooms/typed')
  const page = await open('rooms?search=typed', { token: stage.token('tim', 'operator') })
  const dialog = page.getByRole('dialog')
  await press(page.getByRole('link', { name: 'typed' }))
  await switchToAct(page)
  await press(button(page, 'Add a key'))
  await type(dialog.getByLabel('Value'), '"unwanted"')
  await page.keyboard.press('Escape')
  await sees(dialog.getByRole('alert'), 'What you have typed is not saved')
  await page.keyboard.press('Escape')
  await dialog.waitFor({ state: 'detached' })

  await press(button(page, 'Add a key'))
  await type(dialog.getByLabel('Key', { exact: true }), ' k ')
  await type(dialog.getByLabel('Value'), '"a long text"')
  await page.goBack()
  await sees(page.locator('h1'), 'Rooms')
  await stage.api('POST', '/v1/policy/revoke', { user: 'tim' }) // it is refused like an expired one, and at once
  await press(button(dialog, 'Add'))
  for (const [token, why] of [
    [stage.token('bob', 'guest'), 'This token has the role guest'],
    [stage.token('app', 'server'), 'This token has the role server'],
    [stage.token('eve', 'operator', { room: 'other-*' }), 'This token is for other rooms'],
    [stage.token('eve', 'operator', { iat: 1, exp: 2 }), 'expired'],
  ] as const) {
    await type(dialog.getByLabel('New token'), token)
    await page.keyboard.press('Enter')
    await sees(dialog.getByRole('alert'), why)
  }
  await shot(page, 'new-token')
  await type(dialog.getByLabel('New token'), stage.address(''))
  await expectAccessible(page)
  await confirm(page, 'Add', { action: 'write_key', key: 'k' })
  expect((await stage.api('GET', '/v1/rooms/typed/stores/default/keys/k')).value).toBe('a long text')
  await sees(page.getByRole('banner'), 'eve')
  await stage.api('POST', '/v1/policy/unrevoke', { user: 'tim' })
})

test('a conflict can be resolved after the Back button, and its refusal then goes', async () => {
  const key = '/v1/rooms/contested/stores/default/keys/k'
  await stage.api('PUT', `${key}?open_ms=600000`, 1)
  const page = await open('rooms?search=contested')
  const dialog = page.getByRole('dialog')
  const field = dialog.getByRole('textbox')
  await press(page.getByRole('link', { name: 'contested' }))
  await switchToAct(page)
  await press(button(page, /^k /))
  await press(button(page, 'Change: k'))
  await expect.poll(() => field.inputValue()).toBe('1')
  await type(field, '"mine"')
  await page.goBack()
  await sees(page.locator('h1'), 'Rooms')
  for (const [value, choice] of [
    [2, 'Begin again with this'],
    [3, 'Keep my text'],
  ] as const) {
    await type(field, '"mine"')
    await stage.api('PUT', key, value)
    await press(button(dialog, 'Write'))
    await sees(dialog.getByRole('alert'), 'Nothing was written')
    await sees(dialog, `has written version ${value} meanwhile`)
    await shot(page, 'conflict')
    await press(button(dialog, choice))
    await dialog.getByRole('alert').waitFor({ state: 'detached' })
  }
  await confirm(page, 'Write', { action: 'write_key', key: 'k' })
  expect((await stage.api('GET', key)).value).toBe('mine')
})

test("a new token's URL keeps the open dialog, and a weaker one is refused", async () => {
  await stage.api('PUT', '/v1/rooms/renewed')
  const page = await open('rooms/renewed', { token: stage.token('tom', 'operator') })
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(page, 'Add a key'))
  await type(dialog.getByLabel('Key', { exact: true }), 'k')
  await type(dialog.getByLabel('Value'), '"kept"')
  for (const [token, why] of [
    [stage.token('eve', 'operator', { iat: 1, exp: 2 }), /not accepted.*expired/],
    [stage.token('eve', 'operator', { room: 'other-*' }), /not accepted.*for other rooms/],
  ] as const) {
    await page.goto(stage.address('', { token }))
    await sees(dialog.getByRole('alert'), why)
    expect(await dialog.getByLabel('New token').count()).toBe(0) // the present token still works
  }
  await expectAccessible(page)
  await shot(page, 'url-refused')
  await page.goto(stage.address(''))
  await sees(page.locator('.user'), 'eve')
  expect(page.url()).toMatch(/#\/rooms\/renewed$/)
  await confirm(page, 'Add', { action: 'write_key', key: 'k' })
  expect((await stage.api('GET', '/v1/rooms/renewed/stores/default/keys/k')).value).toBe('kept')
})

test('a draft outlasts a new token, also on the page for signing in, but not signing out', async () => {
  onTestFinished(() => stage.api('POST', '/v1/policy/unrevoke', { user: 'una' }))
  const page = await open('policies')
  const editor = page.getByLabel('The policy in YAML')
  await switchToAct(page)
  await expect.poll(() => editor.isEditable()).toBe(true)
  await type(editor, 'roles: {} # mine')
  await page.goto(stage.address('', { token: stage.token('app', 'server') }))
  await sees(page.getByRole('alert'), /not accepted.*role server/)
  await shot(page, 'url-refused-draft')
  await page.goto(stage.address('', { token: stage.token('una', 'operator') }))
  await sees(page.getByRole('banner'), 'una')
  expect([await editor.inputValue(), await editor.isEditable()]).toEqual(['roles: {} # mine', true])

  await stage.api('POST', '/v1/policy/revoke', { user: 'una' })
  await press(page.getByRole('link', { name: 'Webhooks' })) // its first read is refused
  const paste = async (token: string) => {
    await type(page.getByLabel("operator's token"), token)
    await page.keyboard.press('Enter')
  }
  await paste(stage.token('eve', 'operator', { room: 'other-*' }))
  await sees(page.getByRole('alert'), 'This token is for other rooms')
  await expectAccessible(page)
  await shot(page, 'sign-in-draft')
  await paste(stage.token('eve', 'operator'))
  await sees(page.getByRole('banner'), 'eve')
  await press(page.getByRole('link', { name: 'Policies' }))
  expect(await editor.inputValue()).toBe('roles: {} # mine')

  await press(button(page, 'Sign out'))
  await paste(stage.token('eve', 'operator'))
  await expect.poll(() => editor.inputValue()).toContain('host')
})
