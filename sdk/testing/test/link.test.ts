// @vitest-environment node
import { joinRoom } from '@conclave/client'
import { createBackend } from '@conclave/server'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import WebSocket from 'ws'
import { hasBrowser, serveFiles, startBrowser } from '../../test/browser.js'
import { binary } from '../../test/cluster.js'
import { startConclave } from '../src/index.js'

const conclave = await startConclave({ binary: binary() })
afterAll(conclave.stop)
const patiently = { timeout: 60_000 }
const token = conclave.tokenFor('ada', 'host')
const backend = (servers: string[]) => createBackend({ servers, key: conclave.key, ...patiently })
const direct = backend(conclave.servers)

test('a delay applies to the round trip, and a closed link frees its port', async () => {
  const { servers, close } = await conclave.link({ delay: 150 })
  const start = performance.now()
  expect((await fetch(`${servers[0]}/v1`)).ok).toBe(true)
  expect(performance.now() - start).toBeGreaterThan(100)
  await close()
  await expect(fetch(`${servers[0]}/v1`)).rejects.toThrow()
  await expect(conclave.link({ delay: -1 })).rejects.toThrow(RangeError)
})

test.each(['socket', 'http'])('a write whose response is lost is applied once: %s', async name => {
  const { servers, loseResponses, restore } = await conclave.link({ delay: 20 })
  const room = await joinRoom(name, { servers, token, WebSocket, ...patiently })
  onTestFinished(() => room.leave())
  loseResponses()
  const sum = name === 'http' ? backend(servers).room(name).add('n', 1) : room.add('n', 1, { deadline: 60_000 })
  await expect.poll(() => direct.room(name).get('n'), patiently).toBe(1)
  await expect(fetch(`${servers[0]}/v1`, { signal: AbortSignal.timeout(200) })).rejects.toThrow()
  expect(await Promise.race([sum, 'no outcome'])).toBe('no outcome')
  restore()
  expect([await sum, await direct.room(name).get('n')]).toEqual([1, 1])
})

test.skipIf(!hasBrowser)('a browser is cut off, and comes back', async () => {
  const [browser, files] = [await startBrowser(), await serveFiles(`${import.meta.dirname}/../../client/dist`)]
  onTestFinished(() => browser.close().then(() => void files.close()))
  const { servers, cut, restore } = await conclave.link({ delay: 150 })
  const page = await browser.newPage()
  await page.goto(files.url)
  const options = JSON.stringify({ servers, token, ...patiently })
  await page.evaluate(`conclave.joinRoom('page', ${options}).then(room => void (window.room = room))`)
  cut()
  await page.waitForFunction(`room.status === 'reconnecting'`)
  await page.evaluate(`void room.set('n', 1, { deadline: 60000 })`)
  expect(await direct.room('page').get('n')).toBeUndefined()
  restore()
  await page.waitForFunction('!room.saving')
  expect(await direct.room('page').get('n')).toBe(1)
})
