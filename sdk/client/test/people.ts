import { afterAll, afterEach, beforeAll, vi } from 'vitest'
import { Cluster } from '../../test/cluster.js'
import { FaultProxy } from '../../test/proxy.js'
import { type BaseOptions, joinRoom, type Room } from '../src/index.js'

export const until = (what: () => unknown) => vi.waitUntil(what, { timeout: 60_000, interval: 5 })
export const patient = { deadline: 120_000 }

/** Gives the tests of a file a cluster, and a new room each. Everybody leaves after a test. */
export function stage(start = () => Cluster.startLagging()) {
  let cluster: Cluster
  let number = 0
  const rooms: Room[] = []
  beforeAll(async () => {
    cluster = await start()
  })
  afterAll(() => cluster?.stop())
  afterEach(async () => {
    number++
    await Promise.all(rooms.splice(0).map(r => r.leave()))
  })
  return {
    /** Joins the room of this test through a proxy of its own. */
    async enter(options: BaseOptions = {}): Promise<[Room, FaultProxy]> {
      const proxy = new FaultProxy()
      const { servers } = cluster
      const room = await joinRoom(`r${number}`, { servers, WebSocket: proxy.WebSocket, timeout: 60_000, ...options })
      rooms.push(room)
      return [room, proxy]
    },
    address: () => ({ name: `r${number}`, servers: cluster.servers }),
    http: (method: string, path: string, body?: string) =>
      fetch(`${cluster.servers[0]}/v1/rooms/r${number}${path}`, { method, body }),
  }
}
