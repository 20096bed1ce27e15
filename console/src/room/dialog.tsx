// An act in a room is meant for the session that the operator has seen, and not for the next one of the room.
import type { ConclaveError } from '@conclave/client'
import type { ReactNode } from 'react'
import useSWR from 'swr'
import { ask, path, stale } from '../api.js'
import type { RoomInfo } from '../shapes.js'
import { Ask, type AskProps } from '../ui/acts.js'

export interface InRoom {
  room: string
  session: string
}

export const inSession = (session: string): Record<string, string> => ({ 'Conclave-Session': session })

/** Follows a session while a dialog is open. The data is `null` once the session has ended. */
export function useSession({ room, session }: InRoom) {
  const read = () =>
    ask<RoomInfo>(stale(path`/v1/rooms/${room}`), { headers: inSession(session) }).catch((error: ConclaveError) => {
      if (error.code !== 'no_session' && error.code !== 'session_ended') throw error
      return null
    })
  return useSWR<RoomInfo | null, ConclaveError>(['session', room, session], read, { refreshInterval: 1000 })
}

interface Props extends InRoom, Omit<AskProps, 'children'> {
  /** What the act would do. It is shown only while the session lasts. */
  effect?: ReactNode
  children?: ReactNode
}

/** The dialog of an act in a room. When the session ends, it says so, and keeps what was typed. */
export function AskInRoom({ room, session, effect, children, ...props }: Props) {
  const ended = useSession({ room, session }).data === null
  return (
    <Ask {...props} disabled={props.disabled || ended} basis={ended ? 'ended' : props.basis}>
      {ended ? (
        <p className="note warn" role="status">
          <strong>The room has ended.</strong> Its people have left, and its keys and locks are deleted.
        </p>
      ) : (
        effect
      )}
      {children}
    </Ask>
  )
}
