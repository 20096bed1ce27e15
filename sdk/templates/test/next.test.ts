import type { Browser, BrowserContextOptions, Page } from 'playwright-core'
import { expect, onTestFinished, test } from 'vitest'
import { hasBrowser, startBrowser } from '../../test/browser.js'
import { binary, freePorts } from '../../test/cluster.js'
import { expectConsole, shot, workbench } from './apps.js'

const { run, write, start } = workbench()
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })

/** Opens a page in a browser profile of its own, and enters a name. */
async function enter(browser: Browser, url: string, name: string, errors: string[], options?: BrowserContextOptions) {
  const page = await (await browser.newContext(options)).newPage()
  page.on('pageerror', error => errors.push(`${name}: ${error}`))
  await page.goto(url)
  await page.getByLabel('Your name').fill(name)
  await shot(page, `enter-${name}`)
  await page.getByLabel('Your name').press('Enter')
  await page.getByText('Take a seat to vote').waitFor()
  return page
}

async function say(page: Page, text: string) {
  await page.getByLabel('Message').fill(text)
  await button(page, 'Send').click()
  await page.getByRole('log').getByText(text).waitFor()
}

async function startRound(host: Page, story: string, time: string) {
  await host.getByLabel('Story').fill(story)
  await host.getByLabel('Time').selectOption(time)
  await button(host, 'Start').click()
}

/** A second tab waits for the token route, takes a seat, and is closed. */
async function expectToHearOfOtherTab(page: Page) {
  const copy = await page.context().newPage()
  await copy.route('**/api/token?*', route => route.fulfill({ status: 500 }))
  await copy.goto(page.url())
  await copy.getByText('Waiting for the server to let you in. Trying again…').waitFor()
  await shot(copy, 'token-fails')
  await copy.unrouteAll()
  await button(copy, 'Take seat 1').click()
  await page.getByText('Your cards').waitFor()
  await copy.getByText('3 here').waitFor()
  await copy.close()
  await page.getByText('You no longer have seat 1, which you had in another tab.').waitFor()
  await shot(page, 'seat-lost-next')
}

/** The loser still sees the seat as free, because she is offline when the winner takes it. */
async function expectToLoseRace(winner: Page, loser: Page) {
  await loser.context().setOffline(true)
  await loser.getByText('Reconnecting…').waitFor()
  await button(winner, 'Take seat 4').click()
  await button(winner, 'Stand up').waitFor()
  await button(loser, 'Take seat 4').click()
  await loser.context().setOffline(false)
  await loser.getByText('Ada was faster.').waitFor()
  await shot(loser, 'race-lost')
  await button(winner, 'Stand up').click()
  await button(winner, 'Take seat 4').waitFor()
  expect(await winner.getByText('no longer').count()).toBe(0)
}

const nodesIn = (output: string) => [...output.matchAll(/Conclave node (\w+): (\S+), pid (\d+)/g)]

/** The nodes are frozen while one page opens a table, and another creates one. */
async function expectToOutlastOutage(visitor: Page, creator: Page, table: string, output: string) {
  const signal = (name: NodeJS.Signals) => {
    for (const node of nodesIn(output)) process.kill(Number(node[3]), name)
  }
  await creator.goto(new URL('/', table).href)
  signal('SIGSTOP')
  try {
    await Promise.all([visitor.goto(table), button(creator, 'Create a table').click()])
    for (const page of [visitor, creator]) await page.getByText('The tables are not available just now').waitFor()
    await shot(visitor, 'outage')
  } finally {
    signal('SIGCONT')
  }
  for (const page of [visitor, creator]) await button(page, 'Try again').click()
  await visitor.getByText('Take a seat to vote').waitFor()
  await button(creator, 'Create a table').waitFor()
  await creator.goto(table)
}

async function killLeader(app: string, output: string) {
  const nodes = nodesIn(output)
  const flags = '--keys .conclave/data/keys.yaml --key dev --user eve --role operator'.split(' ')
  const headers = { Authorization: `Bearer ${(await run(app, binary(), 'token', 'new', ...flags)).stdout.trim()}` }
  let pid: string | undefined
  const findLeader = async () => {
    const { leader } = await (await fetch(`${nodes[0]![2]}/v1/cluster`, { headers })).json()
    return (pid = nodes.find(node => node[1] === leader)?.[3])
  }
  await expect.poll(findLeader, { timeout: 60_000 }).toBeDefined()
  process.kill(Number(pid), 'SIGKILL')
}

test.skipIf(!hasBrowser)('three people play planning poker', { timeout: 900_000 }, async () => {
  const app = await write('next')
  await run(app, 'npm', 'install', '--no-audit', '--prefer-offline')
  await run(app, 'npm', 'test')
  await run(app, 'npm', 'run', 'build')
  const { url, output } = await start(app, 'npm', 'run', 'preview', '--', '--port', `${await freePorts(1)}`)
  const browser = await startBrowser()
  onTestFinished(() => browser.close())
  const errors: string[] = []

  const ada = await enter(browser, url, 'Ada', errors, { viewport: { width: 1240, height: 780 } })
  const bob = await enter(browser, ada.url(), 'Bob', errors, { colorScheme: 'dark' })
  await expectToOutlastOutage(bob, ada, ada.url(), output())
  await ada.getByLabel('Message').fill('   ')
  await button(ada, 'Send').click()
  await say(ada, 'Welcome! We have two stories today.')
  expect(await ada.getByRole('log').getByRole('listitem').count()).toBe(1)
  await expectToLoseRace(ada, bob)
  await say(bob, 'Buy <b>cheap</b> watches')
  await ada.getByRole('listitem').filter({ hasText: 'watches' }).getByRole('button').click()
  // The second click of a double click finds the message before it under the pointer. Cy must still see that.
  const welcome = ada.getByRole('listitem').filter({ hasText: 'Welcome' })
  await welcome.getByRole('button').dispatchEvent('click', { detail: 2 })
  await bob.getByText('watches').waitFor({ state: 'detached' })
  const cy = await enter(browser, ada.url(), 'Cy', errors, { viewport: { width: 375, height: 740 }, isMobile: true })
  await cy.getByRole('log').getByText('Ada Welcome!').waitFor()
  expect(await cy.getByText('watches').count()).toBe(0)
  await expectToHearOfOtherTab(cy)
  const everybody = [ada, bob, cy]
  for (const [i, page] of everybody.entries()) await button(page, `Take seat ${[2, 3, 6][i]}`).click()

  await startRound(ada, 'Sign in with a passkey', '300')
  await button(bob, '5').click()
  await cy.getByLabel('Bob: has voted').waitFor()
  await bob.reload()
  await bob.getByRole('button', { name: '5', exact: true, pressed: true }).waitFor()
  await button(bob, 'Stand up').waitFor()
  // A position may get lost, so Bob moves until Ada sees one.
  for (let x = 0; !(await ada.locator('.cursor', { hasText: 'Bob' }).isVisible()); x++) {
    await bob.locator('.felt').hover({ position: { x: 120 + (x % 50), y: 120 } })
  }

  await expectConsole(await browser.newPage(), output())
  await killLeader(app, output())
  await button(cy, '13').click()
  await button(ada, '3').click()
  for (const name of ['Ada', 'Cy']) await bob.getByLabel(`${name}: has voted`).waitFor()
  for (const [i, page] of everybody.entries()) await shot(page, `voting-${i}`)
  await button(ada, 'Reveal the cards').click()
  for (const [i, page] of everybody.entries()) {
    await page.getByText('7 on average').waitFor()
    for (const card of ['Ada: 3', 'Bob: 5', 'Cy: 13']) await page.getByLabel(card).waitFor()
    await shot(page, `revealed-${i}`)
  }
  expect(await cy.evaluate(() => document.documentElement.scrollWidth)).toBe(375)

  // Bob becomes a host, and the countdown reveals his round.
  await ada.locator('.seat', { hasText: 'Bob' }).getByRole('button', { name: 'Make host' }).click()
  await startRound(bob, 'Export as CSV', '10')
  await cy.getByRole('listitem').filter({ hasText: 'Export as CSV' }).getByText('No votes').waitFor()

  // Di leaves before the reveal, and keeps her name.
  await startRound(ada, 'Undo', '300')
  const di = await enter(browser, ada.url(), 'Di', errors)
  await button(di, 'Take seat 8').dblclick({ delay: 200 })
  await button(di, '5').click()
  await ada.getByLabel('Di: has voted').waitFor()
  await di.close()
  await ada.getByText('3 here').waitFor()
  await button(ada, 'Reveal the cards').click()
  await cy.getByRole('listitem').filter({ hasText: 'Undo' }).getByText('Di: 5').waitFor()

  // Cy is offline while the next round begins, and votes for the story that is still on the screen.
  await startRound(ada, 'Dark mode', '300')
  await cy.getByRole('heading', { name: 'Dark mode' }).waitFor()
  await cy.context().setOffline(true)
  await cy.getByText('Reconnecting…').waitFor()
  await button(ada, 'Reveal the cards').click()
  await startRound(ada, 'Search', '300')
  await bob.getByRole('heading', { name: 'Search' }).waitFor()
  await button(cy, '21').click()
  await cy.getByText('Saving…').waitFor()
  await cy.context().setOffline(false)
  await cy.getByText('Not saved: that round is over.').waitFor()
  await shot(cy, 'refused')
  expect(await ada.getByLabel('Cy: has voted').count()).toBe(0)

  // session.changed saves the results while the table is still open. It comes at most once a minute.
  const results = `${ada.url()}/results`
  const saved = () => fetch(results).then(response => response.text())
  await expect.poll(saved, { timeout: 180_000, interval: 1_000 }).toContain('Sign in with a passkey')
  expect(await saved()).toContain('The newest rounds can take a minute')
  await bob.context().setOffline(true)
  await bob.getByText('Reconnecting…').waitFor()
  ada.once('dialog', dialog => void dialog.accept())
  await button(ada, 'End table').click()
  await cy.getByText('The host has ended this table.').waitFor()
  // Bob has missed the end, and learns of it from the token route.
  await bob.context().setOffline(false)
  await bob.getByText('This table has ended.').waitFor()
  await expect.poll(saved, { timeout: 120_000, interval: 500 }).toContain('Export as CSV')
  await cy.reload()
  await cy.getByText('Ada: 3').waitFor()
  await cy.getByRole('heading', { name: 'This table has ended, or does not exist' }).waitFor()
  await shot(cy, 'saved')
  expect((await cy.goto(ada.url().slice(0, -1)))!.status()).toBe(404)
  await cy.getByRole('heading', { name: 'There is no such table' }).waitFor()
  await shot(cy, 'no-table')
  await cy.goto(`${url}/table/${crypto.randomUUID()}`)
  await cy.getByRole('heading', { name: 'This table has ended, or does not exist' }).waitFor()
  expect(await cy.getByText('can take a minute').count()).toBe(0)
  await shot(cy, 'nothing-saved')
  expect((await fetch(`${url}/api/webhook`, { method: 'POST', body: '{}' })).status).toBe(401)
  expect(errors).toEqual([])
})
