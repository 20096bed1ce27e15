import type {
  Action,
  Claim,
  ClaimOf,
  ConclaveError,
  Items,
  KeptMessage,
  KeyOf,
  LockOf,
  MessageOf,
  PeerDataOf,
  PeerOf,
  PrefixOf,
  PresenceOf,
  QueueOf,
  Room,
  Sender,
  Status,
  Tally,
  TallyOptions,
  TopicOf,
  UntypedTopicOf,
  WhileOption,
} from '@conclave/client'
import type { ChangeEvent, JSX } from 'react'
import type { LockAccess, LockState, UseLockOptions } from './lock-hooks.js'
import type { RoomProviderProps } from './provider.js'
import type { SetValue } from './state-hooks.js'

/** The option of the hooks that take a key or a prefix. */
export interface StoreOption {
  /** Another store than `default`. The room's type describes its keys too, but `defaults` do not apply to it. */
  store?: string
}

/** The options of `useValue` that apply to each call of its setter. */
export interface SetterOptions<S> extends WhileOption<S> {
  /** With `false`, the page shows a new value only when the servers have applied it. */
  optimistic?: boolean
  /** Like the provider's `deadline`, which it replaces for this setter. It may be `Infinity`. */
  deadline?: number
}

/** The provider and the hooks that {@link createRoomHooks} returns. The hooks work only inside of that provider. */
export interface RoomHooks<S extends object> {
  /**
   * Joins a room for its children, and leaves it one second after it unmounts. It renders `fallback` until the state
   * has loaded. If the servers refuse the client, it throws the error to the nearest error boundary.
   *
   * Waiting writes keep a former room open. They fail if the app supplies another user's token, or `token={undefined}`
   * without a change of `room`. If a provider joins the same room anew, as after a change of `watch`, its writes wait for
   * those of the old room, up to their deadline.
   */
  RoomProvider: (props: RoomProviderProps<S>) => JSX.Element

  /** Returns the room itself, for everything that has no hook, such as `add`, `append`, `transact` and `send`. */
  useRoom: () => Room<S>

  /**
   * Returns a shared value and its setter, like `useState`. An absent key reads as its default. With
   * `{ while: { round } }`, the setter writes only while `round` has the value that this render shows.
   */
  useValue: {
    <K extends KeyOf<S>>(key: K, options: SetterOptions<S> & { store?: undefined }): [S[K], SetValue<S[K]>]
    <K extends KeyOf<S>>(key: K, options: SetterOptions<S> & StoreOption): [S[K] | undefined, SetValue<S[K]>]
    <K extends KeyOf<S>>(key: K): [S[K], SetValue<S[K]>]
  }

  /**
   * Returns a value that is derived from the state. The component renders only when that value changes. It needs the
   * whole state, so it throws if `watch.keys` selects a part of it.
   */
  useSelect: <T>(select: (state: Readonly<S>) => T, options?: StoreOption) => T

  /** Returns the entries whose keys begin with a prefix, in the order of their creation. */
  useEntries: <P extends PrefixOf<S>>(prefix: P, options?: StoreOption) => Items<S, P>

  /**
   * Returns the counts by value of the keys that begin with a prefix, such as `{ pizza: 6120, soup: 3880 }`. The
   * servers count, so the keys need not be watched. The result is `undefined` until the first counts arrive, and while
   * the policy hides them. A refusal goes to the room's `onError`, or to the console. With `{ by: 'item' }`, keys
   * such as `up/USER/ITEM` are counted by item instead.
   */
  useTally: (prefix: PrefixOf<S>, options?: TallyOptions & StoreOption) => Tally | undefined

  /** Returns a queue of people, such as raised hands, which is stored under the keys `name/PEER`. */
  useQueue: <D = true>(name: QueueOf<S>, options?: StoreOption) => Queue<S, D>

  /**
   * Returns something that only one person has at a time, such as a seat. The claim survives unmounting and a reload.
   * It ends with `release`, or when the person leaves the room.
   */
  useClaim: (key: ClaimOf<S>, options?: StoreOption) => Pick<Claim<S>, 'mine' | 'holder' | 'take' | 'release'>

  /** Returns the lock of a key. It is released when the component unmounts. */
  useLock: (key: LockOf<S>, options?: UseLockOptions) => LockState<S> & LockAccess<S>

  /**
   * Returns a text field that one person edits at a time. The field acquires the key's lock when it gets the focus. It
   * releases the lock when it loses the focus or after a minute without input, but only once the text is saved.
   */
  useEditLock: (key: KeyOf<S>, options?: StoreOption) => EditLock<S>

  /**
   * Returns whether the policy allows this person an action, as in `useCan('create', 'buzzer')`, and renders again when
   * that changes. Use it to disable buttons. It is a hint, and the servers still decide.
   */
  useCan: (action: Action, name?: string, options?: StoreOption) => boolean

  /** Returns this peer, and a function that changes what others see of it. An observer has no peer. */
  useSelf: () => [PeerOf<S> | undefined, Room<S>['setSelf']]

  /** Returns everybody else in the room, in the order in which they joined. */
  useOthers: () => readonly PeerOf<S>[]

  /** Returns the number of peers, including this one. It also works with `watch={{ peers: 'count' }}`. */
  usePeerCount: () => number

  /** Returns the presence of the others by peer id, and a function that sets this peer's presence. */
  usePresence: <T extends PresenceOf<S> = PresenceOf<S>>() => [ReadonlyMap<string, T>, (value: T) => void]

  /**
   * Calls a function for each message with a topic that arrives while the component is mounted. A component of the
   * provider's first render also gets the messages since the join.
   */
  useMessage: {
    <T = any>(topic: UntypedTopicOf<S>, listener: (data: T, from: Sender<PeerDataOf<S>>) => void): void
    <T extends TopicOf<S>>(topic: T, listener: (data: MessageOf<S, T>, from: Sender<PeerDataOf<S>>) => void): void
  }

  /**
   * Returns the kept messages of a topic, such as a chat, including those from before this client joined. The policy or
   * the provider's `keep` must name the topic.
   */
  useMessages: <T extends TopicOf<S>>(topic: T) => Messages<MessageOf<S, T>>

  /**
   * Returns the milliseconds until a deadline on the servers' clock, so the countdown ends for everybody at once,
   * whatever their devices' clocks show. The result is 0 after the deadline, without one, and during server rendering.
   *
   * @param endsAt - The deadline in milliseconds since 1970, such as a shared value set to `room.time + 30_000`.
   * @param step - The result is rounded up to a multiple of this many milliseconds, and the component renders once per
   * step. Default: 1,000.
   */
  useCountdown: (endsAt: number | null | undefined, step?: number) => number

  /** Returns the state of the connection. During server rendering it is always `connecting`. */
  useStatus: () => Status

  /**
   * Returns true while one of the app's writes has no outcome: it has neither been applied nor failed. Text in a field
   * of `useEditLock` counts until it is saved or rejected.
   */
  useSaving: () => boolean

  /** Returns the reason why there is no connection, or `undefined`. */
  useConnectionError: () => ConclaveError | undefined
}

/** What `useMessages` returns. */
export interface Messages<D = unknown> {
  /** The kept messages, oldest first. Everybody sees the same order. */
  messages: readonly KeptMessage<D>[]
  /** Sends a message to everybody. It appears in `messages` once the servers have accepted it. */
  send: (data: D) => Promise<void>
  /** Deletes a message for everybody. It needs the `delete_message` permission, which hosts have. */
  remove: (id: string) => Promise<void>
  /** The servers may keep older messages, which the provider's `watch.messages` has left out. */
  hasOlder: boolean
  /** Adds the previous page to the start of `messages`. */
  loadOlder: () => Promise<void>
}

/** What `useQueue` returns. */
export interface Queue<S = object, D = true> {
  /** The people in the queue, first in line first. Everybody sees the same order. */
  list: { peer: string; data: D; person: PeerOf<S> | undefined }[]
  /** This client's position, starting at 1, or 0 if it is not in the queue. */
  place: number
  /** Joins the queue, unless this client is in it already. Like `leave`, it waits until the room has loaded. */
  join: (data?: D) => Promise<void>
  /** Leaves the queue, or removes another peer from it. */
  leave: (peer?: string) => Promise<void>
}

/** What `useEditLock` returns. */
export interface EditLock<S = object> {
  /** This client is editing the field. */
  mine: boolean
  /** Who else is editing the field. */
  editor: PeerOf<S> | undefined
  /** Text that could not be saved, because somebody else was editing or the servers refused it. */
  rejected: string | undefined
  /** Discards the rejected text. */
  dismiss: () => void
  /** The props to spread into an `input` or `textarea`. */
  field: {
    value: string
    readOnly: boolean
    onFocus: () => void
    onChange: (e: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) => void
    onBlur: () => void
  }
}
