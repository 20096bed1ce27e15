import type { ConclaveError } from '@conclave/client'
import { type Dispatch, type MouseEvent, type SetStateAction, useEffect, useRef, useState } from 'react'
import { explain } from './explain'
import { useCan, useClaim, useEntries, useOthers, useSelf, useStatus, useValue } from './room'
import { Saving } from './Saving'

/** Shows the user a notice. */
type Tell = Dispatch<SetStateAction<string>>

export function App() {
  const [self] = useSelf()
  const people = new Set([self, ...useOthers()].map(peer => peer?.user)).size // a duplicated tab is the same user
  const status = useStatus()
  const [notice, setNotice] = useState('')
  return (
    <>
      <h1>Take a seat</h1>
      <p>
        You are <b>{self?.name}</b>{self?.role === 'host' && ', the host'}. People here: {people}.{' '}
        <a href="/" target="_blank" rel="noopener">Open a second tab</a> and race for the same seat.
        {import.meta.env.DEV && <> Or <a href="/?host" target="_blank" rel="noopener">enter as the host</a>.</>}
      </p>
      <div className="row">
        {[1, 2, 3].map(number => <Seat key={number} number={number} tell={setNotice} />)}
      </div>
      {self?.role === 'host' && (
        <div className="row host">
          {[1, 2, 3].map(number => <FreeSeat key={number} number={number} tell={setNotice} />)}
        </div>
      )}
      <p role="status">{status !== 'connected' && `The connection is ${status}. `}{notice}<Saving /></p>
      <h2>What's for lunch?</h2>
      <div className="row">
        {['Pizza', 'Soup', 'Salad'].map(choice => <Vote key={choice} choice={choice} tell={setNotice} />)}
      </div>
    </>
  )
}

/** Only one person gets a seat. It stays theirs through a reload, and is free again when they leave. */
function Seat({ number, tell }: { number: number; tell: Tell }) {
  const seat = useClaim(`seat/${number}`)
  const canSit = useCan('claim', `seat/${number}`)
  const [self] = useSelf()
  // A duplicated tab is the same user, and can take the seat over.
  const tab = seat.mine ? 'this' : self && seat.holder?.user === self.user ? 'other' : undefined
  const other = tab === 'other' ? 'Yours, in another tab' : (seat.holder?.name ?? 'Taken')
  // A seat is lost if a host frees it, or if its tab is closed.
  const lastTab = useRef(tab)
  useEffect(() => {
    const gone = `You no longer have seat ${number}`
    if (tab) tell(notice => (notice.startsWith(gone) ? '' : notice))
    else if (lastTab.current) tell(lastTab.current === 'this' ? `${gone}.` : `${gone}, which you had in another tab.`)
    lastTab.current = tab
  }, [tab, number, tell])
  const [lost, setLost] = useState('')
  useEffect(() => {
    if (!lost || seat.holder) return
    setLost('')
    tell(notice => (notice === lost ? '' : notice)) // the seat is free again
  }, [lost, seat.holder, tell])
  async function toggle(click: MouseEvent) {
    if (click.detail > 1) return // the second click of a double click would undo the first
    tell('')
    if (seat.mine) {
      lastTab.current = undefined
      return seat.release()
    }
    const { mine, holder } = await seat.take()
    if (mine) return
    const notice = `${holder?.name ?? 'Somebody'} was faster.`
    setLost(notice)
    tell(notice)
  }
  const refused = (e: ConclaveError) => tell(e.code === 'limit_exceeded' ? 'You have a seat already.' : explain(e))
  return (
    <button type="button" aria-pressed={seat.mine} disabled={!canSit} onClick={e => toggle(e).catch(refused)}>
      Seat {number} {seat.holder ? <b>{seat.mine ? 'Yours' : other}</b> : <span>Free</span>}
    </button>
  )
}

/** A host frees anybody's seat. The nodes would refuse this for a guest, even with a changed page. */
function FreeSeat({ number, tell }: { number: number; tell: Tell }) {
  const [taken, setSeat] = useValue(`seat/${number}`)
  function free() {
    tell('')
    setSeat(undefined).catch(e => tell(explain(e)))
  }
  return <button type="button" disabled={taken === undefined} onClick={free}>Free seat {number}</button>
}

/** Each user has a key, so votes at the same moment all count. */
function Vote({ choice, tell }: { choice: string; tell: Tell }) {
  const [self] = useSelf()
  const [vote, setVote] = useValue(`vote/${self?.user}`)
  const count = useEntries('vote/').filter(entry => entry.value === choice).length
  const canVote = useCan(vote ? 'change' : 'create', `vote/${self?.user}`)
  function choose() {
    tell('')
    setVote(choice).catch(e => tell(explain(e)))
  }
  return (
    <button type="button" aria-pressed={vote === choice} disabled={!canVote} onClick={choose}>
      {choice} <b>{count}</b>
    </button>
  )
}
