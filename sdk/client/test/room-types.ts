// Compiled by `npm run check`, and never run: with a RoomType, mistakes in any part of a room must not compile.
import { expectTypeOf } from 'vitest'
import type { BaseOptions, Claim, Peer, Room, RoomOptions, RoomType, Store } from '../src/index.js'
import { joinRoom } from '../src/index.js'

type Poker = RoomType<{
  state: {
    open: boolean
    endsAt?: number
    [vote: `vote/${string}`]: number
    [seat: `seat/${number}`]: string
    [note: `board/${string}/note/${string}`]: { text: string }
  }
  presence: { x: number; y: number }
  messages: { chat: { text: string }; ping: null; [reaction: `reaction/${string}`]: number }
  peerData: { color: string }
  roles: 'host' | 'guest'
  locks: 'export'
}>

// @ts-expect-error: no such part
export type Misspelt = RoomType<{ state: object; mesages: { chat: string } }>

export async function keys(room: Room<Poker>, board: string) {
  expectTypeOf(room.get('open')).toEqualTypeOf<boolean>()
  expectTypeOf(room.entries('vote/')[0]!.value).toEqualTypeOf<number>()
  expectTypeOf(room.entries('seat/')[0]!.key).toEqualTypeOf<`seat/${number}`>()
  expectTypeOf(room.entries(`board/${board}/note/`)[0]!.value).toEqualTypeOf<{ text: string }>()
  expectTypeOf(room.claim('seat/1').holder?.data).toEqualTypeOf<{ color: string } | undefined>()
  room.entries('')
  await room.lock('export', () => room.lockOf('open'))
  // @ts-expect-error: no such key
  room.claim('saet/1')
  // @ts-expect-error: seats have numbers
  room.claim('seat/one')
  // @ts-expect-error: no such prefix
  room.entries('vtoe/')
  // @ts-expect-error: no such lock
  await room.lock('exprot', () => 0)
  // @ts-expect-error: votes are numbers
  await room.set('vote/ada', 'five')
}

export async function people(room: Room<Poker>) {
  await room.send('chat', { text: 'Hi' }, { to: { roles: ['host'] } })
  await room.send('reaction/clap', 1)
  room.onMessage('chat', (data, from) => {
    expectTypeOf(data).toEqualTypeOf<{ text: string }>()
    expectTypeOf(from.data).toEqualTypeOf<{ color: string } | undefined>()
  })
  expectTypeOf(room.presence.get('p1')).toEqualTypeOf<{ x: number; y: number } | undefined>()
  expectTypeOf(room.others[0]!.role).toEqualTypeOf<'host' | 'guest'>()
  await room.setRole('p1', 'host')
  // @ts-expect-error: no such topic
  await room.send('caht', { text: 'Hi' })
  // @ts-expect-error: the data of another topic
  await room.send('chat', null)
  // @ts-expect-error: no such role
  await room.send('ping', null, { to: { roles: ['hots'] } })
  // @ts-expect-error: no such topic
  room.onMessage('caht', () => undefined)
  // @ts-expect-error: the data is not a number
  room.onMessage('chat', (n: number) => n)
  // @ts-expect-error: y is missing
  room.setPresence({ x: 1 })
  // @ts-expect-error: no such field
  await room.setSelf({ data: { colour: 'red' } })
  // @ts-expect-error: no such role
  await room.setRole('p1', 'hots')
}

export async function options() {
  await joinRoom<Poker>('table', { defaults: { open: true }, data: { color: 'red' } })
  // @ts-expect-error: open needs a default
  await joinRoom<Poker>('table', {})
  // @ts-expect-error: the color is a string
  await joinRoom<Poker>('table', { defaults: { open: true }, data: { color: 1 } })
  // Parts that are left out are not checked.
  const room = await joinRoom<RoomType<{ state: { n?: number } }>>('table', { data: 1 })
  await room.send('anything', 1)
  room.onMessage<number>('anything', n => n + 1)
}

/** A plain state type checks only keys and values, even if its keys are named like the parts of a RoomType. */
export async function plain(room: Room<{ state: string; messages: string[] }>, name: string) {
  expectTypeOf(room.get('messages')).toEqualTypeOf<string[]>()
  expectTypeOf(room.self).toEqualTypeOf<Peer | undefined>()
  room.onMessage<string>(name, data => expectTypeOf(data).toEqualTypeOf<string>())
  room.entries(name)
  const claim: Claim = room.claim(name)
  await room.send(name, 1)
  return [claim, room satisfies Room<any>, room satisfies Store<any>]
}

/** Code that works with any room keeps compiling. */
export async function generic<S extends object, T>(room: Room<S>, name: string, data: T) {
  room.onMessage<T>(name, received => received satisfies T)
  room.onMessage('chat', received => received.text)
  room.setPresence(data)
  room.entries('vote/')
  const peers: readonly Peer[] = room.peers
  const claim: Claim = room.claim('seat')
  await room.setSelf({ data })
  await room.lock(name, () => room.send(name, data, { to: { roles: [name] } }))
  return [peers, claim]
}

/** Options that are passed on say nothing about the room's type. */
export async function passedOn<S extends { n?: number }>(options: BaseOptions, own: RoomOptions<S>) {
  expectTypeOf(await joinRoom('any', options)).toEqualTypeOf<Room>()
  return [joinRoom<{ n?: number }>('plain', options), joinRoom<S>('generic', own)]
}

export async function newerCalls(room: Room<Poker>) {
  await room.transact((_, tx) => {
    expectTypeOf(tx.entries('vote/')[0]!.value).toEqualTypeOf<number>()
    // @ts-expect-error: no such prefix
    tx.entries('vtoe/')
    // @ts-expect-error: no such prefix
    tx.deletePrefix('vtoe/')
  })
  expectTypeOf(room.messages('chat')[0]!.data).toEqualTypeOf<{ text: string }>()
  expectTypeOf(await room.read('vote/ada')).toEqualTypeOf<number>()
  // @ts-expect-error: no such topic
  room.messages('caht')
  // @ts-expect-error: no such prefix
  room.onTally('vtoe/', () => undefined)
  const defaults = { open: true }
  await joinRoom<Poker>('table', { defaults, keep: { chat: 9 }, watch: { keys: ['open', 'seat/*'], topics: ['chat'] } })
  // @ts-expect-error: no such key
  await joinRoom<Poker>('table', { defaults, watch: { keys: ['saet/*'] } })
  // @ts-expect-error: no such topic
  await joinRoom<Poker>('table', { defaults, keep: { caht: 9 } })
}

export const typedAsAny = (room: Room<Poker>) => [room satisfies Room<any>, generic(room, 'chat', 1)]
export const plainAsUntyped = (room: Room<{ n: number }>): Room => room
