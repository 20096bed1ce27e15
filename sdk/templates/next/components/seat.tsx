import { type Dispatch, type SetStateAction, useEffect, useRef } from 'react'
import { explain } from '@/lib/explain'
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

  // A seat belongs to the tab that took it. It is lost if that tab is closed, or stays offline for long.
  const [self] = useSelf()
  const tab = mine ? 'this' : self && holder?.user === self.user ? 'other' : undefined
  const lastTab = useRef(tab)
  useEffect(() => {
    const gone = `You no longer have seat ${number}`
    if (tab) tell(notice => (notice?.startsWith(gone) ? undefined : notice))
    else if (lastTab.current) tell(lastTab.current === 'this' ? `${gone}.` : `${gone}, which you had in another tab.`)
    lastTab.current = tab
  }, [tab, number, tell])

  function sit() {
    tell(undefined)
    take().then(seat => seat.mine || tell(`${seat.holder?.name ?? 'Somebody'} was faster.`), e => tell(explain(e)))
  }

  function standUp() {
    lastTab.current = undefined
    void release()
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
      {mine && <button type="button" className="link" onClick={standUp}>Stand up</button>}
      {canPromote && peer && role !== 'host' && (
        <button type="button" className="link" onClick={() => room.setRole(peer, 'host')}>Make host</button>
      )}
    </div>
  )
}
