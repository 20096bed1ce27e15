// The backend of the breakout guide, under the policy that its page prints.
import { joinRoom } from '@conclave/client'
import { createBackend } from '@conclave/server'
import { expect, onTestFinished, test } from 'vitest'
import { Network } from '../../test/flaky.js'
import { clusterWithTokens, secret, setPolicy } from '../../test/tokens.js'
import { gather, move, start, tokenFor } from '../src/breakout-backend.js'
import { policies, until } from './printed.js'

test('guests enter only their own group, whose notes are gathered once', async () => {
  const cluster = await clusterWithTokens()
  onTestFinished(() => cluster.stop())
  await setPolicy(cluster, 'standup*', policies.get('breakout')!)
  const backend = createBackend({ servers: cluster.servers, key: { id: 'app', secret }, timeout: 60_000 })
  const enter = (room: string, token: string) =>
    joinRoom<any>(room, { servers: cluster.servers, token, WebSocket: new Network().WebSocket, timeout: 60_000 })
  await start(backend, ['ada'])
  await move(backend, 'ada', undefined, 'blue')

  const token = await tokenFor(backend, 'ada', 'guest')
  for (const room of ['standup:red', 'minutes']) await expect(enter(room, token)).rejects.toMatchObject({ code: 'forbidden' })
  const blue = await enter('standup:blue', token)
  await move(backend, 'ada', 'blue', 'red')
  await expect(move(backend, 'ada', 'blue', 'red')).rejects.toThrow('somebody else has moved')
  await until(() => blue.status === 'closed')
  const red = await enter('standup:red', token)
  await red.set('notes', 'Ship it')
  await backend.room('standup:red').set('closed', true)
  await expect(red.set('notes', 'Too late')).rejects.toMatchObject({ code: 'forbidden' })
  await red.leave()
  expect(await backend.room('standup:red').info()).toMatchObject({ lasting: true })

  await gather(backend)
  await expect(gather(backend)).rejects.toMatchObject({ code: 'session_ended' })
  const minutes = backend.room('minutes')
  expect([await minutes.get('notes/red'), await minutes.get('notes/blue')]).toEqual(['Ship it', ''])
  expect(await minutes.info()).toMatchObject({ lasting: true })
  expect(await backend.rooms('standup:')).toEqual([])
  expect(await backend.room('standup').get('breakout/red')).toEqual([]) // or her page would be refused there

  await start(backend, ['ada'])
  await move(backend, 'ada', undefined, 'red')
  await (await enter('standup:red', token)).leave()
})
