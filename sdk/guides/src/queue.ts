// queue.ts
import { joinRoom, type Room, type Store } from '@conclave/client'

export interface State {
  [job: `job/${string}`]: string | undefined
  [result: `result/${string}`]: string | undefined
}

export const options = { servers: 'http://127.0.0.1:7400', lasting: true }
export const join = (name: string) => joinRoom<State>('jobs', { ...options, name })

// A repeat adds nothing, even if the job is done.
export const addJob = (room: Room<State>, id: string, task: string) =>
  room.transact(state => {
    if (!(`result/${id}` in state)) state[`job/${id}`] ??= task
  })

export const doNextJob = async (room: Room<State>, run: (task: string) => Promise<string>) => {
  for (const { key: job } of room.entries('job/')) {
    const tried = room.fenced(job, ({ store }) => finish(store, job, run), { wait: 0 })
    const done = await tried.catch(e => {
      if (e.code !== 'locked') throw e // otherwise another worker has this job
    })
    if (done) return true
  }
  return false
}

const finish = async (store: Store<State>, job: `job/${string}`, run: (task: string) => Promise<string>) => {
  const task = store.get(job)
  if (task === undefined) return false // another worker has just done it
  const result = await run(task)
  // This is refused with `stale_fence` if the lock was lost.
  await store.transact(state => {
    delete state[job]
    state[`result/${job.slice('job/'.length)}`] = result
  })
  return true
}
