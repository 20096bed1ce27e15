import { expect } from 'vitest'
import { manyRooms } from '../../scripts/scene.js'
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

test('the list of rooms asks only for the pages in sight, and searches, sorts, ends and opens', async () => {
  await manyRooms(stage, 450) // this is the first test, so there are no others
  await stage.api('PUT', '/v1/rooms/zebra', { stores: { default: { large: 'x'.repeat(5000) } } })
  const page = await open('rooms?sort=name')
  const rows = page.locator('tbody').getByRole('row')
  await sees(page.getByRole('status'), '451 rooms')
  await sees(rows.first(), 'board-1002')
  expect(await rows.count()).toBeLessThan(40)

  const offsets = new Set<string | null>()
  page.on('request', request => offsets.add(new URL(request.url()).searchParams.get('offset')))
  await page.evaluate(() => scrollTo(0, document.body.scrollHeight))
  await sees(rows.last(), 'zebra')
  expect(offsets).toContain('400')
  expect(offsets).not.toContain('200')

  await page.evaluate(() => scrollTo(0, 0))
  await press(button(page, 'Size'))
  await sees(rows.first(), /zebra.*4\.89 KiB/)
  await type(page.getByLabel('Find a room'), 'QUIZ-100')
  await sees(page.getByRole('status'), '2 rooms have this')
  await switchToAct(page)
  await expectAccessible(page)

  await press(button(page, 'End: quiz-1004'))
  await sees(page.getByRole('dialog'), 'End quiz-1004?')
  await confirm(page, 'End the room', { action: 'end_session', room: 'quiz-1004' })
  await page.getByRole('link', { name: 'quiz-1004' }).waitFor({ state: 'detached' })

  await press(button(page, 'Open a room'))
  await type(page.getByLabel('Name'), 'a/new room?')
  await confirm(page, 'Open', { action: 'change_room', room: 'a/new room?' })
  await sees(page.getByRole('heading', { level: 1 }), 'a/new room?')
  await page.goBack()
  await sees(rows.first(), 'quiz-1009') // the search and the order are in the address
})

test('on a phone, names can be told apart, and Back finds the place in the list', async () => {
  const names = ['zz-standup-01-04', 'zz-standup-01-05', `zz-${'a-very-long-name-'.repeat(5)}01-06`]
  for (const name of names) await stage.api('PUT', `/v1/rooms/${name}`)
  const page = await open('rooms?sort=name', { phone: true })
  await switchToAct(page)
  await sees(page.getByRole('status'), /\d rooms/)
  await page.evaluate(() => scrollTo(0, document.body.scrollHeight))
  const isWhole = (part: Element) =>
    part.scrollWidth <= part.clientWidth && part.getBoundingClientRect().right < innerWidth
  const parts = (name: string) => page.getByRole('link', { name }).locator('span')
  for (const name of names.slice(0, 2)) expect(await parts(name).first().evaluate(isWhole)).toBe(true)
  expect(await parts(names[2]!).last().evaluate(isWhole)).toBe(true)
  expect(await parts(names[2]!).last().textContent()).toBe('name-01-06')
  await expectAccessible(page)

  const top = await page.evaluate(() => scrollY)
  expect(top).toBeGreaterThan(0)
  for (const back of [() => page.goBack(), () => page.goto(stage.address('rooms?sort=name', { token: '' }))]) {
    await page.getByRole('link', { name: names[0] }).dispatchEvent('click')
    await sees(page.getByRole('heading', { level: 1 }), names[0]!)
    await back()
    await page.getByRole('link', { name: names[0] }).waitFor()
    await expect.poll(() => page.evaluate(() => scrollY)).toBe(top)
  }
})

test('a room that somebody has joined since the dialog opened ends only after a second question', async () => {
  await stage.api('PUT', '/v1/rooms/late')
  const page = await open('rooms?search=late')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(page, 'End: late'))
  await sees(dialog, 'Nobody is in it')
  const ada = await stage.join('late', 'Ada')
  await sees(dialog, '1 person is in it')
  await button(dialog, 'End the room').dblclick({ delay: 100 })
  await sees(dialog.getByRole('alert'), 'The room was not ended, because somebody has joined')
  await ada.set('still', 'here')
  await confirm(page, 'End the room', { action: 'end_session', room: 'late' })
})

test('a room that has not grown ends at the first question, as the manual says', async () => {
  await stage.api('PUT', '/v1/rooms/swapped')
  const ada = await stage.join('swapped', 'Ada')
  const page = await open('rooms/swapped')
  await switchToAct(page)
  await sees(part(page, 'People'), 'Ada')
  await press(button(page, 'End the room'))
  await ada.leave()
  await stage.join('swapped', 'Bob')
  await confirm(page, 'End the room', { action: 'end_session', room: 'swapped' })
})

test('opening a room that exists says so, and offers to raise its profile', async () => {
  await stage.api('PUT', '/v1/rooms/grown')
  const page = await open('rooms')
  const dialog = page.getByRole('dialog')
  await switchToAct(page)
  await press(button(page, 'Open a room'))
  await type(dialog.getByLabel('Name'), ' grown ')
  await sees(dialog, 'This room exists, with the profile standard')
  expect(await dialog.getByRole('option').allTextContents()).not.toContain('100ms')
  await press(dialog.getByLabel('Profile'), 'l')
  await shot(page, 'open-room')
  await confirm(page, 'Raise it to large', { room: 'grown' })
  expect((await stage.api('GET', '/v1/rooms/grown')).profile).toBe('large')

  await press(page.getByRole('link', { name: 'All rooms' }))
  await press(button(page, 'Open a room'))
  await type(dialog.getByLabel('Name'), 'grown')
  await sees(dialog, 'This room exists, with the profile large')
  expect(await dialog.getByRole('option').allTextContents()).toEqual(['Keep large'])
})
