// The driver of @conclave/server. ../../README.md describes the protocol.
import { AsyncLocalStorage } from 'node:async_hooks'
import { createInterface } from 'node:readline'
import { ConclaveError } from '@conclave/client'
import { type Backend, createBackend, type HeldLock, type ServerRoom } from '@conclave/server'
import { type ChangeCall, gather, perform, publicMethods, survey } from './http-changes.js'

/** A line of input. Each call has only the fields that it needs. */
interface Call extends ChangeCall {
  id: number
  client: string
  do: string
  room: string
  servers: string[]
  tokens: string[]
  value: string
  prefix: string
  alone?: boolean
  lasting?: boolean
  back?: boolean
  fenced?: boolean
  passive?: boolean
  under?: string
  patience_ms?: number
  wait_ms?: number
  ttl_ms?: number
  tenant?: number
}

const write = (line: object) => process.stdout.write(`${JSON.stringify(line)}\n`)

/** The clients that watch, by their room, which their warnings name. */
const watchers = new Map<string, string>()
console.warn = (text: string) => {
  for (const [room, client] of watchers) if (text.includes(room)) write({ client, event: 'log' })
}

const tenants = new AsyncLocalStorage<number | undefined>()

/** Returns the token of the context's tenant, or else the tokens in turn. */
function nextToken(tokens: string[]): string {
  const tenant = tenants.getStore()
  const token = tenant === undefined && tokens.length > 1 ? tokens.shift() : tokens[tenant ?? 0]
  if (token === 'stop') throw new ConclaveError('forbidden', 'the call is over')
  return token!
}

class Client {
  backend!: Backend
  private readonly watching = new AbortController()
  room!: ServerRoom
  held!: HeldLock<Record<string, any>>
  readonly acquired: { release(): Promise<void> }[] = []
  private readonly many: { release(): Promise<void>; signal: AbortSignal }[] = []
  /** Ends the scope of the lock that is held, and resolves when `lock` has returned. */
  private unlock?: () => Promise<void>
  /** Cancels the newest `lock`. */
  private waiting = new AbortController()

  readonly calls: Record<string, (c: Call) => Promise<object | undefined>> = {
    join: async ({ servers, tokens, room, patience_ms, lasting }) => {
      this.backend = createBackend({ servers, token: () => nextToken(tokens), timeout: patience_ms ?? 120_000 })
      this.room = this.backend.room(room, { lasting })
      return {}
    },
    leave: async () => {
      this.watching.abort()
      await Promise.allSettled(this.acquired.map(lock => lock.release()))
      return void this.unlock?.().catch(() => undefined)
    },
    list: async c => ({ count: (await this.room.entries(c.prefix)).length }),
    watch_rooms: async c => void this.watchRooms(c.client),
    read: async c => ({ value: JSON.stringify(await this.room.get(c.key)) }),
    add: async c => ({ sum: await (c.under ? this.held.store : this.room).add(c.key, JSON.parse(c.value)) }),
    burst: async c => {
      const sums = await Promise.all(Array.from({ length: c.count }, () => this.room.add(c.key, 1)))
      const least = Math.min(...sums)
      return { span: Math.max(...sums) - least + 1, misplaced: sums.filter((sum, i) => sum !== least + i).length }
    },
    chat: async ({ key, count }) => {
      await Promise.all(Array.from({ length: count }, (_, i) => this.room.send(key, i)))
      const kept = await this.room.messages(key)
      return { length: kept.length, misplaced: kept.filter((message, i) => message.data !== i).length }
    },
    open_briefly: async () => void (await this.room.open({ idleTimeout: 60_000 })),
    series: async ({ key, count }) => {
      const emptied = this.room.set(key, [])
      await Promise.all([emptied, ...Array.from({ length: count }, (_, i) => this.room.append(key, [i]))])
      const list: number[] = await this.room.get(key)
      return { length: list.length, misplaced: list.filter((item, i) => item !== i).length }
    },
    cancel: async () => void this.waiting.abort(new ConclaveError('unavailable', 'the call was cancelled', 'safe')),
    check: ({ key, prefix }) =>
      this.room.transact(async tx => ({
        count: prefix ? (await tx.entries(prefix)).length : undefined,
        value: JSON.stringify(await tx.get(key)),
      })),
    spend: async ({ key, alone }) => {
      const less = (credit?: number) => {
        if (!credit) throw new RangeError('no credit')
        return credit - 1
      }
      try {
        if (alone) await this.room.change(key, less)
        else await this.room.transact(async tx => tx.set(key, less(await tx.get(key))))
        return { spent: true }
      } catch (error) {
        if (error instanceof RangeError) return { spent: false }
        throw error
      }
    },
    move: ({ key, count, back }) => {
      const other = `${this.room.name}-other`
      return (back ? this.backend.room(other) : this.room).transact(async tx => {
        const to = tx.room(back ? this.room.name : other)
        if (!count) return { sum: ((await tx.get(key)) ?? 0) + ((await to.get(key)) ?? 0) }
        tx.add(key, -count)
        to.add(key, count)
        return {}
      })
    },
    methods: async () => ({ names: await publicMethods(this) }),
    perform: c => perform(this, c),
    survey: c => survey(this, c),
    gather: c => gather(this, c),
    lead: async c => ({ sum: await this.held.room(`${this.room.name}-other`).add(c.key, 1) }),
    lock: c =>
      new Promise((granted, failed) => {
        const work = (held: HeldLock<Record<string, any>>) =>
          new Promise<void>(end => {
            this.held = held
            this.unlock = () => {
              end()
              return scope
            }
            granted({ fence: held.fence })
          })
        this.waiting = new AbortController()
        const terms = { wait: c.wait_ms ?? Infinity, ttl: c.ttl_ms, ...(c.passive && { passive: true }) }
        const options = { ...terms, signal: this.waiting.signal }
        const scope = c.fenced ? this.room.fenced(c.key, work, options) : this.room.lock(c.key, work, options)
        scope.catch(failed)
      }),
    hold: async c => {
      const take = async (_: unknown, i: number) => {
        const held = await tenants.run(c.tenant, () => this.room.acquire(`${c.key}${i}`, { ttl: c.ttl_ms }))
        return { signal: held.signal, release: () => tenants.run(c.tenant, () => held.release()) }
      }
      this.many.push(...(await Promise.all(Array.from({ length: c.count }, take))))
      return {}
    },
    let_go: async () => {
      await Promise.allSettled(this.many.map(held => held.release()))
      return { lost: this.many.filter(held => held.signal.aborted).length }
    },
    unlock: async () => void (await this.unlock?.()),
  }

  private async watchRooms(client: string): Promise<void> {
    const notify = (type: string, key = '') => write({ client, event: 'room', type, key })
    watchers.set(this.room.name, client)
    try {
      for await (const update of this.backend.watchRooms(this.room.name, { signal: this.watching.signal })) {
        if (update.type !== 'events') notify(update.type)
        else for (const event of update.events) notify(event.type, 'key' in event ? event.key : '')
      }
    } catch {
      notify('error')
    }
  }
}

const clients = new Map<string, Client>()

async function run(call: Call) {
  const client = clients.get(call.client) ?? new Client()
  clients.set(call.client, client)
  try {
    write({ id: call.id, ok: (await client.calls[call.do]!(call)) ?? {} })
  } catch (e) {
    if (!(e instanceof ConclaveError)) throw e // the client promises a single error type
    write({ id: call.id, error: { code: e.code, retry: e.retry, message: e.message, ...flags(e) } })
  }
}

const flags = (e: ConclaveError) => ({
  unknown: e.retry === 'unknown',
  names_location: e.message.includes('/moved/'),
  names_other_room: e.message.includes('-other'),
})

createInterface({ input: process.stdin }).on('line', line => void run(JSON.parse(line)))
