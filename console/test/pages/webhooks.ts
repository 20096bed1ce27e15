import { expect, onTestFinished } from 'vitest'
import { Receiver } from '../receiver.js'
import { button, confirm, expectAccessible, open, part, press, sees, stage, switchToAct, test } from './shared.js'

test('a webhook shows what waits and the last answer, and is tested, sent again, paused and started', async () => {
  const receiver = new Receiver()
  onTestFinished(() => receiver.stop())
  receiver.status = 503
  const url = `${await receiver.start()}/hook?secret=hush`
  await stage.api('PUT', '/v1/webhooks/results', { url, key: 'hooks', rooms: 'poll-*' })
  const room = `/v1/rooms/${encodeURIComponent('poll-<img src=x>')}`
  await stage.api('PUT', room)
  await stage.api('DELETE', room)
  await expect.poll(async () => (await stage.api('GET', '/v1/webhooks/results')).last?.status).toBe(503)

  const page = await open('webhooks')
  const card = part(page, 'results')
  await sees(card, /failing.*Waiting1 .*Last response.*status 503/)
  expect(await card.textContent()).not.toContain('hush')
  await press(button(card, 'Show the path'))
  await sees(card, url)
  await press(button(card, 'Show pending deliveries'))
  await sees(card.getByRole('listitem'), 'poll-<img src=x>session.ended')
  await switchToAct(page)
  await expectAccessible(page)

  await press(button(card, 'Test: results'))
  await press(button(page, 'Send a test event'))
  await sees(page.getByRole('alert'), 'The receiver rejected the test event: status 503')
  receiver.status = 200
  await confirm(page, 'Send a test event', { action: 'test_webhook', webhook: 'results' })
  expect(receiver.taken).toEqual(['test'])

  await press(button(card, 'Retry now: results'))
  await confirm(page, 'Retry now', { action: 'redeliver_webhook', webhook: 'results' })
  await expect.poll(async () => (await stage.api('GET', '/v1/webhooks/results')).delivered).toBe(1)
  expect(receiver.taken).toContain('session.ended poll-<img src=x>')
  await press(button(card, 'Pause: results'))
  await confirm(page, 'Pause results', { action: 'pause_webhook' })
  await sees(card, /paused.*Waiting0 Delivered1/)
  await press(button(card, 'Start: results'))
  await confirm(page, 'Start results', { action: 'start_webhook' })
  await sees(card, 'nothing waits')
})

test("one room's success hides no failures, on any node, and no response is not a rejection", async () => {
  const receiver = new Receiver()
  onTestFinished(() => receiver.stop())
  receiver.refuses = /bad/
  await stage.api('PUT', '/v1/webhooks/mixed', { url: await receiver.start(), key: 'hooks', rooms: 'mixed-*' })
  const finish = (room: string) =>
    stage.api('PUT', `/v1/rooms/${room}`).then(() => stage.api('DELETE', `/v1/rooms/${room}`))
  for (const room of ['mixed-bad-1', 'mixed-bad-2']) await finish(room)
  await expect.poll(async () => (await stage.api('GET', '/v1/webhooks/mixed')).failing).toBe(2)
  await finish('mixed-good')

  const follower = Number((await stage.status()).members.find(({ leader }) => !leader)!.id.slice(1)) - 1
  const page = await open('webhooks', { node: follower, phone: true })
  const card = part(page, 'mixed')
  await sees(card, /failing.*Delivered1.*2 pending deliveries have failed/)
  await press(button(card, 'Show pending deliveries'))
  for (const room of ['mixed-bad-1', 'mixed-bad-2']) {
    await sees(card.getByRole('listitem'), new RegExp(`${room}.*\\d attempts?, the last .* ago: status 500`))
  }
  await expectAccessible(page)

  receiver.stop()
  await switchToAct(page)
  await press(button(card, 'Test: mixed'))
  await press(button(page, 'Send a test event'))
  await sees(page.getByRole('alert'), /The test event got no response: .*connection refused/)
  await stage.api('DELETE', '/v1/webhooks/mixed')
})
