/**
 * Daily, with its meeting session data, user data and app messages in Conclave.
 *
 * @packageDocumentation
 */
import type { Room } from '@conclave/client'
import { applyUpdate, checkMessage, checkUpdate, checkUserData, type Data } from './daily-data.js'
import { Gate } from './daily-gate.js'
import { Messages, topic } from './daily-messages.js'
import { clone, enterLater, exit, findRoom, left, needOptions } from './room.js'

export { configure, type Options, roomOf } from './room.js'
export { sessionDataRoutes } from './daily-routes.js'

type Participant = { session_id: string; user_name?: string; local: boolean; userData?: unknown }

/** What is used of a call object. */
export interface Call {
  meetingState(): string
  meetingSessionState(): { data: unknown; topology: any }
  participants(): { [id: string]: any }
  room(): Promise<any>
}

/** The same call object at run time: an EventEmitter, whose events can be added to and changed. */
interface Emitter {
  emit(event: string, e: any): boolean
  join(properties?: object): Promise<unknown>
  leave(): Promise<void>
  setUserData?(data: unknown): Promise<unknown>
  callClientId?: string
  /** Daily's servers tell it at the join: a domain may allow larger messages. */
  _maxAppMessageSize?: number
}

/** The room of a call, once its data is there. */
interface Loaded {
  room: Room
  messages: Messages
  /** The data at that moment. */
  first: Data
}

/**
 * Lets the session data, the user data and the app messages of a call go through Conclave, and returns the call.
 * Everything else stays as it is, also the hooks of daily-react.
 */
export function withSessionData<C extends Call>(call: C): C {
  needOptions()
  const daily = call as C & Emitter
  if (wrapped.has(daily)) return call
  wrapped.add(daily)
  const { emit, join, leave, meetingSessionState, participants, setUserData } = daily
  /** Set while the call is joined. */
  let loaded: Promise<Loaded> | undefined
  let gate: Gate | undefined
  /** `misled`: the app has read the data before it was there. */
  let phase: 'loading' | 'misled' | 'loaded' = 'loading'
  /** What `setUserData` was given. Until then, what `join` was given counts, which Daily has. */
  let own: { userData: unknown } | undefined
  /** The session data that the app sees. */
  let shown: { of?: unknown; data: Data } = { data: {} }

  const emitOwn = (action: string, e: object) => daily.emit(action, { action, callClientId: daily.callClientId, ...e })
  const fail = (e: Error) =>
    e !== left && emitOwn('nonfatal-error', { type: 'meeting-session-data-error', errorMsg: e.message })

  const state = () => {
    if (phase === 'loading') phase = 'misled'
    const of = findRoom(daily)?.getState()
    if (shown.of !== of) shown = { of, data: clone(of ?? {}) as Data }
    return { ...meetingSessionState.call(daily), data: shown.data }
  }
  const present = (): Participant[] => Object.values(participants.call(daily))
  const others = () => present().flatMap(p => (p.local ? [] : p.session_id))

  /** The data of a peer is `null` if its user data was cleared, and absent if it was never set. */
  const withUserData = (p: Participant): Participant => {
    const peer = findRoom(daily)?.peers.find(peer => peer.ref === p.session_id)
    if (p.local ? !own : peer?.data === undefined) return p
    const { userData, ...rest } = p
    const data = p.local ? own!.userData : (peer!.data ?? (userData === null ? null : undefined))
    return data === undefined ? rest : { ...rest, userData: clone(data) }
  }
  const allWithUserData = (all: Record<string, Participant>) =>
    Object.fromEntries(Object.entries(all).map(([id, p]) => [id, withUserData(p)]))

  const load = async (): Promise<Loaded> => {
    const tell = (from: Room, action: string, e: object) => findRoom(daily) === from && emitOwn(action, e)
    const room = await enterLater(
      daily,
      async () => {
        const { session_id, user_name } = participants.call(daily).local
        const id = (await daily.room())?.name
        return { profile: 'daily', id, name: user_name, ref: session_id, data: own && (own.userData ?? null) }
      },
      r => r.onMessage(topic, (data, from) => tell(r, 'app-message', { data, fromId: from.ref })),
    )
    phase = 'loaded'
    room.subscribeAll(() => tell(room, 'meeting-session-state-updated', {}))
    const seen = new Map<string, unknown>()
    const tellUserData = () => {
      const byId = new Map(present().map(p => [p.session_id, p]))
      for (const { ref = '', data } of room.peers) {
        if (!byId.has(ref) || seen.get(ref) === data) continue
        seen.set(ref, data)
        tell(room, 'participant-updated', { participant: byId.get(ref) })
      }
    }
    tellUserData()
    room.onPeers(tellUserData)
    return { room, messages: new Messages(room, others, fail), first: room.getState() }
  }

  const needJoined = (what: string): Promise<Loaded> => {
    if (daily.meetingState() !== 'joined-meeting' || !loaded) throw new Error(`${what} only supported after join.`)
    return loaded
  }

  const follow = (event: string) => {
    if (event === 'joined-meeting') {
      gate?.discard()
      const why = () => findRoom(daily)?.error?.message ?? 'no server has responded'
      const mine = (gate = new Gate(() => fail(new Error(`The session data is not loaded yet: ${why()}`))))
      phase = 'loading'
      loaded = load()
      void loaded.catch(fail).then(() => mine.open())
    } else if (event === 'left-meeting' || event === 'error' || event === 'call-instance-destroyed') {
      gate?.discard()
      loaded = undefined
      exit(daily)
    }
  }
  Object.assign(daily, {
    emit(event: string, e: any) {
      follow(event)
      const deliver = () => {
        if (event === 'meeting-session-state-updated') e = { ...e, meetingSessionState: state() }
        if (e?.participant) e = { ...e, participant: withUserData(e.participant) }
        if (e?.participants) e = { ...e, participants: allWithUserData(e.participants) }
        return emit.call(daily, event, e)
      }
      return gate ? gate.pass(deliver) : deliver()
    },

    async join(properties?: object) {
      if (!loaded && properties && 'userData' in properties) own = undefined
      const all = await join.call(daily, properties)
      await gate?.opened
      return all && allWithUserData(all as Record<string, Participant>)
    },

    leave() {
      // A page that is closed does not get Daily's answer.
      loaded?.then(({ room }) => room.leave()).catch(() => undefined)
      return leave.call(daily)
    },

    meetingSessionState: state,
    participants: () => allWithUserData(participants.call(daily)),

    setMeetingSessionData(data: Data, mergeStrategy = 'replace') {
      const joined = needJoined('setMeetingSessionData')
      const update = checkUpdate(data, mergeStrategy)
      const misled = phase === 'misled'
      joined.then(({ room, first }) => applyUpdate(room, update, misled ? first : {})).catch(fail)
    },

    async setUserData(data: unknown) {
      const userData = checkUserData(data)
      own = { userData }
      // Daily's copy shows whenever this participant is not in the room.
      if (userData == null) setUserData?.call(daily, userData).catch(fail)
      await gate?.opened
      await findRoom(daily)?.setSelf({ data: userData ?? null })
      return { userData }
    },

    sendAppMessage(data: unknown, to: string | string[] = '*') {
      const joined = needJoined('sendAppMessage()')
      const message = checkMessage(data, daily._maxAppMessageSize)
      const ids = to === '*' ? others() : [to].flat()
      joined.then(({ messages }) => messages.send(message, ids, to === '*')).catch(fail)
      return call
    },
  })
  if (daily.meetingState() === 'joined-meeting') follow('joined-meeting')
  return call
}
const wrapped = new WeakSet<object>()
