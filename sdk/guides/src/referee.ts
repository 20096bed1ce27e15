// referee.ts, in your backend
import { setTimeout as sleep } from 'node:timers/promises'
import { openRoom, type Room, type RoomOptions } from '@conclave/client'
import type { Backend } from '@conclave/server'

export interface Quiz {
  [question: `question/${string}`]: string
  [solution: `solution/${string}`]: string
  [answer: `answer/${string}`]: string // answer/USER/QUESTION
  [verdict: `verdict/${string}`]: 'right' | 'wrong' // verdict/USER/QUESTION
  [score: `score/${string}`]: number
}

type Connection = Pick<RoomOptions<Quiz>, 'servers' | 'WebSocket'>

/** Marks and scores an answer, unless it has a verdict by the time of the commit. */
export function judge(room: Room<Quiz>, id: string): Promise<void> {
  const slash = id.lastIndexOf('/')
  const [user, question] = [id.slice(0, slash), id.slice(slash + 1)]
  return room.transact((state, tx) => {
    const answer = state[`answer/${id}`]
    if (answer === undefined || state[`verdict/${id}`]) return
    const right = answer === state[`solution/${question}`]
    state[`verdict/${id}`] = right ? 'right' : 'wrong'
    if (right) tx.add(`score/${user}`, 1)
  }, { optimistic: false })
}

/** Judges the answers that a room has, and each new one, up to 16 at a time. */
function judgeAnswers(room: Room<Quiz>): void {
  const waiting = new Set<string>()
  let workers = 0
  async function work() {
    workers++
    for (const id of waiting) {
      if (room.status === 'closed') break
      waiting.delete(id)
      await judge(room, id).catch(async error => {
        console.error(room.name, error)
        await sleep(1_000)
        waiting.add(id)
      })
    }
    workers--
  }
  function enqueue(key: string) {
    const id = key.slice('answer/'.length)
    if (!key.startsWith('answer/') || room.get(`verdict/${id}`)) return
    waiting.add(id)
    if (workers < 16) void work()
  }
  room.onEvent(event => {
    if (event.type === 'put') enqueue(event.key)
  })
  // A snapshot comes at the start, and in place of the events of a long outage.
  room.onSnapshot(() => {
    for (const { key } of room.entries('answer/')) enqueue(key)
  })
}

/** Observes every quiz that has a session, until the signal aborts. */
async function observeQuizzes(backend: Backend, connection: Connection, signal: AbortSignal): Promise<void> {
  const observed = new Map<string, Room<Quiz>>()
  try {
    for (;;) {
      const live = new Set((await backend.rooms('quiz-')).map(({ room }) => room))
      for (const [name, room] of observed) {
        if (live.has(name) && room.status !== 'closed') continue
        observed.delete(name)
        await room.leave()
      }
      // Opening thousands of sockets at once would delay the renewal of the lock.
      for (const name of [...live].filter(name => !observed.has(name)).slice(0, 100)) {
        const token = () => backend.signToken({ user: 'referee', role: 'server', room: name })
        const room = openRoom<Quiz>(name, { ...connection, token, observe: true })
        observed.set(name, room)
        judgeAnswers(room)
      }
      await sleep(1_000, undefined, { signal })
    }
  } finally {
    await Promise.all(Array.from(observed.values(), room => room.leave()))
  }
}

/** Run this in each instance. One judges, and the others wait to take over. */
export async function referee(backend: Backend, connection: Connection): Promise<never> {
  const referees = backend.room('referees', { lasting: true })
  for (;;) {
    await referees
      .fenced('quiz', ({ signal }) => observeQuizzes(backend, connection, signal), { ttl: 5_000, wait: Infinity })
      .catch(console.error)
    await sleep(1_000)
  }
}
