// What the scenarios of H15 cannot show: the limits of seals, their tokens, and a node that is really paused.
import { AsyncLocalStorage } from 'node:async_hooks'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { Cluster } from '../../test/cluster.js'
import { type BackendOptions, createBackend } from '../src/index.js'
import { maxSeals } from '../src/seals.js'

afterEach(() => vi.useRealTimers())

const refusal = (code: string, retry = 'never') => Response.json({ code, retry, detail: code }, { status: 400 })
const sealed = () => Response.json({ sealed: 1 })
const range = (length: number) => Array.from({ length }, (_, i) => i)

/** Returns a node at which a write of the value `lost` ends with an unknown outcome, and all others succeed. */
function losingNode(seal: (token: string | null) => Response | Promise<Response>, options?: Partial<BackendOptions>) {
  const writes: string[] = []
  const seals: string[][] = []
  const fetch = async (url: string, init: RequestInit) => {
    const headers = new Headers(init.headers)
    if (url.endsWith('/batch')) return new Response('', { status: 404 })
    if (url.endsWith('/seals')) {
      seals.push(JSON.parse(`${init.body}`).keys)
      return seal(headers.get('Authorization'))
    }
    const key = headers.get('Idempotency-Key')!
    const isRepeat = writes.includes(key)
    if (!isRepeat) writes.push(key)
    if (!`${init.body}`.includes('lost')) return Response.json({ applied: true, rev: 1, results: [{}] })
    return isRepeat ? refusal('forbidden') : new Response('', { status: 502 })
  }
  const backend = createBackend({ servers: 'http://node.test', fetch, timeout: 120_000, ...options })
  const abandon = (room: string) =>
    expect(backend.room(room).set('k', 'lost')).rejects.toMatchObject({ code: 'unknown_outcome' })
  return { backend, abandon, writes, seals }
}

const after = (key: string, steps: number) => key.replace(/\d+$/, number => `${Number(number) + steps}`)

test('a sequence is lent again only after its seal, and other rooms do not wait', async () => {
  let respond!: (response: Response) => void
  const response = new Promise<Response>(resolve => {
    respond = resolve
  })
  const { backend, abandon, writes, seals } = losingNode(() => response)
  await abandon('r')
  expect(seals).toEqual([[after(writes[0]!, 1)]])
  const waiting = backend.room('r').set('other', 1)
  await backend.room('elsewhere').set('k', 1)
  expect(writes).toHaveLength(2)
  expect(writes[1]!.split('~')[1]).not.toBe(writes[0]!.split('~')[1])
  respond(sealed())
  await waiting
  expect(writes[2]).toBe(after(writes[0]!, 2))
})

test('a seal whose token has expired gets a new one in the context of its write', async () => {
  const tenants = new AsyncLocalStorage<string>()
  const seen: unknown[] = []
  let signed = 0
  const { backend, abandon } = losingNode(token => (seen.push(token) === 1 ? refusal('unauthenticated') : sealed()), {
    token: () => `${tenants.getStore()}-${++signed}`,
  })
  await tenants.run('a', () => abandon('r'))
  await vi.waitUntil(() => seen.length === 2)
  expect(seen).toEqual(['Bearer a-2', 'Bearer a-3'])
  await backend.room('r').set('k', 1)
})

test('a backend keeps a bounded number of seals, for ten minutes, and sends many at once', async () => {
  const { backend, abandon, seals } = losingNode(() => refusal('unavailable', 'safe'))
  await abandon('oldest')
  await Promise.all(range(maxSeals).map(i => abandon(`room ${i}`)))
  await backend.room('oldest').set('k', 1)
  await vi.waitUntil(() => seals.some(keys => keys.length === 256), 60_000)
  expect(seals.every(keys => keys.length <= 256)).toBe(true)
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 600_000 })
  await backend.room('room 7').set('k', 1)
}, 120_000)

test('a pending seal keeps no process from exiting', async () => {
  const program = `
    import { createBackend } from '@conclave/server'
    const fetch = async url => (console.log(url), new Response('', { status: 502 }))
    await createBackend({ servers: 'http://node.test', fetch, timeout: 50 }).room('r').set('k', 1).catch(() => {})`
  const options = { cwd: import.meta.dirname, timeout: 60_000 }
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', program], options)
  expect(stdout).toContain('/v1/seals')
}, 120_000)

test('writes that a paused node holds are not applied after a later one', async () => {
  const cluster = await Cluster.start()
  onTestFinished(() => cluster.stop())
  const paused = ((await cluster.leader()) + 1) % 3
  const [held, healthy] = [cluster.servers[paused]!, cluster.servers[(paused + 1) % 3]!]
  const late: Promise<Response>[] = []
  // Like a load balancer, this sends some requests to the paused node, and keeps them open after the client has left.
  const fetch = (url: string, init: RequestInit) => {
    if (!`${init.body}`.includes('running')) return globalThis.fetch(url, init)
    late.push(globalThis.fetch(url.replace(healthy, held), { ...init, signal: undefined }))
    return new Promise<Response>((_, reject) => init.signal?.addEventListener('abort', reject))
  }
  const [hasty, patient] = [300, 120_000].map(timeout => createBackend({ servers: healthy, fetch, timeout }).room('job'))
  await patient!.open()
  cluster.pause(paused)
  const abandoned = await Promise.allSettled([hasty!.set('status', 'running'), hasty!.set('step', 'running')])
  expect(abandoned).toMatchObject(Array(2).fill({ reason: { code: 'unknown_outcome' } }))
  await patient!.set('status', 'done')
  cluster.pause(paused, false)
  await Promise.all(late)
  expect([await patient!.get('status'), await patient!.get('step')]).toEqual(['done', undefined])
}, 120_000)

test('a sequence that got no memory is lent last', async () => {
  const keys: string[] = []
  const fetch = async (url: string, init: RequestInit) => {
    if (url.endsWith('/batch')) return new Response('', { status: 404 })
    if (!url.includes('/full/')) {
      keys.push(new Headers(init.headers).get('Idempotency-Key')!)
      return Response.json({ applied: true, rev: 1, results: [{}] })
    }
    await written
    return Response.json({ code: 'limit_exceeded', retry: 'never', details: { limit: 'request_memory' } }, { status: 413 })
  }
  const backend = createBackend({ servers: 'http://node.test', fetch })
  const written = backend.room('r').set('k', 1)
  await expect(backend.room('full').set('k', 1)).rejects.toMatchObject({ code: 'limit_exceeded' })
  await backend.room('r').set('k', 1)
  expect(keys[1]).toBe(after(keys[0]!, 1))
})
