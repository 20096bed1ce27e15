// @vitest-environment jsdom
import { act, cleanup, fireEvent, render } from '@testing-library/react'
import type { ReactNode } from 'react'
import { afterAll, afterEach, beforeAll, test, vi } from 'vitest'
import { Cluster } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { createRoomHooks } from '../src/index.js'
import { Boundary, until } from './support.js'

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.startLagging()
})
afterAll(() => cluster.stop())
afterEach(() => {
  cleanup()
  vi.restoreAllMocks()
})

const { RoomProvider, useClaim, useLock, useValue } = createRoomHooks()
const page = () => document.body.textContent
let rooms = 0

function show(children: ReactNode, props: object = {}) {
  return render(
    <Boundary>
      <RoomProvider room={`options-${++rooms}`} servers={cluster.servers} WebSocket={new Network().WebSocket} {...props}>
        {children}
      </RoomProvider>
    </Boundary>,
  )
}

const Value = ({ options = {} }: { options?: object }) => useValue('k', options)[0]

test.each([
  ['there is no option "persistent"', { persistent: true }, undefined],
  ['there is no option "ttl"; its options are: store, while', {}, { ttl: 60_000 }],
  ['store: it is undefined', {}, { store: undefined }],
  ['while: it is undefined', {}, { while: undefined }],
])('a prop or an option that would be ignored reaches the error boundary: %s', async (message, props, options) => {
  vi.spyOn(console, 'error').mockReturnValue()
  show(<Value options={options} />, props)
  await until(() => page()?.includes(message))
})

test('the props of build tools, and the events of click handlers, are no options', async () => {
  function Buttons() {
    const [seat, lock] = [useClaim('seat'), useLock('stage')]
    return [seat, lock].map(({ mine, take, release }, i) => (
      <button key={i ? 'lock' : 'seat'} type="button" onClick={(mine ? release : take) as () => void}>
        {`${mine};`}
      </button>
    ))
  }
  const { getAllByRole } = show(<Buttons />, { 'data-component': 'App', dataSentryElement: 'RoomProvider' })
  await until(() => page() === 'false;false;')
  for (const wanted of ['true;true;', 'false;false;']) {
    act(() => getAllByRole('button').forEach(button => void fireEvent.click(button)))
    await until(() => page() === wanted)
  }
})
