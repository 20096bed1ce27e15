import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { expect, test } from 'vitest'
import { hasBrowser, serveReadme, startBrowser } from '../../test/browser.js'
import { Cluster } from '../../test/cluster.js'

/** Clicks ten times in each page at the same moment, and waits until all pages have counted all clicks. */
async function clickAtOnce(pages: Page[], before: number) {
  for (const page of pages) await page.getByText(`pizza: ${before}`).waitFor()
  const click = (button: HTMLElement) => {
    for (let i = 0; i < 10; i++) button.click()
  }
  await Promise.all(pages.map(page => page.getByText('pizza:').evaluate(click)))
  for (const page of pages) await page.getByText(`pizza: ${before + 10 * pages.length}`).waitFor()
}

test.skipIf(!hasBrowser)(
  'the quick start of the README works as it is written',
  async () => {
    const app = await serveReadme(join(import.meta.dirname, '../../README.md'))
    expect(app.code.split('\n').length).toBeLessThan(30)
    const cluster = await Cluster.start(['--cors-origin', app.url])
    const browser = await startBrowser()
    try {
      await app.use(cluster.servers[0]!)
      const [ada, bob] = [await browser.newPage(), await browser.newPage()]
      for (const page of [ada, bob]) await page.goto(app.page)
      await clickAtOnce([ada, bob], 0)
    } finally {
      await browser.close()
      app.close()
      await cluster.stop()
    }
  },
  180_000,
)
