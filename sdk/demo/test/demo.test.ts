import { joinRoom } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasBrowser, startBrowser } from '../../test/browser.js'
import { binary, freePorts, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { type Dev, startDev } from './dev.js'

/** Waits for the end of a vote, so that a failure shows what the page says. */
async function expectAllVotes(page: Page) {
  const outcome = page.locator('.race .result.conclave:not(.none) strong, .race .failure')
  expect(await outcome.innerText()).toBe('20 of 20')
}

describe.skipIf(!hasBrowser)('the demo of conclave dev', () => {
  let dev: Dev
  let browser: Browser
  let url: string
  let server: string
  beforeAll(async () => {
    dev = await startDev('--restart', '1s')
    url = `${dev.url}demo/`
    server = dev.server
    browser = await startBrowser()
  })
  afterAll(async () => {
    await browser?.close()
    await dev?.stop()
  })

  test('no value breaks the page, whatever its shape', async () => {
    const page = await browser.newPage()
    const errors: string[] = []
    page.on('pageerror', e => errors.push(String(e)))
    await page.goto(url)
    const ada = page.getByLabel('Ada', { exact: true })
    await page.getByLabel('Bob', { exact: true }).waitFor()
    const eve = await joinRoom('demo', { servers: server, WebSocket: new Network().WebSocket, name: 'Eve' })
    const keys = ['stage', 'lunch', 'note', 'hands/x', 'pinned']
    const odd = { toString: 1, valueOf: 1 }
    for (const value of [{ text: { a: 1 } }, { by: odd, text: 'x', x: odd, y: odd }, odd, [odd], null, 7, 'word']) {
      eve.setPresence(value)
      for (const key of keys) await eve.set(key, value)
      await ada.getByLabel('Unpin').click()
      await ada.getByRole('button', { name: /^Soup/, pressed: false }).click()
      await expect.poll(() => eve.get('lunch')?.Ada, { timeout: 120_000 }).toBe('Soup')
    }
    expect(errors).toEqual([])
    for (const key of keys) await eve.delete(key)
    await eve.leave()
    await page.close()
  })

  test('a phone shows the two big buttons first, has room for both people at once, and the lines to paste work', async () => {
    const page = await browser.newPage({ viewport: { width: 375, height: 667 } })
    await page.goto(url)
    for (const button of ['button.primary', 'button.danger']) {
      const box = (await page.locator(button).boundingBox())!
      expect(box.y + box.height).toBeLessThanOrEqual(667)
    }
    expect((await page.locator('.people').boundingBox())!.height).toBeLessThanOrEqual(667)
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(375)
    const lines = await page.locator('pre').first().innerText()
    await page.addScriptTag({ type: 'module', content: lines.replace(/<\/?script.*>/g, '') })
    await page.getByLabel('Bob', { exact: true }).getByRole('button', { name: 'Salad 1' }).waitFor()
    await page.close()
  })

  test('both people also share a single node', async () => {
    const [http] = await freePorts(1, 4)
    const { stop } = await startConclave({ binary: binary(), auth: false, flags: ['--http-port', `${http}`] })
    onTestFinished(stop)
    const page = await browser.newPage()
    await page.goto(`http://127.0.0.1:${http! + 3}/demo/`)
    await page.getByLabel('Bob', { exact: true }).getByRole('button', { name: 'Raise your hand' }).click()
    await page.getByLabel('Ada', { exact: true }).getByRole('listitem').getByText('Bob').waitFor()
    expect(await page.getByRole('button', { name: /^Kill/ }).count()).toBe(0)
    await page.close()
  })

  test('a vote that times out says so, and can be repeated', async () => {
    const page = await browser.newPage({ viewport: { width: 390, height: 844 } })
    await page.clock.install()
    let isCutOff = false
    await page.routeWebSocket(/socket/, socket => (isCutOff ? socket.close({ code: 4000 }) : socket.connectToServer()))
    await page.goto(url)
    await page.locator('.where b').nth(1).waitFor()
    isCutOff = true
    const vote = page.getByRole('button', { name: 'Vote with 20 clients' })
    await vote.click()
    await page.clock.fastForward(20_000)
    await page.getByRole('alert').getByText('The vote has failed').click() // so nothing covers it
    isCutOff = false
    await vote.click()
    await expectAllVotes(page)
    expect(await page.getByRole('alert').count()).toBe(0)
    await page.close()
  })

  test('two people share a room, twenty votes arrive, and the leader may die', async () => {
    const page = await browser.newPage()
    const errors: string[] = []
    page.on('console', m => m.type() === 'error' && errors.push(m.text()))
    page.on('pageerror', e => errors.push(String(e)))
    for (let visit = 0; visit < 3; visit++) {
      await page.goto(url)
      await page.locator('.where b').nth(1).waitFor()
      const [a, b] = await page.locator('.where b').allInnerTexts()
      expect(a).not.toBe(b) // they are on different servers
    }
    const ada = page.getByLabel('Ada', { exact: true })
    const bob = page.getByLabel('Bob', { exact: true })

    await ada.getByLabel('Message to pin').fill('Hello')
    await ada.getByLabel('Message to pin').press('Enter')
    await bob.getByText('Hello').waitFor()
    await bob.getByRole('button', { name: 'Raise your hand' }).click()
    await ada.getByRole('listitem').getByText('Bob').waitFor()
    // A position may get lost, so Bob moves until Ada sees one.
    for (let x = 0; !(await ada.locator('.cursor').first().isVisible()); x++) {
      await bob.locator('.stage').hover({ position: { x: 50 + (x % 100), y: 50 } })
    }
    await bob.locator('textarea').fill('Agenda')
    await ada.getByText('Bob is editing').waitFor()
    while ((await ada.locator('textarea').inputValue()) !== 'Agenda') await sleep(20)

    await page.getByRole('button', { name: 'Vote with 20 clients' }).click()
    await expectAllVotes(page)
    expect(await page.locator('.result.old strong').innerText()).toMatch(/^1?\d of 20$/)
    await page.getByRole('button', { name: 'Vote with 20 clients' }).click()
    await page.getByText(/This run first cleared the \d+0 votes of earlier runs/).waitFor()
    await expectAllVotes(page)
    expect(errors).toEqual([])

    await page.getByRole('button', { name: /^Kill n/ }).click()
    await page.getByText(/^\d+ ms$/).waitFor()
    const soup = bob.getByRole('button', { name: /^Soup/ }).locator('.count')
    const before = Number(await soup.innerText())
    await ada.getByRole('button', { name: /^Soup/ }).click()
    await soup.getByText(`${before + 1}`, { exact: true }).waitFor()
    await page.close()
  })

  const votes = async () => (await fetch(`${server}/v1/rooms/demo/stores/default/keys/lunch?raw`)).json()

  /** Opens the demo in a tab that ends with the test. */
  async function visit() {
    const page = await browser.newPage({ viewport: { width: 390, height: 844 } })
    onTestFinished(() => page.close())
    await page.goto(url)
    return { page, ada: page.getByLabel('Ada', { exact: true }), bob: page.getByLabel('Bob', { exact: true }) }
  }

  test('a double click pins once, and a long text wraps', async () => {
    const { ada, bob } = await visit()
    await fetch(`${server}/v1/rooms/demo/stores/default/keys/pinned`, { method: 'DELETE' })
    const text = 'Questions at the end, please. '.repeat(3).slice(0, 80)
    await ada.getByLabel('Message to pin').fill(text)
    await ada.getByRole('button', { name: 'Pin', exact: true }).click()
    await ada.getByLabel('Unpin').dispatchEvent('click', { detail: 2 }) // the second click finds this in its place
    await ada.getByRole('button', { name: /Bob$/ }).dblclick()
    await bob.getByText('Bob is on stage').waitFor()
    await ada.getByRole('button', { name: /^Salad/ }).click()
    await expect.poll(votes, { timeout: 120_000 }).toMatchObject({ Ada: 'Salad' }) // so all clicks before are applied
    expect(await ada.getByText('Bob is on stage').count()).toBe(1)
    const pinned = bob.locator('.pinned p')
    expect(await pinned.innerText()).toBe(text)
    expect(await pinned.evaluate(p => [p.scrollWidth - p.clientWidth, p.scrollHeight - p.clientHeight])).toEqual([0, 0])
  })

  test('a write that is refused says so', async () => {
    const { ada } = await visit()
    await ada.waitFor()
    const lock = `${server}/v1/rooms/demo/locks/default/lunch`
    expect((await fetch(lock, { method: 'POST', body: '{"ttl_ms":600000}' })).ok).toBe(true)
    await ada.getByRole('button', { name: /^Pizza/ }).click()
    await ada.getByRole('alert').getByText('Not saved').waitFor()
    await fetch(`${lock}?break`, { method: 'DELETE' })
  })

  test('two tabs count their own twenty votes', async () => {
    const pages = [(await visit()).page, (await visit()).page]
    const voters = async () => Object.keys(await votes())
    const vote = async (page: Page) => {
      await page.getByRole('button', { name: 'Vote with 20 clients' }).click()
      await expectAllVotes(page)
    }
    for (const page of pages) await vote(page) // with their clients connected, the next runs overlap
    const before = await voters()
    await Promise.all(pages.map(vote))
    expect((await voters()).filter(name => !before.includes(name))).toHaveLength(40)
  })

  test('a kill that fails is an error, and no measurement', async () => {
    const { page } = await visit()
    await page.route('**/demo/kill', route => route.fulfill({ status: 409, body: 'the node is not running' }))
    await page.getByRole('button', { name: /^Kill n/ }).click()
    await page.getByRole('alert').getByText('was not killed: the node is not running').waitFor()
    expect(await page.getByText('longest pause').count()).toBe(0)
  })

  test('when dev has stopped, a vote does not count, and the page says so until dev is back', async () => {
    const { page, ada } = await visit()
    const pizza = ada.getByRole('button', { name: /^Pizza/ })
    const before = await pizza.innerText()
    await dev.stop() // so this is the last test
    await page.getByRole('button', { name: 'dev has stopped' }).waitFor()
    await pizza.click()
    await ada.getByText('Not saved: conclave dev has stopped.').waitFor()
    expect(await pizza.innerText()).toBe(before)

    dev = await dev.again()
    await ada.getByText('Not saved').waitFor({ state: 'detached' })
    await pizza.click()
    await expect.poll(votes, { timeout: 120_000 }).toMatchObject({ Ada: 'Pizza' })
  })
})
