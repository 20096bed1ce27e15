// The calls of the HTTP driver that combine changes with options. ../../README.md describes them.
import type { Backend, HeldLock, ServerRoom, ServerTx } from '@conclave/server'

/** The fields of those calls. */
export interface ChangeCall {
  method: string
  handle: 'room' | 'fenced' | 'own'
  target: string
  session: string
  key: string
  count: number
  writes?: number
  disturb?: number
  pause_ms?: number
}

/** What the calls need of the driver's client. */
interface Handles {
  backend: Backend
  room: ServerRoom
  held: HeldLock<Record<string, any>>
  /** The locks that the client releases when it leaves. */
  acquired: { release(): Promise<void> }[]
}

/** Lists what ../../changes.json must classify. */
export async function publicMethods({ backend, room }: Handles): Promise<string[]> {
  const lock = await room.acquire('methods')
  await lock.release()
  const names: string[] = []
  for (const handle of [backend, room, lock, lock.room(), lock.store]) {
    for (let owner: object = handle; owner !== Object.prototype; owner = Object.getPrototypeOf(owner)) {
      names.push(...Object.getOwnPropertyNames(owner).filter(name => typeof Reflect.get(handle, name) === 'function'))
    }
  }
  return names.filter(name => name !== 'constructor')
}

const increment = async (tx: ServerTx<Record<string, any>>) => tx.set('n', ((await tx.get('n')) ?? 0) + 1)

/** Calls a method for the other room, which it declares persistent, with the effect that changes.json states. */
export async function perform({ backend, room: own, held, acquired }: Handles, call: ChangeCall): Promise<object> {
  const { method, handle, target, session } = call
  const other = `${own.name}-other`
  const options = { lasting: true, ...(session && { session }) }
  const room = handle === 'own' ? held.room() : handle === 'room' ? backend.room(other, options) : held.room(other, options)
  const calls: Record<string, () => Promise<unknown>> = {
    set: () => room.set('n', 2),
    add: () => room.add('n', 1),
    change: () => room.change('n', n => (n ?? 0) + 1),
    transact: () => room.transact(increment),
    'tx.room': () => (handle === 'room' ? own : held.room()).transact(tx => increment(tx.room(other, options))),
    delete: () => room.delete('n'),
    append: () => room.append('list', [2]),
    update: () => room.update('list', [2]),
    remove: () => room.remove('list', [1]),
    send: () => room.send('chat', 1),
    deleteMessage: () => room.deleteMessage('chat', target),
    open: () => room.open(),
    end: () => room.end(),
    setPeer: () => room.setPeer(target, { name: 'Eve' }),
    setRole: () => room.setRole(target, 'host'),
    removePeer: () => room.removePeer(target),
    ban: () => room.ban('eve'),
    unban: () => room.unban('eve'),
    acquire: async () => acquired.push(await room.acquire('job')),
    fenced: () => room.fenced('job', () => true),
    lock: () => room.lock('job', () => true),
    breakLock: () => room.breakLock('job'),
  }
  return { done: (await calls[method]!()) !== false }
}

export async function survey({ room }: Handles, { key, count, writes = 0, disturb = 0, pause_ms }: ChangeCall) {
  let runs = 0
  await room.transact(async tx => {
    runs++
    for (let i = 0; i < count; i++) await tx.get(`${key}${i}`)
    if (runs <= disturb) {
      await new Promise(done => setTimeout(done, pause_ms ?? 0))
      await room.add(`${key}0`, 1)
    }
    for (let i = 0; i < writes; i++) tx.add(key, 1)
  })
  return { runs }
}

export async function gather({ room }: Handles, { key, count, session }: ChangeCall): Promise<object> {
  await room.transact(async tx => {
    const from = tx.room(`${room.name}-other`, { session })
    tx.set(key, count || ((await from.get(key)) ?? 0))
  })
  return {}
}
