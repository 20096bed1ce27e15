import type { Backend, RoomType, SetOptions } from '../src/index.js'

/** This only has to compile. */
export async function types(backend: Backend) {
  type Poll = RoomType<{ state: { open: boolean; [vote: `vote/${string}`]: number }; messages: { chat: string } }>
  const room = backend.room<Poll>('poll')
  const votes: number[] = await room.transact(async tx => (await tx.entries('vote/')).map(vote => vote.value))
  // @ts-expect-error the value has another type
  await room.set('open', votes)
  // @ts-expect-error no key has this prefix
  await room.transact(tx => tx.deletePrefix('vtoe/'))
  const entry = await room.entry('open')
  await room.set('open', true, { ifRev: entry?.rev ?? 0, ttl: undefined })
  await room.set('open', true, {} as SetOptions)
  // @ts-expect-error the condition may be absent
  await room.set('open', true, { ifRev: entry?.rev })
  // @ts-expect-error the condition may be absent
  await room.add('vote/ada', 1, { min: 0, ifRev: entry?.rev })
  // @ts-expect-error there is no such option
  await room.delete('open', { rev: 1 })
  // @ts-expect-error the session may be absent
  await room.end({ session: (await room.info())?.session })
  // @ts-expect-error there is no such topic
  await room.send('caht', 'hello')
}
