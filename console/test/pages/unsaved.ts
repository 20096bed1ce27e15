import { expect } from 'vitest'
import { button, confirm, expectAccessible, open, part, press, sees, stage, switchToAct, test, type } from './shared.js'

test('a reload with a draft of a policy asks first', async () => {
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
  await type(dialog.getByLabel('New token'), stage.address(''))
  await expectAccessible(page)
  await confirm(page, 'Add', { action: 'write_key', key: 'k' })
  expect((await stage.api('GET', '/v1/rooms/typed/stores/default/keys/k')).value).toBe('a long text')
  await sees(page.getByRole('banner'), 'eve')
  await stage.api('POST', '/v1/policy/unrevoke', { user: 'tim' })
})
