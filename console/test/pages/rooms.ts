import { expect } from 'vitest'
import { manyRooms } from '../../scripts/scene.js'
import { button, confirm, expectAccessible, open, press, sees, stage, switchToAct, test, type } from './shared.js'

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
