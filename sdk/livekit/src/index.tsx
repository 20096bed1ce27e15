/**
 * Shared state for apps that use LiveKit: everybody in the call has a live copy. Begin with {@link createLiveKitHooks}.
 *
 * @packageDocumentation
 */
import { type Peer, type PeerOf, tokenUser } from '@conclave/client'
import { createRoomHooks, type RoomHooks, type RoomProviderProps } from '@conclave/react'
import { useMaybeRoomContext, useParticipants } from '@livekit/components-react'
import type { Participant } from 'livekit-client'
import { type JSX, useMemo } from 'react'
import { grantsOf, readToken } from './claims.js'
import { useMove } from './move.js'
import type { TokenProps } from './source.js'
import { useToken } from './token.js'

export { DELETE, type RoomType } from '@conclave/client'

export type ConclaveRoomProps<S extends object> = TokenProps &
  Omit<RoomProviderProps<S>, 'room' | 'token' | 'tokenUser' | 'name' | 'peerRef' | 'observe'>

/** The hooks of `createRoomHooks`, with a provider that follows a LiveKit call. */
export interface LiveKitHooks<S extends object> extends Omit<RoomHooks<S>, 'RoomProvider'> {
  /** Joins the room that the token names, for its children. It belongs inside of `LiveKitRoom`. */
  ConclaveRoom: (props: ConclaveRoomProps<S>) => JSX.Element
  /** Maps the room's peers to the call's participants, and back. */
  useLiveKit: () => {
    /** Returns the participant of a peer or of its id, or `undefined` if this person is not in the call. */
    participantOf: (peer: Peer | string | undefined) => Participant | undefined
    /** Returns the peer of a participant, or `undefined` if this person is not in the room. */
    peerOf: (participant: Pick<Participant, 'identity'> | undefined) => PeerOf<S> | undefined
  }
}

/** Makes the hooks for one kind of room. Call it once, and export what it returns. */
export function createLiveKitHooks<S extends object = Record<string, any>>(): LiveKitHooks<S> {
  const { RoomProvider, ...hooks } = createRoomHooks<S>()

  /** Joins the room that the token names, for its children. It belongs inside of `LiveKitRoom`. */
  function ConclaveRoom(props: ConclaveRoomProps<S>) {
    const { token, tokenOptions, ...options } = props
    const call = useMaybeRoomContext()
    const [own, nextOwn] = useToken(call, props)
    const move = useMove(call, props, own)
    const current = move ? move.token : own
    const claims = useMemo(() => (current === undefined ? undefined : readToken(current)), [current])
    const { fallback } = options as Pick<RoomProviderProps<object>, 'fallback'>
    if (!current || !claims) return <>{typeof fallback === 'function' ? fallback(move?.error) : fallback}</>
    return (
      <RoomProvider
        {...(options as any)}
        key={claims.identity}
        room={claims.room}
        peerRef={claims.identity}
        name={claims.name}
        observe={claims.watches}
        token={move?.next ?? (typeof token === 'string' ? token : nextOwn)}
        tokenUser={tokenUser(current)}
        tokenKey={grantsOf(current)}
      />
    )
  }

  /** Tells which participant of the call a peer of the room is, and the other way round. */
  function useLiveKit() {
    const room = hooks.useRoom()
    const participants = useParticipants({ updateOnlyOn: [] })
    const [self] = hooks.useSelf()
    const others = hooks.useOthers()
    // biome-ignore lint/correctness/useExhaustiveDependencies: room.peers changes with self and others
    return useMemo(() => {
      // After a crash, somebody may be in the room twice for some seconds. The newest peer is the one in the call.
      const peers = [...room.peers].reverse()
      return {
        /** The participant of a peer or of its id; `undefined` if this person is not in the call. */
        participantOf: (peer: Peer | string | undefined): Participant | undefined => {
          const { ref } = (typeof peer === 'string' ? peers.find(p => p.peer === peer) : peer) ?? {}
          return participants.find(p => p.identity === ref)
        },
        /** The peer of a participant; `undefined` if this person is not in the room. */
        peerOf: (participant: Pick<Participant, 'identity'> | undefined): PeerOf<S> | undefined =>
          participant && peers.find(p => p.ref === participant.identity),
      }
    }, [room, participants, self, others])
  }

  return { ConclaveRoom, useLiveKit, ...hooks }
}
