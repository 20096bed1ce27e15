// Takes the screenshot of the README from a running `conclave dev`: node shot.mjs [address] [folder]
import { chromium } from 'playwright-core'

const [url = 'http://127.0.0.1:7403/demo/', folder = '.'] = process.argv.slice(2)
const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
  args: ['--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost'],
})

async function visit(name, options, act) {
  const context = await browser.newContext(options)
  const page = await context.newPage()
  page.on('console', m => m.type() === 'error' && console.error(m.text()))
  page.on('pageerror', e => console.error(String(e)))
  await page.goto(url)
  await page.getByLabel('Bob', { exact: true }).getByText('Raised hands').waitFor()
  await act?.(page)
  await page.waitForTimeout(400)
  // The README has lines of code of its own, so its picture ends before those of the page.
  const height = await page.locator('#use').evaluate(section => section.offsetTop)
  const clip = name === 'demo' ? { x: 0, y: 0, width: options.viewport.width, height } : undefined
  await page.screenshot({ path: `${folder}/${name}.png`, fullPage: true, clip })
  await context.close()
}

const desktop = { viewport: { width: 1240, height: 1100 } }
await visit('demo', { ...desktop, deviceScaleFactor: 1.5 }, async page => {
  const ada = page.getByLabel('Ada', { exact: true })
  const bob = page.getByLabel('Bob', { exact: true })
  if (await ada.getByLabel('Message to pin').count()) {
    await ada.getByLabel('Message to pin').fill('Questions at the end, please')
    await ada.getByLabel('Message to pin').press('Enter')
  }
  await bob.getByRole('button', { name: 'Raise your hand' }).click()
  await ada.getByRole('button', { name: 'Raise your hand' }).click()
  await ada.getByRole('button', { name: /^Pizza/ }).click()
  await bob.getByRole('button', { name: /^Soup/ }).click()
  const tile = ada.getByRole('button', { name: /Bob/ }).first()
  if ((await tile.getAttribute('aria-pressed')) !== 'true') await tile.click()
  await page.getByRole('button', { name: 'Vote with 20 clients' }).click()
  await page.locator('.race .result.conclave:not(.none)').waitFor()
  await page.getByRole('button', { name: /^Kill n/ }).click()
  await page.locator('.kill .result:not(.none)').waitFor()
  await page.waitForFunction(() => !document.querySelector('.nodes .down'), undefined, { timeout: 30_000 })
  await bob.locator('textarea').fill('Agenda: demo, then the budget')
  await bob.locator('.stage').hover({ position: { x: 190, y: 78 } })
})
await visit('dark', { ...desktop, colorScheme: 'dark' })
await visit('phone', { viewport: { width: 390, height: 844 }, deviceScaleFactor: 2 })
await browser.close()
