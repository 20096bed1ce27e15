// @vitest-environment jsdom
// The samples follow Daily's pages about setMeetingSessionData, useMeetingSessionState, setUserData and sendAppMessage,
// with the real `@daily-co/daily-js` and `@daily-co/daily-react`. Daily's servers are
// played by `connectDaily`.
import { isDeepStrictEqual } from 'node:util'
import { roomOf, sessionDataRoutes, withSessionData } from '@conclave/compat/daily'
import Daily, { type DailyCall } from '@daily-co/daily-js'
import { DailyProvider, useMeetingSessionState } from '@daily-co/daily-react'
import { act, cleanup, render, screen } from '@testing-library/react'
import { afterEach, beforeEach, expect, inject, test, vi } from 'vitest'
import { deadServer } from '../../test/cluster.js'
import { sleep } from '../../test/cluster.js'
import { connectDaily } from './vendors.js'

await vi.hoisted(async () => (await import('./vendors.js')).prepareDaily())

let url: string
beforeEach(({ task }) => {
  url = encodeURIComponent(task.name.slice(0, 40))
})
const calls: DailyCall[] = []
afterEach(() => {
  cleanup()
  for (const c of calls.splice(0)) connectDaily(c, url, [], 'left-meeting')
})

function join(n: number): DailyCall[] {
  for (let i = 0; i < n; i++) {
    const call = Daily.createCallObject({ allowMultipleCallInstances: true, strictMode: false })
    calls.push(withSessionData(call))
  }
  for (const c of calls) connectDaily(c, url, calls)
  return [...calls]
}

/** Waits until something is true, in steps that React sees. */
async function until(what: () => unknown) {
  while (!what()) await act(() => sleep(5))
}
const data = (call: DailyCall) => call.meetingSessionState().data as Record<string, any>
const allHave = (expected: object) => until(() => calls.every(c => isDeepStrictEqual(data(c), expected)))

/** Waits until everybody's room is there. */
async function joined(people: number) {
  const told = calls.map(c => new Promise(done => c.once('meeting-session-state-updated', done)))
  await Promise.all(told)
  await until(() => calls.every(c => roomOf(c).peers.length === people))
}

test('replace, and merge with a deleted member', async () => {
  const [call] = join(2) as [DailyCall]
  expect(call.meetingSessionState()).toEqual({ data: {}, topology: 'none' })

  call.setMeetingSessionData({ address: { country: 'Finland' } })
  await allHave({ address: { country: 'Finland' } })
  call.setMeetingSessionData({ code: '358' }, 'replace')
  await allHave({ code: '358' })

  call.setMeetingSessionData({ address: { country: 'Finland' }, note: null }, 'shallow-merge')
  await allHave({ code: '358', address: { country: 'Finland' }, note: null })
  call.setMeetingSessionData({ code: undefined, note: 1 }, 'shallow-merge')
  await allHave({ address: { country: 'Finland' }, note: 1 })
  call.setMeetingSessionData({}, 'shallow-merge')
  call.setMeetingSessionData({})
  await allHave({})
})

test('what Daily refuses is refused at once, and what the servers refuse is an event', async () => {
  const [call] = join(1) as [DailyCall]
  const set = (...args: any[]) => (call.setMeetingSessionData as any)(...args)
  expect(() => set({}, 'deep-merge')).toThrow('Unrecognized mergeStrategy')
  for (const wrong of [null, undefined, 'text', [1], new Map()])
    expect(() => set(wrong)).toThrow('plain (map-like) object')
  expect(() => set({ n: 1n })).toThrow('serializable')
  expect(() => set({ 'a*': 1 })).toThrow('"a*"')
  expect(() => set({ big: 'x'.repeat(102_400) })).toThrow('too large')
  expect(() => call.sendAppMessage('x'.repeat(5_000))).toThrow('too large')
  await expect(call.setUserData('x'.repeat(5_000))).rejects.toThrow('too large')

  const errors: any[] = []
  call.on('nonfatal-error', e => errors.push(e))
  set({ ['k'.repeat(300)]: 1 })
  await until(() => errors.length)
  expect(errors[0]).toMatchObject({ type: 'meeting-session-data-error', errorMsg: expect.stringContaining('256') })

  connectDaily(call, url, [], 'left-meeting')
  expect(() => set({})).toThrow('only supported after join')
  expect(() => roomOf(call)).toThrow('before the call is joined')
})

const UseMeetingSessionStateDemo = () => {
  const { data } = useMeetingSessionState()

  return (
    <div>
      <strong>Current session data:</strong>
      <pre data-testid="data">{JSON.stringify(data)}</pre>
    </div>
  )
}

test("daily-react's useMeetingSessionState shows the data", async () => {
  const [call, other] = join(2) as [DailyCall, DailyCall]
  render(
    <DailyProvider callObject={call}>
      <UseMeetingSessionStateDemo />
    </DailyProvider>,
  )
  const shown = () => screen.getByTestId('data').textContent
  other.setMeetingSessionData({ joke: 'A raft walks into a bar' })
  await until(() => shown() === '{"joke":"A raft walks into a bar"}')
  call.setMeetingSessionData({ joke: undefined, speaker: 's0' }, 'shallow-merge')
  await until(() => shown() === '{"speaker":"s0"}')

  // Daily's own events have the data, too.
  const inside = call as any
  const state = { data: {}, topology: 'sfu' }
  inside.handleMessageFromCallMachine({ action: 'meeting-session-state-updated', meetingSessionState: state })
  await act(() => sleep(20))
  expect(shown()).toBe('{"speaker":"s0"}')
  expect(call.meetingSessionState()).toEqual({ data: { speaker: 's0' }, topology: 'sfu' })
})

test('user data reaches those who are there and those who come', async () => {
  const [call, other] = join(2) as [DailyCall, DailyCall]
  const updated: any[] = []
  other.on('participant-updated', e => updated.push(e?.participant))
  expect(await call.setUserData({ hasHandRaised: true })).toEqual({ userData: { hasHandRaised: true } })
  expect(call.participants().local.userData).toEqual({ hasHandRaised: true })
  await until(() => (other.participants().s0 as any).userData?.hasHandRaised)
  expect(updated).toContainEqual(expect.objectContaining({ session_id: 's0', userData: { hasHandRaised: true } }))

  const [, , late] = join(1) as DailyCall[]
  await until(() => (late!.participants().s0 as any).userData?.hasHandRaised)
  await call.setUserData(undefined)
  expect(call.participants().local).not.toHaveProperty('userData')
  await until(() => !('userData' in other.participants().s0!))
})

test('app messages reach all others, one or some', async () => {
  const [call, ...others] = join(3) as [DailyCall, ...DailyCall[]]
  const got: [string, string, any][] = []
  for (const c of calls) c.on('app-message', e => got.push([c.participants().local.session_id, e!.fromId, e!.data]))
  await joined(3)

  // Broadcast to everyone
  expect(call.sendAppMessage({ type: 'reaction', emoji: '👋' })).toBe(call)
  // Send to a specific participant
  call.sendAppMessage({ type: 'dm', text: 'Hey!' }, 's1')
  // Send to a set of participants
  call.sendAppMessage({ type: 'alert' }, ['s1', 's2'])
  await until(() => got.length === 5)
  others[0]!.sendAppMessage('last')
  await until(() => got.length === 7)
  expect(got.map(([to, from, data]) => `${from} to ${to}: ${data.type ?? data}`).sort()).toEqual([
    's0 to s1: alert',
    's0 to s1: dm',
    's0 to s1: reaction',
    's0 to s2: alert',
    's0 to s2: reaction',
    's1 to s0: last',
    's1 to s2: last',
  ])
})

test("a backend uses Daily's routes", async () => {
  const [call] = join(1) as [DailyCall]
  await joined(1)
  const servers = `${deadServer}, ${inject('servers').join('/, ')}\n` // the first one is down
  const handle = sessionDataRoutes({ servers })
  const room = encodeURIComponent(roomOf(call).name)
  const request = async (path: string, body?: unknown) => {
    const method = body === undefined ? 'GET' : 'POST'
    const r = await handle(new Request(`https://api.example/v1/rooms/${path}`, { method, body: JSON.stringify(body) }))
    return [r.status, await r.json()]
  }
  expect(await request(`${room}/set-session-data`, { data: { a: 1, b: 2 } })).toEqual([200, { sent: 'true' }])
  await allHave({ a: 1, b: 2 })
  await request(`${room}/set-session-data`, { data: { c: 3 }, mergeStrategy: 'shallow-merge', keysToDelete: ['a'] })
  expect(await request(`${room}/get-session-data`)).toEqual([200, { data: { b: 2, c: 3 } }])

  const large = { data: { text: 'x'.repeat(102_400) } }
  for (const wrong of [[], large, { data: 1 }, { mergeStrategy: 'deep' }, { keysToDelete: [1] }]) {
    expect(await request(`${room}/set-session-data`, wrong)).toMatchObject([400, { error: 'invalid-request-error' }])
  }
  expect(await request(`${room}/set-session-data`, { data: { 'a*': 1 } })).toMatchObject([
    400,
    { error: 'invalid-request-error', info: expect.any(String) },
  ])
  expect(await request('nobody/get-session-data')).toMatchObject([404, { error: 'not-found', code: 'no_session' }])
  expect(await request(`${room}/other`)).toMatchObject([404, { error: 'not-found' }])
})

// docs/migrating-daily.md shows these three.

function vote(call: DailyCall, id: string) {
  const data = call.meetingSessionState().data as Record<string, any>
  call.setMeetingSessionData({ ...data, [`vote-${id}`]: 'yes' })
}

function voteInOneMember(call: DailyCall, id: string) {
  const data = call.meetingSessionState().data as Record<string, any>
  call.setMeetingSessionData({ votes: { ...data.votes, [id]: 'yes' } }, 'shallow-merge')
}

async function voteSafely(call: DailyCall, id: string) {
  await roomOf(call).update('votes', { [id]: 'yes' })
}

test("two people vote at once: Daily's way loses one vote, here both stay", async () => {
  const people = join(2)
  await joined(2)
  // Daily writes the whole object, so the second one removes what the first has added.
  const store = `${inject('servers')[0]}/v1/rooms/${encodeURIComponent(roomOf(people[0]!).name)}/stores/default`
  const whole = people.map((call, i) => ({ ...data(call), [`vote-${i}`]: 'yes' }))
  for (const object of whole) await fetch(store, { method: 'PUT', body: JSON.stringify(object) })
  await allHave({ 'vote-1': 'yes' })

  people[0]!.setMeetingSessionData({})
  await allHave({})
  people.forEach((call, i) => vote(call, `${i}`))
  await allHave({ 'vote-0': 'yes', 'vote-1': 'yes' })

  // A member is written as a whole.
  people.forEach((call, i) => voteInOneMember(call, `${i}`))
  let stored: { version?: number; value?: object } = {}
  while (stored.version !== 2) stored = await act(async () => (await fetch(`${store}/keys/votes`)).json())
  expect(Object.keys(stored.value!)).toHaveLength(1)
  await allHave({ 'vote-0': 'yes', 'vote-1': 'yes', votes: stored.value })
  people[0]!.setMeetingSessionData({})
  await allHave({})
  await Promise.all(people.map((call, i) => voteSafely(call, `${i}`)))
  await allHave({ votes: { 0: 'yes', 1: 'yes' } })
})
