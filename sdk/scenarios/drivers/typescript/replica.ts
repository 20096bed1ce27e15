// The Node program of TestReplicas, which describes what it does.
import { once } from 'node:events'
import { basename } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ConclaveError, createBackend, type Load, type ServedRoom } from '@conclave/server'
import { nodeFetch } from '../../../built/packages/server/node.js'

const [prefix, capacity] = process.argv.slice(2) as [string, string]
const say = (event: string, room = '-') => console.log(event, room, Date.now())
const aborted = async (signal: AbortSignal) => signal.aborted || once(signal, 'abort')

function on(name: NodeJS.Signals): AbortSignal {
  const received = new AbortController()
  process.on(name, () => received.abort())
  return received.signal
}

const [cancel, drain, hangUp] = [on('SIGINT'), on('SIGTERM'), on('SIGUSR2')]
const hungUp = aborted(hangUp)
drain.addEventListener('abort', () => say('draining'))

let tiredStarts = 0

async function serve(room: string, held: ServedRoom, signal: AbortSignal): Promise<unknown> {
  const write = () => held.store.set('agent', { pid: process.pid, fence: held.fence })
  signal.addEventListener('abort', () => {
    if (['session_ended', 'not_holder'].includes(signal.reason.code)) say('gone', room)
    say('stopped', room)
  })
  switch (basename(room)) {
    case 'blocks':
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 250)
      break
    case 'tires':
      if (++tiredStarts !== 4) return
      await sleep(61_000)
      return say('tired', room)
    case 'bills':
    case 'lingers':
      await held.room().end()
      await sleep(500, undefined, { signal })
      say('saved', room)
      return basename(room) === 'lingers' && aborted(signal)
    case 'writes':
      for (;;) {
        await Promise.any([write()])
        await sleep(50)
      }
    case 'listens':
      for await (const { data } of held.listen('question', { after: process.env.AFTER })) say('heard', `${room}/${data}`)
      return
    case 'returns':
      setTimeout(() => write().catch(() => undefined), 500) // it finds the lock released, which is no loss
      return
    case 'fails':
      throw new Error('out of order')
    case 'stalls':
      await hungUp
      try {
        return await held.room().end()
      } catch (error) {
        if (error instanceof ConclaveError && error.code === 'stale_fence') say('refused', room)
        return
      }
    case 'quiet':
      return aborted(signal)
    case 'polite':
      await Promise.all([aborted(signal), hungUp])
      return write()
  }
  while (!hangUp.aborted) {
    signal.throwIfAborted()
    await write()
    await aborted(AbortSignal.any([signal, hangUp, AbortSignal.timeout(5_000)]))
  }
  return held.room().end()
}

function handle(room: string, held: ServedRoom, signal: AbortSignal): Promise<unknown> {
  say('serving', room)
  if (basename(room) === 'crashes') throw new Error('out of order')
  return serve(room, held, signal)
}

const { CONCLAVE_SERVER, CONCLAVE_KEY, CONCLAVE_SECRET, LOCK_KEY, OPTIONS } = process.env
const key = { id: CONCLAVE_KEY!, secret: CONCLAVE_SECRET! }
const backend = createBackend({ servers: CONCLAVE_SERVER!, key, fetch: nodeFetch })
say('ready')
try {
  const onLoad = ({ serving, waiting }: Load) => say('load', `${prefix}${serving}+${waiting}`)
  const options = { capacity: Number(capacity), key: LOCK_KEY || undefined, onLoad, drain, signal: cancel }
  await backend.serveRooms(prefix, handle, { ...options, ...JSON.parse(OPTIONS || '{}') })
  say('drained')
} catch (error) {
  if (error !== cancel.reason) console.error(`${error}`)
  say(error === cancel.reason ? 'cancelled' : 'failed')
}
