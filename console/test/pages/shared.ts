import { join } from 'node:path'
import type { Locator, Page } from 'playwright-core'
import { afterAll, afterEach, test as always, beforeAll, expect } from 'vitest'
import { hasBrowser } from '../../../sdk/test/browser.js'
import { narrow, Stage, type Visit, wide } from '../stage.js'

export let stage: Stage
export const test = always.skipIf(!hasBrowser)

/** The tests share one tab, because a new one takes as long as a test. */
let tab: Page

if (hasBrowser) {
  beforeAll(async () => {
    stage = await Stage.start()
    tab = await stage.newTab()
  })
  afterEach(async () => {
    stage.leavesUnsaved = true
    if (tab.url() !== 'about:blank') await tab.evaluate(() => sessionStorage.clear())
    const faults = stage.faults.splice(0)
    await tab.unrouteAll({ behavior: 'ignoreErrors' })
    await tab.goto('about:blank')
    await stage.letAllLeave()
    stage.faults.length = 0
    expect(faults).toEqual([])
  })
  afterAll(() => stage?.stop())
}

/** Opens a page of the console. */
export async function open(route: string, visit: Visit & { dark?: boolean; phone?: boolean } = {}): Promise<Page> {
  await tab.setViewportSize(visit.phone ? narrow : wide)
  await tab.emulateMedia({ colorScheme: visit.dark ? 'dark' : 'light' })
  await tab.goto(stage.address(route, visit))
  return tab
}

export const button = (within: Page | Locator, name: string | RegExp): Locator =>
  within.getByRole('button', { name, exact: true })

export const part = (page: Page, name: string): Locator => page.getByRole('region', { name, exact: true })

/** Waits until a text is shown. */
export const sees = (within: Locator, text: string | RegExp): Promise<void> =>
  within.filter({ hasText: text }).first().waitFor()

/** Goes to a control with the Tab key, and presses a key. The tests use no mouse, so a keyboard is enough. */
export async function press(control: Locator, key = 'Enter'): Promise<void> {
  const { keyboard } = control.page()
  const find = () => control.and(control.page().locator(':not(:disabled)')).elementHandle()
  let target = await find()
  for (let presses = 0; presses < 150; presses++) {
    const step = await target!.evaluate(element => {
      if (!element.isConnected) return 'find'
      if (element === document.activeElement) return 'press'
      const isBefore = document.activeElement!.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_PRECEDING
      return isBefore ? 'Shift+Tab' : 'Tab'
    })
    if (step === 'press') return keyboard.press(key)
    if (step === 'find') target = await find()
    else await keyboard.press(step)
  }
  throw new Error(`the Tab key does not reach ${control}`)
}

/** Replaces the text of a field. */
export async function type(field: Locator, text: string): Promise<void> {
  await press(field, 'ControlOrMeta+A')
  await field.page().keyboard.insertText(text)
}

export const switchToAct = (page: Page): Promise<void> =>
  press(page.getByRole('switch', { name: 'Allow changes' }), 'Space')

/** Confirms the open dialog, and waits until the act is done and in the audit log under the user of the token. */
export async function confirm(page: Page, name: string, line: Record<string, unknown>): Promise<void> {
  const dialog = page.getByRole('dialog')
  const earlier = new Set(stage.audit().map(line => JSON.stringify(line)))
  await press(button(dialog, name))
  await dialog.waitFor({ state: 'detached' })
  const added = stage.audit().filter(line => !earlier.has(JSON.stringify(line)))
  expect(added).toContainEqual(expect.objectContaining({ user: 'eve', note: 'console', ...line }))
}

/** With SHOTS=DIRECTORY, this saves screenshots there, as on a desktop and on a phone. */
export async function shot(page: Page, name: string): Promise<void> {
  if (!process.env.SHOTS) return
  const size = page.viewportSize()!
  for (const [device, other] of Object.entries({ wide, narrow })) {
    await page.setViewportSize(other)
    await page.screenshot({ path: join(process.env.SHOTS, `${name}-${device}.png`) })
  }
  await page.setViewportSize(size)
}

export { expectAccessible } from '../accessible.js'
