// A write is applied once, and what the app is told about it is true.
import { expect, test } from 'vitest'
import type { WriteFault } from '../../test/proxy.js'
import { patient, stage, until } from './people.js'

const { enter } = stage()

const sequences: WriteFault[][] = [
  ['lose response', 'unavailable'],
  ['lose response', 'rate_limited', 'unavailable'],
  ['unknown_outcome'],
  ['unavailable', 'rate_limited'],
]

test.for(sequences.map(s => [s] as const))('a change and a message are applied once after %j', async ([faults]) => {
  const [[ada, proxy], [bob]] = [await enter(), await enter()]
  const heard: string[] = []
  bob.onMessage('chat', text => heard.push(text))
  proxy.writeFaults.push(...faults)
  await Promise.all([ada.change('n', (n = 0) => n + 1, patient), ada.send('chat', 'hello', patient)])
  await ada.send('chat', 'end')
  await until(() => heard.includes('end'))
  expect([bob.get('n'), heard]).toEqual([1, ['hello', 'end']])
})

test('writes whose result the servers have forgotten are reported, and not sent again one by one', async () => {
  const [ada, proxy] = await enter()
  proxy.writeFaults.push('forgotten')
  const results = await Promise.allSettled([1, 2].map(() => ada.change('n', (n = 0) => n + 1)))
  expect(results).toMatchObject([1, 2].map(() => ({ reason: { code: 'unknown_outcome' } })))
  expect(ada.get('n')).toBe(2)
})

test('a write without a response has an unknown outcome when the room is left', async () => {
  const [ada, proxy] = await enter()
  proxy.down = true
  proxy.writeFaults.push('lose response')
  const sent = ada.set('a', 1, patient)
  await until(() => ada.status === 'reconnecting')
  const results = Promise.allSettled([sent, ada.set('b', 1, patient)])
  await ada.leave()
  expect(await results).toMatchObject([{ reason: { retry: 'unknown' } }, { reason: { retry: 'never' } }])
})
