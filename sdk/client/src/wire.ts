// The frames of the socket, from the types that are generated from its schema.
import type { Schemas } from './protocol.js'

type FieldsOf<U> = U extends unknown ? keyof U : never
type ValueOf<U, K extends PropertyKey> = U extends unknown ? (K extends keyof U ? U[K] : never) : never

/** A union of objects as one object with optional fields, for code that tells them apart by the fields they have. */
type AnyOf<U> = { [K in FieldsOf<U>]?: ValueOf<U, K> }

/** A frame without an id: a part of the stream. The client adds a `reset` of its own after a reconnect. */
export type Frame = Omit<AnyOf<Schemas['Frame']>, 'reset'> & { reset?: string }
/** A frame with the id of a request. */
export type Reply = AnyOf<Schemas['SocketSuccess' | 'SocketFailure' | 'SocketWaiting']>
export type Welcome = Schemas['Welcome']
export type WireEvent = Schemas['Event']
export type MessageEvent = Extract<WireEvent, { type: 'message' }>
export type LockEvent = Extract<WireEvent, { type: 'lock' }>
