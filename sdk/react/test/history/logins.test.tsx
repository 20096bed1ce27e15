// @vitest-environment jsdom
// A random walk of a provider with `tokenUser` over props, mounts, logins and outages.
// SEEDS=100 tries random seeds, and SEED=7 repeats the steps of one.
import type { ConclaveError, Room } from '@conclave/client'
import { act, render } from '@testing-library/react'
import { useEffect, useLayoutEffect } from 'react'
import { expect, onTestFinished, test, vi } from 'vitest'
import { sleep } from '../../../test/cluster.js'
import { Random, seeds } from '../../../test/random.js'
import { app, cluster, host, network, useRoom } from '../list-app.js'
import { read, until } from '../support.js'

const stepCount = 80
const users = ['ada', 'bob']

interface Write {
  room: Room
  user: string | null
  outcome?: 'saved' | 'failed' | 'unknown'
}

/** Appends the write's number to the key `log`, and creates an entry whose author the servers record. */
function write(writes: Write[], room: Room, user: string | null): void {
  const id = writes.length
  const record: Write = { room, user }
  writes.push(record)
  const isUnknown = (e: ConclaveError) => e.retry === 'unknown' || e.code === 'unknown_outcome'
  room
    .transact(state => void Object.assign(state, { log: [...(state.log ?? []), id], [`write/${id}`]: id }))
    .then(
      () => (record.outcome = 'saved'),
      e => (record.outcome = isUnknown(e) ? 'unknown' : 'failed'),
    )
}

/** Writes before and after each paint. */
function Author({ writes, user }: { writes: Write[]; user: string | null }): null {
  const room = useRoom()
  useLayoutEffect(() => write(writes, room, user))
  useEffect(() => write(writes, room, user))
  return null
}

async function checkRoom(name: string, writes: Write[]): Promise<void> {
  const stored = await read(cluster, name, 'stores/default')
  const entries: { key: string; value: unknown; by: { user: string } }[] = stored.entries
  const log = entries.find(entry => entry.key === 'log')!.value as number[]
  expect(log, 'each write is applied once, in order').toEqual([...new Set(log)].sort((a, b) => a - b))
  for (const [id, { room, user, outcome }] of writes.entries()) {
    const author = entries.find(entry => entry.key === `write/${id}`)?.by.user
    const allowed = { saved: [user], failed: [undefined], unknown: [user, undefined] }[outcome!]
    expect(room.name === name ? allowed : [undefined], `the author of write ${id} (${outcome})`).toContain(author)
  }
}

test.each(seeds([1, 2]))('writes are saved in order as their user, or fail: seed %i', async seed => {
  const errors = vi.spyOn(console, 'error').mockImplementation(() => undefined)
  onTestFinished(() => errors.mockRestore())
  const random = new Random(seed)
  const rooms = [`walk-${seed}-a`, `walk-${seed}-b`]
  const writes: Write[] = []
  const props = { room: rooms[0]!, tokenKey: 0, optional: seed % 2 === 1, lasting: true, watch: { keys: ['*'] } }
  let user: string | null = 'ada'
  let cookie = 'ada'
  let isMounted = true
  let isString = false
  const getToken = async (): Promise<string> => {
    const token = host(cookie)
    await sleep(10)
    if (network.down) throw new Error('offline')
    return token
  }
  const { rerender } = render(null)
  const show = () => {
    const children = <Author writes={writes} user={user} />
    rerender(isMounted && app({ ...props, token: isString ? host(cookie) : getToken, tokenUser: user, children }))
  }
  const steps: (() => unknown)[] = [
    () => (props.room = random.pick(rooms)),
    () => (props.watch = { keys: props.watch.keys.length > 1 ? ['*'] : ['log', 'item/*', 'write/*'] }),
    () => props.tokenKey++,
    () => (isString = random.chance(0.3)),
    () => (isMounted = false),
    () => (user = cookie = random.pick(users)),
    () => (cookie = random.pick(users)), // a login in another tab
    () => (user = random.chance(0.3) ? null : cookie),
    () => (network.down = false),
    () => {
      network.down = random.chance(0.5)
      network.cut()
    },
  ]

  network.delay = 10
  for (let i = 0; i < stepCount; i++) {
    isMounted = true
    random.pick(steps)()
    show()
    await act(() => sleep(random.chance(0.05) ? 500 : random.below(50)))
  }

  // Whatever has happened, the user who is logged in can write to both rooms.
  network.down = false
  isMounted = true
  user = cookie
  for (const room of rooms) {
    const before = writes.length
    props.room = room
    show()
    await until(() => writes.slice(before).some(({ outcome }) => outcome === 'saved'))
  }
  rerender(null)
  await until(() => writes.every(({ outcome, room }) => outcome && room.status === 'closed'))
  await until(() => !network.openSockets)
  for (const room of rooms) await checkRoom(room, writes)
  expect(window.localStorage.length).toBe(0)
})
