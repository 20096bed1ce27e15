// The manual as `conclave docs` serves it: its search, and its pages in a browser.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Browser, Route } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { hasBrowser, startBrowser } from '../../sdk/test/browser.js'
import { keywords } from '../manual/keywords.js'
import { createSearch, type Section } from '../manual/search.js'
import { expectAccessible } from './accessible.js'
import { broadQuestions } from './broad-questions.js'
import { definedNames } from './names.js'
import { questions } from './questions.js'
import { narrow, wide } from './stage.js'

let docs: ChildProcess
let site: string
let sections: Section[]
let search: ReturnType<typeof createSearch>
let browser: Browser | undefined

beforeAll(async () => {
  docs = spawn(process.env.CONCLAVE ?? '../bin/conclave', ['docs', '--print'], { stdio: ['ignore', 'pipe', 'ignore'] })
  ;[site] = await once(createInterface(docs.stdout!), 'line')
  sections = await (await fetch(`${site}search.json`)).json()
  search = createSearch(sections)
})
afterAll(async () => {
  docs.kill()
  await browser?.close()
})

test.each(Object.entries(questions))('%s', (question, answers) => {
  const first = search(question)
    .slice(0, 3)
    .map(({ url }) => url)
  expect(
    first.filter(url => answers.includes(url)),
    `found ${first.join(', ')}`,
  ).not.toEqual([])
})

test.each(['contention', 'hot key'])('%s finds the section on contention first', question => {
  expect(search(question)[0]?.url).toBe('writes.html#contention-counters-and-hot-keys')
})

test.each(['if_rev', 'ifRev', 'IfRev'])('%s finds the revision in the glossary', question => {
  expect(search(question).slice(0, 3)).toContainEqual(
    expect.objectContaining({ url: expect.stringMatching(/^concepts/), text: expect.stringMatching(/^revision/) }),
  )
})

test('nine in ten of a broad set of questions are answered by one of the first three results', () => {
  const missed = broadQuestions.filter(([question, answers]) => {
    return !search(question)
      .slice(0, 3)
      .some(({ url }) => answers.test(url))
  })
  expect(missed.length, missed.join('\n')).toBeLessThanOrEqual(broadQuestions.length / 10)
}, 60_000)

test.each(definedNames())(
  'every $kind finds its own definition first',
  ({ names, atLeast, page }) => {
    expect(names.length).toBeGreaterThanOrEqual(atLeast)
    const missed = names.filter(name => {
      // A name such as `peers` has several definitions, and all of them precede the other results.
      const found = search(name).slice(0, 3)
      const definitions = found.filter((_, i) => found.slice(0, i + 1).every(({ link, url }) => link !== url))
      return !definitions.some(({ url, text }) => url.startsWith(page) && text.split(/[ ,]/).includes(name))
    })
    expect(missed).toEqual([])
  },
  120_000,
)

test('the keywords belong to sections that exist', () => {
  expect(Object.keys(keywords).filter(url => !sections.some(section => section.url === url))).toEqual([])
})

test.skipIf(!hasBrowser)(
  'a reader searches, copies code and follows the contents, on a desktop and a phone',
  async () => {
    browser ??= await startBrowser()
    const context = await browser.newContext({ viewport: wide, permissions: ['clipboard-read', 'clipboard-write'] })
    const page = await context.newPage()
    const faults: string[] = []
    page.on('request', request => request.url().startsWith(site) || faults.push(`a request to ${request.url()}`))
    page.on('console', message => message.type() === 'error' && faults.push(message.text()))
    page.on('pageerror', error => faults.push(error.message))

    await page.goto(site)
    await page.keyboard.press('/')
    await page.keyboard.insertText('kept messages <img src=x>')
    await page.locator('.results mark').first().waitFor()
    await expectAccessible(page)
    await page.goto(`${site}?search=sign+a+token`)
    await page.getByRole('link', { name: /Sign a token/ }).click()
    await page.waitForURL(/guides\/web.html#sign-a-token$/)
    await page.locator('.hljs-keyword').first().waitFor()
    await page.getByRole('button', { name: 'Copy' }).first().click()
    await page.getByRole('button', { name: 'Copied' }).waitFor()
    expect(await page.evaluate(() => navigator.clipboard.readText())).toBe(
      await page.locator('pre').first().textContent(),
    )
    await expectAccessible(page)

    await page.goto(`${site}?search=keys_per_store`)
    await page.locator('.results a').first().click()
    await page.locator('tr:target', { hasText: 'keys in one store' }).waitFor()
    expect(await page.$eval('.table', table => table.scrollWidth - table.clientWidth)).toBe(0)

    await page.setViewportSize(narrow)
    for (const url of ['reference/errors.html', 'reference/server.html', 'benchmarks.html']) {
      await page.goto(site + url)
      const cutOff = await page.$$eval('.table, pre', all =>
        all.filter(block => block.scrollWidth > block.clientWidth).map(block => block.textContent),
      )
      expect(cutOff).toEqual([])
    }
    await page.emulateMedia({ colorScheme: 'dark' })
    // PAGES=all checks every page, which takes minutes.
    const all = await page.locator('.pages a').allTextContents()
    for (const name of process.env.PAGES ? all : ['Webhooks', '@conclave/react', 'The console']) {
      await page.getByText('Contents', { exact: true }).click()
      await page.locator('.pages').getByRole('link', { name, exact: true }).click()
      await page.locator('.pages [aria-current]').filter({ hasText: name }).waitFor({ state: 'attached' })
      await page.waitForLoadState()
      await expectAccessible(page)
    }
    expect(faults).toEqual([])
  },
  900_000,
)

test.each(['fencing token', 'What is a fencing token?', 'quorum'])('%s finds the glossary first', question => {
  expect(search(question)[0]?.link).toMatch(/^concepts.html#row\./)
})

test.skipIf(!hasBrowser)('Enter waits for the index, Back keeps the search, and code can be taken away', async () => {
  browser ??= await startBrowser()
  const context = await browser.newContext({ viewport: wide, permissions: ['clipboard-read', 'clipboard-write'] })
  const page = await context.newPage()
  const [field, held] = [
    page.getByRole('searchbox'),
    new Promise<Route>(hold => page.route('**/search.json', hold, { times: 1 })),
  ]
  await page.goto(`${site}console.html`)
  await field.fill('fencing token')
  await field.press('Enter')
  await page.getByText('Loading the index').waitFor()
  await (await held).continue()
  await page.locator('tr:target', { hasText: 'A number that grows with each grant' }).waitFor()
  await page.goBack()
  await page.locator('.results a').first().waitFor()
  expect(await field.inputValue()).toBe('fencing token')

  await page.goto(`${site}source/index.html`)
  await page.locator('.code', { hasText: 'cluster remove n4' }).getByRole('button', { name: 'Copy' }).click()
  await page.getByRole('button', { name: 'Copied' }).waitFor()
  expect(await page.evaluate(() => navigator.clipboard.readText())).toMatch(
    /^conclave serve .*\\\n +--join .*&\nconclave cluster remove n4\n$/,
  )

  for (const program of ['main.go', 'service.ts', 'service.py']) {
    await page.goto(`${site}guides/backends.html`)
    await page.locator(`main a[href$="/${program}"]`).first().click()
    await page.waitForURL(`**/${program}`)
    expect(await page.locator('body').innerText()).toMatch(/import/)
  }
  await page.goto(`${site}design.html`)
  expect(await page.locator('main').innerText()).not.toContain('in the source')
  await page.locator('.footnote').first().click()
  await page.locator('.footnotes li:target', { hasText: /\.md$/ }).waitFor()
  await expectAccessible(page)
})
