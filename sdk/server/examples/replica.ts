// The agent of "One owner for each room" in the guide "Backends and cron jobs". It answers each message on the topic
// "question" with streamed text. "human" makes it hand the call over, and "bye" ends the room.
import { setTimeout as sleep } from 'node:timers/promises'
import { createBackend, type RoomHandler, type ServedRoom } from '@conclave/server'
import { nodeFetch } from '@conclave/server/node'

/** The agent's state. It is in the room, where a successor finds it. `to` is the id of the question. */
type Answer = { to?: string; text: string; count: number }

/** It listens instead of joining, because a peer would keep the room alive after the caller has left. */
const converse: RoomHandler = async (room, held, signal) => {
  const call = held.room()
  const last: Answer = (await call.get('answer')) ?? { text: '', count: 0 }
  for await (const { id, data } of held.listen('question', { after: last.to })) {
    last.to = id
    if (data === 'human') {
      await call.transact(tx => {
        tx.set('phase', 'human')
        tx.set('answer', last)
      })
      return saveResult(room, last, signal)
    }
    if (data === 'bye') {
      await call.end()
      return saveResult(room, last, signal)
    }
    // A handler that fails on a kept message would fail again in every replica, so it accepts any data.
    last.text = await streamAnswer(held, typeof data === 'string' ? data : JSON.stringify(data))
    last.count++
    await call.set('answer', last)
  }
}

/** Stands for a language model. Each message has the whole text so far, so a lost one does no harm. */
async function streamAnswer(held: ServedRoom, question: string): Promise<string> {
  let text = ''
  for (const word of `You said: ${question}`.split(/\s+/)) {
    await sleep(50, undefined, { signal: held.signal })
    text = `${text} ${word}`.trim()
    await held.room().send('partial', text, { ephemeral: true }).catch(() => undefined)
  }
  return text
}

/** Stands for a write to your database. */
async function saveResult(room: string, last: Answer, signal: AbortSignal): Promise<void> {
  await sleep(50, undefined, { signal })
  console.log(`saved ${room} with ${last.count} answers`)
}

const key = { id: process.env.CONCLAVE_KEY!, secret: process.env.CONCLAVE_SECRET! }
const backend = createBackend({ servers: process.env.CONCLAVE_SERVER!, key, fetch: nodeFetch })
const deploy = new AbortController()
process.on('SIGTERM', () => deploy.abort()) // with `once`, a second signal would end the calls
await backend.serveRooms('calls/', converse, { capacity: 100, when: { phase: 'agent' }, drain: deploy.signal })
