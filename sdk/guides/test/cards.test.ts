import { joinRoom } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import WebSocket from 'ws'
import { binary } from '../../test/cluster.js'
import { revealCards } from '../src/cards.js'
import { roomUnder, until } from './printed.js'

const conclave = await startConclave({ binary: binary() })
afterAll(conclave.stop)

test('a host reveals 300 hidden cards, and a guest has all of them when the flag arrives', async () => {
  const guest = {
    join: true,
    read: ['open', 'revealed', 'card/*', 'draft/$user/*'],
    write: { key: 'draft/$user/*', while: { open: true } },
  }
  const name = await roomUnder(conclave, { roles: { host: { all: true }, guest } })
  const enter = (user: string, role: string) =>
    joinRoom(name, { servers: conclave.servers, token: conclave.tokenFor(user, role), WebSocket, deadline: 60_000 })
  const [host, ada, bob] = [await enter('host', 'host'), await enter('ada', 'guest'), await enter('bob', 'guest')]
  onTestFinished(() => host.end())
  await host.set('open', true)
  await Promise.all(Array.from({ length: 300 }, (_, i) => ada.set(`draft/ada/${i}`, 'x'.repeat(500))))
  expect(bob.entries('draft/')).toEqual([])

  let seen: number | undefined
  bob.subscribe('revealed', revealed => {
    if (revealed) seen ??= bob.entries('card/ada/').length
  })
  await revealCards(host)
  await until(() => seen !== undefined)
  expect(seen).toBe(300)
  await expect(ada.set('draft/ada/late', 'x')).rejects.toMatchObject({ code: 'forbidden' })
}, 120_000)
