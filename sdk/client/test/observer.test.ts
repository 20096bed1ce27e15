// An observer outlives sessions. Its writes belong to the session of its local copy.
import { expect, test } from 'vitest'
import type { FaultProxy } from '../../test/proxy.js'
import type { Room } from '../src/index.js'
import { stage, until } from './people.js'

const { enter, http } = stage()
const observe = () => enter({ observe: true, deadline: Infinity })
const ended = { code: 'session_ended' }

/** Ends the room's session if it has one, and starts another. */
async function nextSession(): Promise<string> {
  await http('DELETE', '')
  const response = await http('PUT', '', '{"lasting":true}')
  return ((await response.json()) as { session: string }).session
}

async function seeNextSession(room: Room): Promise<void> {
  const session = await nextSession()
  await until(() => room.session === session)
}

async function disconnect(room: Room, proxy: FaultProxy): Promise<void> {
  proxy.down = true
  proxy.cut()
  await until(() => room.status === 'reconnecting')
}

test('a waiting write does not land in the next session', async () => {
  const [room, proxy] = await observe()
  await seeNextSession(room)
  await disconnect(room, proxy)
  const refused = expect(room.set('late', true)).rejects.toMatchObject(ended)
  await nextSession()
  proxy.heal()
  await refused
  expect(await room.read('late')).toBeUndefined()
})

test('a waiting write lands in a session that began after the observer had connected', async () => {
  await nextSession()
  const [room, proxy] = await observe()
  await seeNextSession(room)
  await disconnect(room, proxy)
  const write = room.set('waited', true)
  proxy.heal()
  await write
  expect(await room.read('waited')).toBe(true)
})

test('a transaction with 128 conditions stays in its session too', async () => {
  await nextSession()
  const [room, proxy] = await observe()
  const write = (key: string) =>
    room.transact(state => {
      for (let i = 0; i < 128; i++) if (state[`absent/${i}`]) return
      state[key] = true
    })
  await write('early')
  proxy.beforeWrite = () => {
    proxy.beforeWrite = undefined
    return nextSession()
  }
  await expect(write('late')).rejects.toMatchObject(ended)
  expect(await room.read('late')).toBeUndefined()
})

test('a write that is slow on its way does not land in the next session, nor does the one behind it', async () => {
  await nextSession()
  const [room, proxy] = await observe()
  const behind = new Promise(resolve => {
    proxy.beforeWrite = () => {
      proxy.beforeWrite = undefined
      resolve(room.set('behind', true))
      return nextSession()
    }
  })
  const outcomes = await Promise.allSettled([room.set('slow', true), behind])
  expect(outcomes).toMatchObject([{ reason: ended }, { reason: ended }])
  await until(() => room.session)
  await room.set('new', true)
  expect(room.getState()).toEqual({ new: true })
})
