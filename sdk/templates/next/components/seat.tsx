import { type Dispatch, type SetStateAction, useEffect, useRef } from 'react'
import { useCan, useClaim, useEntries, useResult, useRoom, useSelf, useValue } from '@/lib/hooks'

/** Reports whether this user has a seat. */
export function useSeated() {
  const [self] = useSelf()
  return useEntries('seat/').some(seat => seat.by.user === self?.user)
}

/** Only one person gets a seat. It stays theirs through a reload, and is free again when they leave. */
export function Seat({ number, tell }: { number: number; tell: Dispatch<SetStateAction<string | undefined>> }) {
  const room = useRoom()
  const { holder, mine, take, release } = useClaim(`seat/${number}`)
  const [seated, canClaim, canPromote] = [useSeated(), useCan('claim', `seat/${number}`), useCan('set_role')]
  const canSit = canClaim && !seated
  const [voted] = useValue(`voted/${holder?.user}`)
  const card = useResult()?.votes.find(vote => vote.user === holder?.user)?.card

  // A seat belongs to the tab that took it, and becomes free when that tab is closed.
  const [self] = useSelf()
  const isInOtherTab = !!self && holder?.user === self.user && holder?.peer !== self.peer
  const wasInOtherTab = useRef(false)
  useEffect(() => {
    const gone = `You no longer have seat ${number}, which you had in another tab.`
    if (wasInOtherTab.current && !isInOtherTab && !mine) tell(gone)
    if (isInOtherTab) tell(notice => (notice === gone ? undefined : notice))
    wasInOtherTab.current = isInOtherTab
  }, [isInOtherTab, mine, number, tell])

  function sit() {
    tell(undefined)
    void take()
  }

  if (!holder) {
    const label = `Take seat ${number}`
    return (
      <div className="seat">
        <button type="button" className="card free" aria-label={label} disabled={!canSit} onClick={sit}>
          {canSit ? 'Sit' : ''}
        </button>
      </div>
    )
  }
  const { peer, name, role } = holder
  const state = card ?? (voted ? 'has voted' : 'has not voted')
  return (
    <div className="seat">
      <span role="img" aria-label={`${name}: ${state}`} className={`card ${card ? '' : voted ? 'back' : 'empty'}`}>
        {card}
      </span>
      <b>{name}{role === 'host' && ' ★'}</b>
      {mine && <button type="button" className="link" onClick={() => release()}>Stand up</button>}
      {canPromote && peer && role !== 'host' && (
        <button type="button" className="link" onClick={() => room.setRole(peer, 'host')}>Make host</button>
      )}
    </div>
  )
}
