import { ConclaveError } from '@conclave/client'
import type { Room } from 'livekit-client'
import { useEffect, useRef, useState } from 'react'
import { names, readToken } from './claims.js'
import { getToken, isStop, type TokenProps } from './source.js'

/** LiveKit has moved the participant to another room, so the app's token is for the wrong one. */
export interface Move {
  room: string
  /** A token for the new room, once there is one. */
  token?: string
  /** Why there is none. */
  error?: ConclaveError
  /** Gets a fresh token for the new room. */
  next(): Promise<string>
}

/** Returns the move that is in effect. It ends with the next call, or when the app's token is for another room. */
export function useMove(call: Room | undefined, props: TokenProps, own: string | undefined): Move | undefined {
  const [move, setMove] = useState<Move & { from: ReturnType<typeof readToken> }>()
  const latest = useRef({ props, own })
  latest.current = { props, own }

  useEffect(() => {
    if (!call) return
    const moved = (room: string, given?: string) => {
      if (!latest.current.own) return
      const from = readToken(latest.current.own)
      const next = async () => {
        const { token, tokenOptions } = latest.current.props
        const fromApp = await getToken({ token, tokenOptions: { ...tokenOptions, roomName: room } }).catch(error => {
          if (isStop(error)) throw error
          return ''
        })
        // LiveKit documents a token as the event's second argument, but its client only stores it in the engine.
        const stored = (call as unknown as { engine?: { token?: string } }).engine?.token
        const found = [fromApp, stored, given].find(token => token && names(token, { room, identity: from.identity }))
        if (found) return found
        throw new ConclaveError('unauthenticated', `LiveKit has moved the participant to "${room}" without a token`)
      }
      const started = { room, from, next }
      const finish = (result: Partial<Move>) => setMove(move => (move === started ? { ...move, ...result } : move))
      setMove(started)
      next().then(
        token => finish({ token }),
        error => finish({ error }),
      )
    }
    const nextCall = () => setMove(undefined)
    call.on('moved', moved).on('connected', nextCall)
    return () => void call.off('moved', moved).off('connected', nextCall)
  }, [call])

  const applies = move && own && names(own, move.from) && move.room !== move.from.room
  if (move && !applies) setMove(undefined)
  return applies ? move : undefined
}
