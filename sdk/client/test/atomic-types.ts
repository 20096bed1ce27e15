// The compiler checks this file. It never runs.
import type { Room } from '../src/index.js'

declare const room: Room<{ n?: number; tags: string[]; poll: { title: string; votes: Record<string, number> } }>
declare const choice: string

void (room.add('n', 1, { max: 3 }) satisfies Promise<number>)
void room.add('poll', 1, { path: ['votes', choice] })
void room.append('tags', ['a'], { unique: true, maxLength: 3 })
void room.update('poll', { title: 'Lunch' })
// @ts-expect-error: not a number
void room.add('tags', 1)
// @ts-expect-error: not a number
void room.add('poll', 1, { path: ['title'] })
// @ts-expect-error: no such field
void room.transact((_, tx) => tx.add('poll', 1, { path: ['vote', choice] }))
// @ts-expect-error: not a string
void room.remove('tags', [1])
// @ts-expect-error: no such field
void room.update('poll', { name: 'Lunch' })
