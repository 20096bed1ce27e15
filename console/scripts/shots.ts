// Takes the screenshots of docs/console.md from three real nodes: npm run shots. It takes four minutes, because the
// charts have one point a minute. It needs pngquant, which makes the files small.
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { sleep } from '../../sdk/test/cluster.js'
import { Receiver } from '../test/receiver.js'
import { narrow, Stage } from '../test/stage.js'
import { manyRooms, meeting } from './scene.js'

const folder = process.env.SHOTS ?? join(import.meta.dirname, '..', '..', 'docs')
const stage = await Stage.start(['--timeout', '1s'])
const [working, failing] = [new Receiver(), new Receiver()]
try {
  await manyRooms(stage, 2000)
  await setWebhooks()
  await lessons(Number(process.env.MINUTES ?? 3.4))
  await meeting(stage)

  await shoot('room', 'rooms/team-standup', [1600, 900], async page => {
    await page.getByRole('switch').click()
    await page.getByRole('button', { name: /^lunch/ }).click()
  })
  await shoot('rooms', 'rooms', [1200, 540])
  await shoot('cluster', 'cluster', [1200, 1240])
  await shoot('policies', 'policies?room=team-standup&key=pinned', [1200, 830], async page => {
    await page.getByLabel('Who').first().selectOption({ label: 'Bob (guest)' })
    await page.getByRole('button', { name: 'Test' }).click()
  })
  await shoot('webhooks', 'webhooks', [1200, 930], async page => {
    await page.getByRole('switch').click()
    await page.getByRole('button', { name: 'Show pending deliveries' }).click()
  })
  await shootPhones()
} finally {
  working.stop()
  failing.stop()
  await stage.stop()
}

async function setWebhooks(): Promise<void> {
  failing.status = 503
  await stage.api('PUT', '/v1/webhooks/attendance', {
    url: `${await failing.start()}/in`,
    key: 'hooks',
    rooms: 'class-*',
  })
  await stage.api('PUT', '/v1/webhooks/results', { url: `${await working.start()}/in`, key: 'hooks' })
  for (const room of ['class-1000', 'class-1005', 'class-1010', 'quiz-1004'])
    await stage.api('DELETE', `/v1/rooms/${room}`)
}

/** People come into some rooms one after the other, and write. */
async function lessons(minutes: number): Promise<void> {
  const rooms = ['class-1015', 'webinar-1001', 'class-1015', 'board-1002', 'quiz-1009', 'class-1015', 'webinar-1001']
  const people = []
  for (let second = 0; second < 60 * minutes; second++) {
    if (second % 4 === 0) people.push(await stage.join(rooms[people.length % rooms.length]!, `Guest ${people.length}`))
    await Promise.all([sleep(1000), ...people.map((person, i) => person.set(`answer/${i}`, second))])
  }
}

async function picture(page: Page): Promise<Buffer> {
  await page.mouse.move(0, 0)
  await sleep(1600) // until nothing is marked as new
  return page.screenshot()
}

function save(name: string, png: Buffer): void {
  writeFileSync(
    join(folder, `console-${name}.png`),
    execFileSync('pngquant', ['--nofs', '--strip', '96'], { input: png }),
  )
}

async function shoot(
  name: string,
  route: string,
  [width, height]: [number, number],
  act?: (page: Page) => Promise<void>,
) {
  const page = await stage.open(route, { viewport: { width, height } })
  await act?.(page)
  save(name, await picture(page))
  await page.context().close()
}

/** Three dark phones side by side, while a node is dead. */
async function shootPhones(): Promise<void> {
  stage.cluster.kill(2)
  const pictures: Buffer[] = []
  for (const [route, part] of [['cluster'], ['rooms/team-standup', 'Timeline'], ['rooms/team-standup', 'Locks']]) {
    await sleep(2000)
    const page = await stage.open(route!, { viewport: narrow, isMobile: true, hasTouch: true, colorScheme: 'dark' })
    if (part) await page.getByRole('button', { name: part, exact: true }).click()
    pictures.push(await picture(page))
  }
  const sheet = await stage.newTab({ viewport: { width: 3 * narrow.width + 32, height: narrow.height } })
  const images = pictures.map(png => `<img src="data:image/png;base64,${png.toString('base64')}">`)
  await sheet.setContent(`<body style="display: flex; gap: 16px; margin: 0">${images.join('')}</body>`)
  save('phone', await sheet.screenshot({ omitBackground: true }))
}
