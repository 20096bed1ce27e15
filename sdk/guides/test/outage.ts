// Plays one row of outages.test.ts: three people on slow links, of whom Ada is cut off across a step of the host.
import { isDeepStrictEqual } from 'node:util'
import { joinRoom, type Room } from '@conclave/client'
import { createBackend, type ServerRoom } from '@conclave/server'
import type { TestConclave } from '@conclave/testing'
import { expect } from 'vitest'
import WebSocket from 'ws'
import { policies, roomUnder, until } from './printed.js'

export interface Scene {
  host: Room<any>
  ada: Room<any>
  bob: Room<any>
  backend: ServerRoom<any>
  /** The outage lasts longer than the grace period, so Ada comes back as a new peer. */
  isLong: boolean
  /** What a row remembers between its steps. */
  notes: Record<string, any>
  /** Waits until everybody who is connected has the state of the servers. */
  settle(): Promise<unknown>
}

export interface Row {
  /** A name in `policies`. Without one, everybody may do everything. */
  policy?: string
  options?(user: string): object
  /** Ada is a second host. */
  adaHosts?: boolean
  before?(scene: Scene): unknown
  /** What happens while Ada is cut off. */
  step(scene: Scene): unknown
  /** What she then does on her outdated screen. */
  act(scene: Scene): Promise<unknown>
  /** Checks what the guide promises. `outcome` is the result of `act`, or the code or message of its error. */
  check(scene: Scene, outcome: unknown): unknown
  /** Whom the screens show as the winner. From the cut on, there must never be two different ones. */
  winners?(scene: Scene): unknown[]
}

const unrestricted = { roles: { host: { all: true }, guest: { all: true } } }

export async function play(conclave: TestConclave, row: Row, isLong: boolean): Promise<void> {
  const policy = row.policy ? policies.get(row.policy)! : unrestricted
  const name = await roomUnder(conclave, { ...policy, grace: isLong ? '6s' : '10m' })
  const join = (user: string, servers: string[]) => {
    const token = conclave.tokenFor(user, user === 'host' || (user === 'ada' && row.adaHosts) ? 'host' : 'guest')
    return joinRoom<any>(name, { ...row.options?.(user), servers, token, WebSocket, timeout: 60_000 })
  }
  const enter = async (user: string) => {
    const link = await conclave.link({ delay: 150 })
    return { user, link, room: await join(user, link.servers) }
  }
  const people = await Promise.all([enter('host'), enter('ada'), enter('bob')])
  const [{ room: host }, { room: ada, link }, { room: bob }] = people

  const screen = (room: Room<any>) => ({
    entries: room.allEntries().map(({ key, rev }) => [key, rev, room.get(key)]),
    chat: room.messages('chat').map(message => message.id),
  })
  const seesWhatALateJoinerSees = async ({ user, room }: (typeof people)[number]) => {
    if (room.status !== 'connected') return
    const late = await join(user, conclave.servers)
    await until(() => isDeepStrictEqual(screen(room), screen(late))).finally(() => late.leave())
  }
  const settle = () => Promise.all(people.map(seesWhatALateJoinerSees))
  const backend = createBackend({ servers: conclave.servers, key: conclave.key }).room<any>(name)
  const scene: Scene = { host, ada, bob, backend, isLong, notes: {}, settle }

  let rivals: unknown[] = []
  const look = () => {
    const winners = new Set(row.winners?.(scene).filter(Boolean))
    if (winners.size > 1) rivals = [...winners]
  }
  let looking: ReturnType<typeof setInterval> | undefined
  try {
    await row.before?.(scene)
    await settle()
    const peer = ada.self!.peer
    looking = setInterval(look, 5)
    for (const { room } of people) room.subscribeAll(look)
    link.cut()
    await until(() => ada.status === 'reconnecting')
    await row.step(scene)
    if (isLong) await until(() => host.peers.every(other => other.peer !== peer))
    const outcome = row.act(scene).catch(e => e.code ?? e.message)
    link.restore()
    ada.wake()
    await Promise.all([outcome, until(() => ada.status === 'connected')])
    await settle()
    await until(() => (ada.self?.peer !== peer) === isLong)
    await row.check(scene, await outcome)
    expect(rivals, 'winners at the same moment').toEqual([])
  } finally {
    clearInterval(looking)
    await Promise.all(people.map(({ room, link }) => room.leave().then(link.close)))
  }
}
