// The driver of the TypeScript client. ../../README.md describes the protocol.
import { createInterface } from 'node:readline'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { ConclaveError, type HeldLock, joinRoom, type Room, type Store, type WebSocketClass } from '@conclave/client'
import WebSocket from 'ws'

/** A line of input. Each call has only the fields that it needs. */
interface Call {
  id: number
  client: string
  do: string
  room: string
  servers: string[]
  name: string
  tokens: string[]
  store?: string
  alone?: boolean
  key: string
  value: string
  topic: string
  prefix: string
  keys?: string[]
  peer_count?: boolean
  interval_ms?: number
  kept_last?: number
  by?: 'item'
  plus: number
  count: number
  writes: number
  field?: string
  in_place?: boolean
  other?: string
  listener?: 'throws' | 'stalls'
  ephemeral?: boolean
  deadline_ms?: number
  wait_ms?: number
  ttl_ms?: number
  fenced?: boolean
  lazy?: boolean
  factor: number
  under?: string
}

type Result = object | undefined

const write = (line: object) => process.stdout.write(`${JSON.stringify(line)}\n`)
const parse = (text: string) => (text === 'NaN' ? Number.NaN : JSON.parse(text))
const text = (value: unknown): string | undefined => JSON.stringify(value)
const listenerError = new Error('the listener throws on purpose')
const microsecondsSince = (begun: number) => Math.round((performance.now() - begun) * 1000)

function liveHeap() {
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')()
  return process.memoryUsage().heapUsed
}

class Client {
  private room!: Room
  /** By key: ends the scope of the lock that is held, and resolves when `lock` has returned. */
  private readonly held = new Map<string, () => Promise<unknown>>()
  private readonly handles = new Map<string, Store<Record<string, any>> | undefined>()
  private readonly waits = new Map<string, AbortController>()

  constructor(private readonly name: string) {}

  private notify(event: string, fields: object = {}) {
    write({ client: this.name, event, ...fields })
  }

  private store(c: Call) {
    return c.store !== undefined ? this.room.store(c.store) : (this.handles.get(c.under ?? '') ?? this.room)
  }

  /** Runs a write, and reads its key as soon as it has returned. */
  private async written(c: Call, start: (options: { deadline: number }) => Promise<void>) {
    await start({ deadline: c.deadline_ms ?? 120_000 })
    return { value: text(this.store(c).get(c.key)) }
  }

  private compute(c: Call, verb: 'update' | 'append' | 'remove') {
    return this.written(c, options => (this.store(c) as any)[verb](c.key, parse(c.value), options))
  }

  private change(c: Call, change: (old: any) => unknown) {
    return this.written(c, options => this.store(c).change(c.key, change, options))
  }

  private async join(c: Call) {
    const token = () => {
      this.notify('token')
      const next = c.tokens.length > 1 ? c.tokens.shift() : c.tokens[0]
      if (next === 'stop') throw new ConclaveError('forbidden', 'the call is over')
      if (!next) throw new Error('the token function fails on purpose')
      return next
    }
    const { servers, name } = c
    const begun = performance.now()
    this.room = await joinRoom<Record<string, any>>(c.room, {
      servers,
      name,
      token,
      timeout: 120_000,
      defaults: { sale: { stock: 2 } },
      watch: { keys: c.keys, peers: c.peer_count ? 'count' : undefined, interval: c.interval_ms, messages: c.kept_last },
      WebSocket: WebSocket as unknown as WebSocketClass,
    })
    this.room.onError(e => this.notify('error', { code: e.code }))
    this.room.onStatus((status, { error, newPeer, newSession }) =>
      this.notify('status', { status, code: error?.code, new_peer: !!newPeer, new_session: !!newSession }),
    )
    if (c.topic) this.listen(c)
    return { took_us: microsecondsSince(begun) }
  }

  private listen(c: Call) {
    this.room.onMessage(c.topic, data => this.notify('message', { topic: c.topic, value: text(data) }))
  }

  private async spend(c: Call) {
    const less = (credit?: number) => {
      if (!credit) throw new RangeError('no credit')
      return credit - 1
    }
    try {
      if (c.alone) await this.change(c, less)
      else {
        await this.room.transact(
          state => {
            state.tried = true
            state[c.key] = less(state[c.key])
          },
          { deadline: 120_000 },
        )
      }
      return { spent: true }
    } catch (error) {
      if (error instanceof RangeError) return { spent: false }
      throw error
    }
  }

  private async timeWrites(c: Call) {
    const took: number[] = []
    for (let i = 0; i < c.count; i++) {
      const begun = performance.now()
      await this.room.set(c.key, i, { deadline: 120_000 })
      took.push(microsecondsSince(begun))
    }
    return { p50_us: took.sort((a, b) => a - b)[c.count >> 1] }
  }

  private async timePrefix(c: Call) {
    const [transactions, reads]: [number[], number[]] = [[], []]
    for (let i = 0; i < c.count; i++) {
      const begun = performance.now()
      await this.room.transact((state, tx) => void (state[c.key] = tx.entries(c.prefix).length + i))
      const written = performance.now()
      this.room.entries(c.prefix)
      reads.push(performance.now() - written)
      transactions.push(written - begun)
    }
    const median = (took: number[]) => Math.ceil(1e6 * took.sort((a, b) => a - b)[c.count >> 1]!)
    return { transact_ns: median(transactions), read_ns: median(reads) }
  }

  private lock(c: Call) {
    const wait = new AbortController()
    this.waits.set(c.key, wait)
    return new Promise<Result>((granted, failed) => {
      const scope: Promise<void> = this.room[c.fenced ? 'fenced' : 'lock'](
        c.key,
        ({ fence, signal, store }: HeldLock & { store?: Store<Record<string, any>> }) =>
          new Promise<void>(end => {
            this.handles.set(c.key, store)
            this.held.set(c.key, () => {
              end()
              return scope.catch(() => undefined)
            })
            signal.addEventListener('abort', () => {
              this.notify('lost', { key: c.key })
              end()
            })
            granted({ fence })
          }),
        { wait: c.wait_ms, signal: wait.signal },
      )
      scope.catch(failed)
    })
  }

  readonly calls: Record<string, (c: Call) => unknown> = {
    join: c => this.join(c),
    leave: async () => void (await this.room?.leave()),
    wake: () => this.room.wake(),
    read: c => ({ value: text(this.store(c).get(c.key)) }),
    clock: () => ({ offset_ms: this.room.time - Date.now() }),
    peers: () => ({ names: this.room.peers.map(p => p.name).sort() }),
    peer_count: () => ({ count: this.room.peerCount }),
    tally: c =>
      void this.room.onTally(
        c.prefix,
        tally => this.notify('tally', { prefix: c.prefix, value: text(tally?.counts ?? null), users: tally?.users }),
        { by: c.by },
      ),
    subscribe: c =>
      void this.room.subscribe(c.key, value => {
        this.notify('value', { key: c.key, value: text(value), other: c.other && text(this.room.get(c.other)) })
        if (c.listener === 'throws') throw listenerError
        return c.listener === 'stalls' ? new Promise(() => undefined) : undefined
      }),

    set: c => this.written(c, options => this.store(c).set(c.key, parse(c.value), options)),
    delete: c => this.written(c, options => this.store(c).delete(c.key, options)),
    change: c =>
      this.change(c, old => {
        if (!c.field) return (old ?? 0) + c.plus
        if (c.in_place) return void (old[c.field] = (old[c.field] ?? 0) + c.plus)
        return { ...old, [c.field]: (old?.[c.field] ?? 0) + c.plus }
      }),
    read_float: c => ({ value: text(this.store(c).get(c.key)) }),
    scale: c => this.change(c, old => old * c.factor),
    update: c => this.compute(c, 'update'),
    append: c => this.compute(c, 'append'),
    remove: c => this.compute(c, 'remove'),
    add: async c => {
      const store = this.store(c)
      const sum = await store.add(c.key, parse(c.value), { deadline: c.deadline_ms ?? 120_000 })
      return { value: text(store.get(c.key)), sum: Number.isNaN(sum) ? undefined : sum }
    },
    change_to_nothing: c => this.change(c, () => undefined),
    buy: async c => {
      await this.room.add(c.key, 1, { path: ['tries'], max: 4, deadline: 120_000 })
      await this.room.transact(
        (_, tx) => {
          tx.add(c.key, -1, { path: ['stock'], min: 0 })
          tx.append(c.key, ['x'], { path: ['sold'], maxLength: c.count })
        },
        { deadline: 120_000 },
      )
    },
    ticket: c =>
      this.room.transact(
        (state, tx) => {
          if (!state[c.key] === c.plus > 0) return
          state[c.key] = c.plus > 0 ? undefined : { seat: 4 }
          tx.add('stock', c.plus, { min: 0 })
        },
        { deadline: 120_000 },
      ),
    spend: c => this.spend(c),
    check: async c => {
      let seen: unknown
      if (c.alone) await this.change(c, value => void (seen = value))
      else seen = await this.store(c).transact(state => state[c.key], { deadline: 120_000 })
      return { value: text(seen) }
    },
    vote: c =>
      this.room.transact(
        (state, tx) => {
          if (!state[c.key][c.field!]) tx.update(c.key, { [c.field!]: 1 })
        },
        { deadline: 120_000 },
      ),
    count: c =>
      this.room.transact(
        (state, tx) => {
          state[c.key] = tx.entries(c.prefix).length
          tx.deletePrefix(c.prefix)
        },
        { deadline: 120_000 },
      ),

    survey: c =>
      this.room.transact(
        state => {
          for (let i = 0; i < c.count; i++) JSON.stringify(state[c.key + i])
          for (let i = 0; i < c.writes; i++) state[c.key + i] = 1
        },
        { deadline: 120_000 },
      ),

    listen: c => this.listen(c),
    send: c => this.room.send(c.topic, parse(c.value), { ephemeral: c.ephemeral, deadline: 120_000 }),
    kept: c => ({ value: text(this.room.messages(c.topic).map(m => m.data)), has_older: this.room.hasOlder(c.topic) }),
    load_older: c => this.room.loadOlder(c.topic, c.count),
    delete_message: c => {
      const { id } = this.room.messages(c.topic).find(m => text(m.data) === text(parse(c.value)))!
      return this.room.deleteMessage(c.topic, id, { deadline: 120_000 })
    },
    set_self: c => this.room.setSelf({ data: parse(c.value) }),
    set_presence: c => this.room.setPresence(parse(c.value)),
    presence: c => ({ value: text(this.room.presence.get(this.room.peers.find(p => p.name === c.name)?.peer ?? '')) }),

    lock: c => this.lock(c),
    work: async c => void (await this.room.lock(c.key, () => c.lazy && (function* () {})())),
    unlock: async c => void (await this.held.get(c.key)?.()),
    cancel: c => this.waits.get(c.key)?.abort(),
    claim: async c => {
      const { mine } = await this.room.claim(c.key).take(c.value && parse(c.value), { ttl: c.ttl_ms })
      return { mine }
    },
    unclaim: c => this.room.claim(c.key).release(),
    mine: c => ({ mine: this.room.claim(c.key).mine }),

    time_writes: c => this.timeWrites(c),
    time_prefix: c => this.timePrefix(c),
    memory: () => ({ bytes: liveHeap() }),
  }
}

const clients = new Map<string, Client>()

async function run(call: Call) {
  const client = clients.get(call.client) ?? new Client(call.client)
  clients.set(call.client, client)
  try {
    write({ id: call.id, ok: (await client.calls[call.do]!(call)) ?? {} })
  } catch (e) {
    if (!(e instanceof ConclaveError)) throw e // the client promises a single error type
    const { reason, retry_after_ms } = e.details
    write({ id: call.id, error: { code: e.code, retry: e.retry, message: e.message, reason, retry_after_ms } })
  }
}

// The client rethrows a listener's error from a timer, so that it reaches the app's error reporting.
process.on('uncaughtException', e => {
  if (e !== listenerError) throw e
})

createInterface({ input: process.stdin })
  .on('line', line => void run(JSON.parse(line)))
  .on('close', () => {
    for (const client of clients.values()) client.calls.leave!({} as Call)
  })
