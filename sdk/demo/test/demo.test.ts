import { type ChildProcess, spawn } from 'node:child_process'
import { joinRoom } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { hasBrowser, startBrowser } from '../../test/browser.js'
import { binary, freePorts, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'

describe.skipIf(!hasBrowser)('the demo of conclave dev', () => {
  let dev: ChildProcess
  let browser: Browser
  let url: string
  let server: string
  beforeAll(async () => {
    // dev wants four ports in a row, and three more.
    const [http, peer] = await freePorts(2, 4)
    dev = spawn(binary(), ['dev', '--http-port', `${http}`, '--peer-port', `${peer}`, '--restart', '1s'], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    let output = ''
    dev.stdout!.on('data', d => (output += d))
    while (!output.includes('Ctrl-C stops')) {
      if (dev.exitCode !== null) throw new Error(`dev has ended: ${output}`)
      await sleep(50)
    }
    url = /http:\S+\/demo\//.exec(output)![0]
    server = `http://127.0.0.1:${http}`
    browser = await startBrowser()
  })
  afterAll(async () => {
    await browser?.close()
    const ended = new Promise(done => dev.on('exit', done))
    dev.kill()
    await ended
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
    await page.locator('.race .result.conclave').getByText('20 of 20').waitFor()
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
    await page.locator('.race .result.conclave').getByText('20 of 20').waitFor()
    expect(await page.locator('.result.old strong').innerText()).toMatch(/^1?\d of 20$/)
    expect(errors).toEqual([])

    await page.getByRole('button', { name: /^Kill n/ }).click()
    await page.getByText(/^\d+ ms$/).waitFor()
    await ada.getByRole('button', { name: /^Soup/ }).click()
    await bob.getByRole('button', { name: /^Soup/ }).getByText('8').waitFor()
  })
})
