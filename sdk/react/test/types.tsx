// Compiled by `npm run check`, and never run: with a RoomType, mistakes in any hook must not compile.
import type { Room } from '@conclave/client'
import { expectTypeOf } from 'vitest'
import { createRoomHooks, type RoomType } from '../src/index.js'

type Poker = RoomType<{
  state: {
    open: boolean
    [vote: `vote/${string}`]: number
    [seat: `seat/${number}`]: string
    [hand: `hands/${string}`]: true
  }
  presence: { x: number }
  messages: { chat: { text: string } }
  peerData: { color: string }
  roles: 'host' | 'guest'
}>

const typed = createRoomHooks<Poker>()
const plain = createRoomHooks<{ open?: boolean }>()

export function Typed() {
  expectTypeOf(typed.useValue('vote/ada')[0]).toEqualTypeOf<number>()
  expectTypeOf(typed.useEntries('vote/')[0]!.value).toEqualTypeOf<number>()
  expectTypeOf(typed.useClaim('seat/1').holder?.role).toEqualTypeOf<'host' | 'guest' | undefined>()
  expectTypeOf(typed.useOthers()[0]!.data).toEqualTypeOf<{ color: string } | undefined>()
  expectTypeOf(typed.usePresence()[0].get('p1')).toEqualTypeOf<{ x: number } | undefined>()
  typed.useMessage('chat', data => expectTypeOf(data).toEqualTypeOf<{ text: string }>())
  typed.useQueue('hands')
  expectTypeOf(typed.useMessages('chat').messages[0]!.data).toEqualTypeOf<{ text: string }>()
  // @ts-expect-error: text is missing
  void typed.useMessages('chat').send({})
  // @ts-expect-error: no such prefix
  typed.useTally('vtoe/')
  // @ts-expect-error: no such key
  typed.useClaim('saet/1')
  // @ts-expect-error: no such key
  typed.useLock('opne')
  // @ts-expect-error: no such prefix
  typed.useEntries('vtoe/')
  // @ts-expect-error: no such key family
  typed.useQueue('hnads')
  // @ts-expect-error: no such topic
  typed.useMessage('caht', () => undefined)
  // @ts-expect-error: x is a number
  typed.usePresence()[1]({ x: 'left' })
  // @ts-expect-error: no such field
  void typed.useSelf()[1]({ data: { colour: 'red' } })
  // @ts-expect-error: the color is a string
  return <typed.RoomProvider room="table" defaults={{ open: true }} data={{ color: 1 }} />
}

/** With a plain state type, names are free, and type arguments say what the data is. */
export function Plain() {
  plain.useRoom() satisfies Room
  plain.useClaim('anything')
  plain.useEntries('anything/')
  plain.useMessage<string>('chat', data => expectTypeOf(data).toEqualTypeOf<string>())
  expectTypeOf(plain.usePresence<number>()[0].get('p1')).toEqualTypeOf<number | undefined>()
  expectTypeOf(plain.useQueue<string>('hands').list[0]!.data).toEqualTypeOf<string>()
}
