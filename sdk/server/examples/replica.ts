// The program of "One owner for each room" in the guide "Backends and cron jobs". Start it several times, open rooms
// whose names begin with "calls/", and kill one of the processes.
import { once } from 'node:events'
import { createBackend, type RoomHandler } from '@conclave/server'
import { nodeFetch } from '@conclave/server/node'

const key = { id: process.env.CONCLAVE_KEY!, secret: process.env.CONCLAVE_SECRET! }
const backend = createBackend({ servers: process.env.CONCLAVE_SERVER!, key, fetch: nodeFetch })

/** Stands for a voice agent or a game. */
const answerCall: RoomHandler = async (room, held, signal) => {
  console.log('serving', room)
  await held.store.set('agent', { pid: process.pid, fence: held.fence })
  if (!signal.aborted) await once(signal, 'abort')
}

const deploy = new AbortController()
process.once('SIGTERM', () => deploy.abort())
await backend.serveRooms('calls/', answerCall, { capacity: 100, drain: deploy.signal })
