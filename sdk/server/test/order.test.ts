// The order of one key's writes, with a node that the test controls. The scenarios of H13 use real nodes.
import { AsyncLocalStorage } from 'node:async_hooks'
import { afterEach, expect, test, vi } from 'vitest'
import { type BackendOptions, createBackend } from '../src/index.js'
import { WriteOrder } from '../src/order.js'

afterEach(() => {
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
})

const success = { applied: true, rev: 1, results: [{ value: 1 }], fence: 7, expires_in_ms: 15_000 }
const rateLimited = { code: 'rate_limited', retry: 'safe', detail: 'too fast', details: { retry_after_ms: 1 } }
const tooLarge = { code: 'limit_exceeded', retry: 'never', detail: 'alone', details: { limit: 'batch_bytes' } }
const turn = () => new Promise(setImmediate)
const range = (length: number) => Array.from({ length }, (_, i) => i)
const outcomeOf = (call: Promise<unknown>) => call.then(() => 'ok').catch(error => `${error.code} ${error.retry}`)

interface Script {
  /** Runs before a request is applied. */
  before?: (values: unknown[]) => unknown
  /** Returns the refusal of each write that is not to be applied. */
  refuse?: (values: unknown[]) => (object | undefined)[]
  /** Runs after a request is applied. If it throws, the response is lost. */
  after?: () => unknown
}

/** Returns a node that applies each idempotency key once. A write is known by its value or amount. */
function fakeNode({ before = turn, refuse = () => [], after }: Script = {}) {
  const requests: unknown[][] = []
  const tokens: string[] = []
  const applied = new Map<string, unknown>()
  const fetch = async (path: string, init: RequestInit) => {
    const [headers, body] = [new Headers(init.headers), JSON.parse(`${init.body ?? '{}'}`)]
    const respond = (status: number, body: object) => new Response(JSON.stringify(body), { status })
    if (!/\/(txn|batch)/.test(path)) return respond(200, success)
    const parts: any[] = body.requests ?? [{ body, headers: { 'Idempotency-Key': headers.get('Idempotency-Key') } }]
    const values = parts.map(({ body }) => body.then[0].value ?? body.then[0].by)
    requests.push(values)
    tokens.push(...parts.map(part => part.headers.Authorization ?? headers.get('Authorization')))
    await before(values)
    const refusals = refuse(values)
    const responses = parts.map((part, i) => {
      if (!refusals[i]) applied.set(part.headers['Idempotency-Key'], values[i])
      return { status: refusals[i] ? 429 : 200, headers: {}, body: refusals[i] ?? success }
    })
    await after?.()
    return body.requests ? respond(200, { responses }) : respond(responses[0]!.status, responses[0]!.body)
  }
  const backend = (options?: Partial<BackendOptions>) =>
    createBackend({ servers: 'http://node.test', fetch, token: 't', timeout: 120_000, ...options })
  return { requests, tokens, backend, applied: () => [...applied.values()] }
}

/** Returns a node that holds the request of the value `first` until `proceed` is called. */
function holdingNode() {
  let proceed!: () => void
  const held = new Promise<void>(resolve => {
    proceed = resolve
  })
  return { ...fakeNode({ before: values => values.includes('first') && held }), proceed }
}

test('writes that have waited go in full batches, and nothing remains of their key', async () => {
  const enter = vi.spyOn(WriteOrder.prototype, 'enter')
  const { requests, backend, applied } = fakeNode()
  const client = backend()
  await Promise.all(range(300).map(i => (i % 2 ? client.room('r').add('k', i) : client.room('r').set('k', i))))
  expect(applied()).toEqual(range(300))
  expect(requests.map(values => values.length)).toEqual([1, 64, 64, 64, 64, 43])
  expect((enter.mock.contexts[0] as WriteOrder).keys.size).toBe(0)
})

test.each(range(10))('the order holds through lost responses and refused parts (seed %i)', async seed => {
  let state = seed + 1
  const random = (below: number) => {
    state = (state * 48_271) % 2_147_483_647
    return state % below
  }
  const { backend, applied } = fakeNode({
    refuse: values => {
      const [from, refusal] = [random(4 * values.length + 8), values.length > 1 && random(2) ? tooLarge : rateLimited]
      return values.map((_, i) => (i >= from ? refusal : undefined))
    },
    after: () => random(12) || Promise.reject(new Error('lost')),
  })
  const room = backend().room('r')
  const large = (i: number) => (i % 50 === 49 ? `${i}`.padEnd(9_000) : i)
  await Promise.all(range(200).map(i => room.set('k', large(i))))
  expect(applied().map(Number)).toEqual(range(200))
})

test('adds keep their place, and other keys never wait', async () => {
  const { backend, applied, proceed } = holdingNode()
  const room = backend().room('r')
  const writes = [room.add('n', 'first' as never), room.add('n', 1), room.set('n', 2), room.add('n', 3)]
  await Promise.all([room.set('other', 4), room.store('s').set('n', 5)])
  proceed()
  await Promise.all(writes)
  expect(applied()).toEqual([4, 5, 'first', 1, 2, 3])
})

test('a fenced handle shares the order of the plain ones', async () => {
  const { backend, applied, proceed } = holdingNode()
  const room = backend().room('r')
  await room.fenced('lock', async ({ store }) => {
    const writes = [room.set('k', 'first'), store.set('k', 1), room.set('k', 2, { ttl: 1_000, ifRev: 3 })]
    await store.set('other', 0)
    proceed()
    await Promise.all(writes)
  })
  expect(applied()).toEqual([0, 'first', 1, 2])
})

test('writes that time out while they wait are never sent, and hold up no others', async () => {
  const { backend, applied, proceed } = holdingNode()
  const room = backend({ timeout: 2_000 }).room('r')
  const first = outcomeOf(room.set('k', 'first'))
  const outcomes = await Promise.all(range(200).map(i => outcomeOf(room.set('k', i))))
  expect(new Set(outcomes)).toEqual(new Set(['unavailable safe']))
  proceed()
  await first
  await room.set('k', 'last')
  expect(applied()).toEqual(['first', 'last'])
})

test('a refused write is not retried after a later one has succeeded', async () => {
  const { backend, applied } = fakeNode({ refuse: values => (values.length > 1 ? [rateLimited] : []) })
  const room = backend().room('r')
  expect(await Promise.all(range(3).map(i => outcomeOf(room.set('k', i))))).toEqual(['ok', 'rate_limited safe', 'ok'])
  expect(applied()).toEqual([0, 2])
})

test('each write gets its token in its own context, and a slow token keeps its place', async () => {
  const tenants = new AsyncLocalStorage<string>()
  const { requests, tokens, backend } = fakeNode()
  const token = async () => {
    if (tenants.getStore() === 'slow') await turn().then(turn).then(turn).then(turn)
    return tenants.getStore()!
  }
  const room = backend({ token }).room('r')
  await Promise.all(['slow', 'a', 'a', 'b', 'a'].map((tenant, i) => tenants.run(tenant, () => room.set('k', i))))
  expect(requests).toEqual([[0, 1, 2, 3, 4]])
  expect(tokens).toEqual(['slow', 'a', 'a', 'b', 'a'].map(tenant => `Bearer ${tenant}`))
})

test('the writes of different keys share no batch unless they have the same token', async () => {
  const tenants = new AsyncLocalStorage<string>()
  const { requests, backend } = fakeNode()
  const room = backend({ token: () => tenants.getStore()! }).room('r')
  await Promise.all(range(8).map(i => tenants.run(`t${i % 2}`, () => room.set(`k${i}`, i))))
  expect(requests).toEqual([[0], [1], [2, 4, 6], [3, 5, 7]])
})

test('writes that have waited long get new tokens together, and still go in full batches', async () => {
  let [delay, refusals] = [0, 1]
  const now = performance.now.bind(performance)
  vi.spyOn(performance, 'now').mockImplementation(() => now() + delay)
  const refuse = () => {
    if (refusals-- < 1) return []
    delay = 2_000
    return [rateLimited]
  }
  const { requests, backend, applied } = fakeNode({ refuse })
  const token = vi.fn(() => 't')
  const room = backend({ token }).room('r')
  await Promise.all(range(100).map(i => room.set('k', i)))
  expect(applied()).toEqual(range(100))
  expect(token.mock.calls.length).toBeGreaterThanOrEqual(200)
  expect(requests.length).toBeLessThan(10)
})

test('a write whose token comes after its timeout gives up its place', async () => {
  const { backend, applied } = fakeNode()
  let deliver: ((token: string) => void) | undefined
  const hanging = new Promise<string>(resolve => {
    deliver = resolve
  })
  const token = vi.fn<() => string | Promise<string>>(() => 't').mockReturnValueOnce(hanging)
  const room = backend({ token, timeout: 1_000 }).room('r')
  const first = outcomeOf(room.set('k', 'first'))
  await vi.waitFor(() => room.set('k', 'last'), 60_000)
  deliver?.('t')
  expect(await first).toBe('unauthenticated safe')
  expect(new Set(applied())).toEqual(new Set(['last']))
})

test('on an edge runtime, the writes of one handle go one by one, and other handles do not wait', async () => {
  vi.stubGlobal('navigator', { userAgent: 'Cloudflare-Workers' })
  const { requests, backend, proceed } = holdingNode()
  const client = backend()
  const room = client.room('r')
  const writes = [room.set('k', 'first'), room.set('k', 1), room.store('default').set('k', 2)]
  await client.room('r').set('k', 0)
  proceed()
  await Promise.all(writes)
  expect(requests).toEqual([['first'], [0], [1], [2]])
})
