// A shopping list on a network that tests can break. Importing it starts a cluster for the test file.
import type { Room } from '@conclave/client'
import { act, cleanup, render } from '@testing-library/react'
import { StrictMode } from 'react'
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest'
import { type Cluster, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { createRoomHooks, type RoomProviderProps } from '../src/index.js'
import { clusterWithTokens, read, sign, until } from './support.js'

export const { RoomProvider, useEntries, useRoom, useStatus, useEditLock, useConnectionError } = createRoomHooks()

export let cluster: Cluster
export let network: Network
export let room: Room
beforeAll(async () => {
  cluster = await clusterWithTokens()
})
afterAll(() => cluster?.stop())
beforeEach(() => {
  network = new Network()
})
afterEach(cleanup)

function List() {
  room = useRoom()
  return `${useStatus()}: ${useEntries('item/').map(e => e.value)}`
}

export type Props = RoomProviderProps<Record<string, unknown>>
export const app = ({ key, ...props }: Props & { key?: string }) => (
  <StrictMode>
    <RoomProvider
      key={key}
      servers={cluster.servers}
      WebSocket={network.WebSocket}
      deadline={Infinity}
      grace={300}
      {...props}
    >
      <List />
      {props.children}
    </RoomProvider>
  </StrictMode>
)

export const host = (user: string) => sign(user, 'host')
export const page = () => document.body.textContent
export const warns = () => !window.dispatchEvent(new Event('beforeunload', { cancelable: true }))
export const outlastLeaveDelay = () => act(() => sleep(1_100))

/** Renders a list, goes offline until its peer is gone, and adds two items. */
export async function addOffline(props: Props) {
  const view = render(app(props))
  await until(() => page() === 'connected: ')
  const old = room
  network.down = true
  network.cut()
  await until(async () => !(await read(cluster, props.room, 'peers')).peers.length)
  let writes: Promise<void>[] = []
  act(() => {
    writes = ['milk', 'tea'].map(item => old.set(`item/${item}`, item))
  })
  const outcomes = Promise.allSettled(writes).then(all => all.map(write => write.status).join())
  return { ...view, old, outcomes }
}

export async function goOnline(old: Room): Promise<void> {
  network.down = false
  old.wake()
  await until(() => !old.saving)
}

export const outcomeOf = (write: Promise<unknown>) =>
  write.then(
    () => 'saved',
    e => e.code,
  )

export function Notes() {
  const { field, rejected } = useEditLock('notes')
  return <textarea {...field} data-rejected={rejected} />
}
