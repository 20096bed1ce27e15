import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { hasBrowser, startBrowser } from '../../test/browser.js'
import { startDev } from './dev.js'

test.skipIf(!hasBrowser)(
  "the README's page counts all clicks, survives a reload while n1 is down, and shows errors and outages",
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'readme-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const readme = readFileSync(join(import.meta.dirname, '../../../README.md'), 'utf8')
    writeFileSync(join(folder, 'index.html'), /```html\n(.*?)```/s.exec(readme)![1]!)
    const [dev, browser] = await Promise.all([startDev('--static', folder, '--restart', '0'), startBrowser()])
    onTestFinished(() => browser.close().then(dev.stop))

    const [ada, bob] = [await browser.newPage(), await browser.newPage()]
    for (const page of [ada, bob]) await page.goto(dev.url)
    for (const page of [ada, bob]) await page.getByText('Pizza: 0').waitFor()
    await Promise.all([ada, bob].map(page => page.getByRole('button').click({ clickCount: 3 })))
    for (const page of [ada, bob]) await page.getByText('Pizza: 6').waitFor()

    expect((await fetch(`${dev.url}demo/kill`, { method: 'POST', body: 'n1' })).status).toBe(200)
    await bob.reload()
    await bob.getByText('Pizza: 6').click()
    await ada.getByText('Pizza: 7').waitFor()

    await fetch(`${dev.url}v1/rooms/lunch/stores/default/keys/pizza`, { method: 'PUT', body: '"many"' })
    const alerted = bob.waitForEvent('dialog').then(dialog => dialog.dismiss().then(() => dialog.message()))
    await bob.getByText('Pizza: many').click()
    expect(await alerted).toMatch(/^Not saved: /)

    expect(await ada.getByText('Offline').isVisible()).toBe(false)
    await dev.stop()
    await ada.getByText('Offline: clicks are not saved yet.').waitFor()
  },
  300_000,
)
