import type { Backend, RoomType } from '../src/index.js'

/** This only has to compile. */
export async function types(backend: Backend) {
  type Poll = RoomType<{ state: { open: boolean; [vote: `vote/${string}`]: number }; messages: { chat: string } }>
  const room = backend.room<Poll>('poll')
  const votes: number[] = await room.transact(async tx => (await tx.entries('vote/')).map(vote => vote.value))
  // @ts-expect-error the value has another type
  await room.set('open', votes)
  // @ts-expect-error no key has this prefix
  await room.transact(tx => tx.deletePrefix('vtoe/'))
  // @ts-expect-error there is no such topic
  await room.send('caht', 'hello')
}
