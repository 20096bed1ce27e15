import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { startConclave } from '@conclave/testing'
import { Webhook } from 'standardwebhooks'
import { expect, onTestFinished, test } from 'vitest'
import { binary } from '../../test/cluster.js'
import { createBackend, verifyWebhook } from '../src/index.js'

const secret = `whsec_${Buffer.alloc(33, 7).toString('base64')}`
const otherSecret = `whsec_${Buffer.alloc(33, 8).toString('base64')}`

test('a backend receives the events of a node, also those that are too large for a request', async () => {
  const deliveries: { body: Buffer; headers: IncomingHttpHeaders }[] = []
  const receiver = createServer(async (request, response) => {
    deliveries.push({ body: await buffer(request), headers: request.headers })
    response.end()
  }).listen(0, '127.0.0.1')
  onTestFinished(() => void receiver.close())
  await once(receiver, 'listening')
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
  const { servers, key, stop } = await startConclave({ binary: binary(), webhook: { url, secret } })
  onTestFinished(stop)
  const backend = createBackend({ servers, key, timeout: 120_000 })
  const room = backend.room('class 7/ä')
  const text = 'é'.repeat(30_000)
  await room.open({ state: { a: text, b: text, c: text, d: text, e: text } })
  await room.end()
  await expect.poll(() => `${deliveries.at(-1)?.body}`, { timeout: 60_000 }).toContain('session.ended')

  const [first, large] = [deliveries[0]!, deliveries.at(-1)!]
  const started = await backend.receiveWebhook(first, { secret })
  expect(started).toMatchObject({ type: 'session.started', id: first.headers['webhook-id'], data: { room: room.name } })
  expect((await verifyWebhook(large, { secret })).data).toHaveProperty('state_url')
  const ended = await backend.receiveWebhook<{ e: string }>(large, { secret })
  expect(ended.id).toBe(large.headers['webhook-id'])
  expect(ended.type === 'session.ended' && ended.data.stores?.default?.e?.value).toBe(text)
})

/** Signs a delivery with the standard's own library. */
function signed(body: string, at = new Date()) {
  const signature = new Webhook(secret).sign('msg_1', at, body)
  const timestamp = `${Math.floor(at.getTime() / 1000)}`
  return { body, headers: { 'Webhook-Id': 'msg_1', 'Webhook-Timestamp': timestamp, 'Webhook-Signature': signature } }
}

test('only a genuine and recent delivery is accepted', async () => {
  const { body, headers } = signed('{"type":"session.started","data":{"room":"é","n":1.50}}')
  const request = new Request('http://127.0.0.1/', { method: 'POST', body, headers })
  expect(await verifyWebhook(request, { secret: [otherSecret, `${secret}\n`] })).toMatchObject({ data: { room: 'é' } })

  const refused = [
    ['signature', { body: body.replace('1.50', '1.5'), headers }],
    ['signature', { body, headers: { ...headers, 'Webhook-Id': 'msg_2' } }],
    ['signature', { body, headers: { ...headers, 'Webhook-Signature': 'v1, v1,%%% v2,abc' } }],
    ['missing', { body, headers: {} }],
    ['expired', signed(body, new Date(Date.now() - 3_600_000))],
    ['expired', signed(body, new Date(Date.now() + 3_600_000))],
  ] as const
  for (const [reason, delivery] of refused) {
    await expect(verifyWebhook(delivery, { secret })).rejects.toMatchObject({
      code: 'unauthenticated',
      details: { reason },
    })
  }
  await expect(verifyWebhook({ body, headers }, { secret: otherSecret })).rejects.toThrow('does not match')
  await expect(verifyWebhook({ body, headers }, { secret: undefined as never })).rejects.toThrow('secret: must be')
  await expect(verifyWebhook({ body: JSON.parse(body), headers }, { secret })).rejects.toThrow('express.raw')
  await expect(verifyWebhook(request, { secret })).rejects.toThrow('already read')
})
