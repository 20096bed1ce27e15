import { sleep } from '../../../test/cluster.js'
import { FaultProxy, type WriteFault } from '../../../test/proxy.js'
import type { Random } from '../../../test/random.js'
import { joinRoom, type Room } from '../../src/index.js'
import { type Ledger, outcomeOf } from './ledger.js'

const grace = 2_000

export interface Run {
  room: string
  servers: string[]
  /** The node that never fails. */
  steadyServer: string
  ledger: Ledger
  goesOn(): boolean
}

const writeFaults: WriteFault[][] = [
  ['lose response'],
  ['lose response', 'unavailable'],
  ['lose response', 'rate_limited', 'lose response'],
  ['unknown_outcome'],
  ['unknown_outcome', 'unavailable'],
  ['forgotten'],
  ['rate_limited', 'unavailable'],
]

/** A client that makes random calls through a proxy that fails at random. */
export class Actor {
  room!: Room
  /** The presence that it has set last. */
  shows?: number
  /** The keys that an acknowledged transaction has listed and deleted. */
  readonly swept: string[] = []
  private readonly proxy = new FaultProxy()
  /** The outages that have begun and not ended. */
  private outages = 0

  constructor(
    private readonly name: string,
    private readonly run: Run,
    /** With an interval, it receives only the latest values. */
    private readonly interval?: number,
  ) {}

  async join() {
    const { name, run, proxy } = this
    const options = { servers: run.servers, WebSocket: proxy.WebSocket, name, grace, timeout: 120_000 }
    const room = await joinRoom(run.room, { ...options, keep: { chat: 20 }, watch: { interval: this.interval } })
    room.onError(e => run.ledger.note('no error goes unhandled', `${name}: ${e}`))
    const heard = new Set<string>()
    room.onMessage<string>('chat', id => {
      if (heard.has(id)) run.ledger.note('a message arrives at most once', `${name}: ${id}`)
      heard.add(id)
    })
    room.subscribeAll(() => room.entries('')) // as a page that renders a list does
    this.room = room
    this.shows = undefined
  }

  /** Runs several activities side by side, until the run ends. */
  async act(random: Random) {
    const repeat = async (random: Random, pause: number, step: (random: Random) => unknown) => {
      for (await sleep(random.below(pause)); this.run.goesOn(); await sleep(random.below(pause))) await step(random)
    }
    await Promise.all([
      repeat(random.fork(), 150, r => this.write(r)),
      repeat(random.fork(), 600, r => this.vote(r)),
      repeat(random.fork(), 400, r => this.lockStage(r)),
      repeat(random.fork(), 2_000, r => this.lockFragile(r)),
      repeat(random.fork(), 400, r => this.sit(r)),
      repeat(random.fork(), 1_500, r => this.fail(r)),
    ])
    this.proxy.heal()
  }

  private write(random: Random) {
    const { room, run } = this
    const options = { deadline: random.pick([50, 1_000, 60_000, 60_000, 60_000]), optimistic: random.chance(0.9) }
    const change = () => run.ledger.record('change', id => room.change('log', (log = []) => [...log, id], options))
    const set = (key: string, value: unknown) => void outcomeOf(room.set(key, value, options))
    random.pick([
      change,
      () => [change(), change()],
      () => run.ledger.record('message', id => room.send('chat', id, options)),
      () =>
        run.ledger.record('transact', id =>
          room.transact(s => {
            s.total = (room.get('total') ?? 0) + 1
            s.receipts = [...(s.receipts ?? []), id]
          }, options),
        ),
      () => [1, 2, 3].map(() => set(`item/${random.below(200)}`, true)),
      () => void outcomeOf(room.delete(`item/${random.below(200)}`, options)),
      () => set(`shape/${random.below(4)}`, Object.fromEntries(random.shuffled(['x', 'y', 'z']).map(k => [k, 0]))),
      () => this.editDocument(random),
      () => this.editDocument(random),
      () => room.setPresence((this.shows = random.below(1e6))),
    ])()
  }

  /** Changes a small part of a large value over HTTP, which can carry numbers that JavaScript would round. */
  private editDocument(random: Random) {
    const { steadyServer, room, ledger } = this.run
    const field = random.pick(['a', 'b', 'c', '7', '3', '__proto__'])
    const value = random.pick(['1', '1.50', `1234567890123456789${random.below(10)}`, '"text"', 'null', '[]', '{}'])
    const path = random.pick([`/${field}`, `/nested/${field}`, `/list/${random.below(6)}`, `/rows/1/${field}`])
    const nested = random.pick([value, `{"${field}":${value}}`, `[${value}]`])
    const op = `{"op":"${random.pick(['add', 'add', 'replace', 'remove'])}","path":"${path}","value":${nested}}`
    const body = `{"then":[{"do":"patch","key":"document","ops":[${op}]}]}`
    // A patch for a path that is not there is refused, and so is any while there is no leader.
    const edited = fetch(`${steadyServer}/v1/rooms/${room}/txn`, { method: 'POST', body }).then(
      response => response.ok && ledger.count('edit'),
    )
    ledger.waitFor(edited)
  }

  /** Writes a key, and then deletes whatever `entries` lists inside a transaction. */
  private async vote(random: Random) {
    const { room, name } = this
    const key = `vote/${name}/${random.below(1e9)}`
    if ((await outcomeOf(room.set(key, 1))) !== 'acknowledged') return
    const prefix = `vote/${name}/`
    const sweep = room.transact(
      random.pick<Parameters<Room['transact']>[0]>([
        s => room.entries(prefix).forEach(item => delete s[item.key]),
        (s, tx) => tx.entries(prefix).forEach(item => delete s[item.key]),
        (_, tx) => tx.deletePrefix(prefix),
      ]),
    )
    if ((await outcomeOf(sweep)) === 'acknowledged') this.swept.push(key)
  }

  private lockStage(random: Random) {
    const { room, run, name } = this
    const [wait, ms, vanishes] = [random.pick([0, 300, 4_000, 4_000]), random.below(200), random.chance(0.2)]
    const held = room.lock(
      'stage',
      async ({ signal, fence }) => {
        const done = run.ledger.holds('lock', name, () => !signal.aborted)
        await (vanishes ? this.outage(grace + 1_200, true) : sleep(ms))
        // Also after the loss: then the servers must refuse it.
        void run.ledger.record('fenced', id => room.change('stage', (all = []) => [...all, { id, fence }]))
        done()
      },
      { wait },
    )
    return outcomeOf(held)
  }

  /** Holds a lock that an operator breaks while the holder is away. */
  private lockFragile(random: Random) {
    const { room, run, name, proxy } = this
    const compacted = random.chance(0.7)
    const held = room.lock(
      'fragile',
      async ({ signal, fence }) => {
        const url = `${run.steadyServer}/v1/rooms/${run.room}/locks/default/fragile?break=true`
        proxy.compacted = compacted
        let broken = false
        await this.outage(0, false, async () => (broken = (await fetch(url, { method: 'DELETE' })).ok))
        if (!broken) return
        const isGone = () => room.rev > fence && !room.lockOf('fragile')?.holders.some(h => h.fence === fence)
        const seen = new Promise<void>(done => {
          const stop = room.onLocks(() => isGone() && done(stop()))
        })
        // Another outage may keep this client away, so the wait has an end.
        const saw = await Promise.race([seen.then(() => true), sleep(1_500)])
        if (saw) run.ledger.count('broken lock')
        if (saw && !signal.aborted) run.ledger.note('the holder of a broken lock is told', `${name}, fence ${fence}`)
      },
      { wait: 0 },
    )
    return outcomeOf(held)
  }

  private async sit(random: Random) {
    const seat = this.room.claim('seat')
    const [ms, vanishes] = [random.below(200), random.chance(0.2)]
    if ((await seat.take().catch(() => undefined))?.mine) {
      const done = this.run.ledger.holds('claim', this.name, () => seat.mine)
      await (vanishes ? this.outage(grace + 1_200, true) : sleep(ms))
      done()
    }
    await outcomeOf(seat.release())
  }

  private async fail(random: Random) {
    const { proxy } = this
    const breakWrite = () => proxy.writeFaults.push(...random.pick(writeFaults))
    const ms = random.below(1_000)
    await random.pick<() => unknown>([
      breakWrite,
      breakWrite,
      breakWrite,
      () => proxy.cut(),
      () => (proxy.delay = random.pick([0, 0, 20, 75])),
      () => this.outage(ms, false),
      () => {
        proxy.compacted = true
        proxy.cut()
      },
      async () => {
        if (ms > 300) return
        await this.room.leave()
        await this.join()
      },
    ])()
  }

  /** Takes the network away for a time. With `silent`, only the servers see the connection end. */
  private async outage(ms: number, silent: boolean, meanwhile?: () => Promise<unknown>) {
    const { proxy } = this
    this.run.ledger.count(silent ? 'silent outage' : 'outage')
    this.outages++
    proxy.down = true
    if (silent) proxy.cutServerSide()
    else proxy.cut()
    await Promise.all([sleep(ms), meanwhile?.()])
    proxy.down = --this.outages > 0
    if (silent) proxy.cut() // the network is back, and answers the next packet with a reset
    this.room.wake()
  }
}
