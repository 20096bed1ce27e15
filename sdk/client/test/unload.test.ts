// @vitest-environment jsdom
import { expect, test } from 'vitest'
import { patient, stage, until } from './people.js'

const { enter } = stage()
const asks = () => !window.dispatchEvent(new Event('beforeunload', { cancelable: true }))

test('the browser asks before it unloads a page only while a write waits for the connection', async () => {
  const [ada, proxy] = await enter()
  const online = ada.set('k', 1)
  expect(asks()).toBe(false)
  await online
  proxy.down = true
  proxy.cut()
  await until(() => ada.status === 'reconnecting')
  expect(asks()).toBe(false)
  const offline = ada.set('k', 2, patient)
  expect(asks()).toBe(true)
  proxy.heal()
  await offline
  expect(asks()).toBe(false)
})
