import type { ConclaveError } from '@conclave/client'
import { useEffect } from 'react'
import { notBlank } from '@/lib/forms'
import {
  useCan, useCountdown, useEntries, useIsHost, useResult, useRoom, useSelf, useStatus, useValue,
} from '@/lib/hooks'
import { type Card, cards, reveal, startRound, vote } from '@/lib/poker'
import { useSeated } from './seat'

/** The middle of the table: the story, the countdown or the result, and the host's controls. */
export function Round({ onError }: { onError: (error: ConclaveError) => void }) {
  const room = useRoom()
  const isHost = useIsHost()
  const connected = useStatus() === 'connected'
  const [open] = useEntries('open')
  const [round] = useValue('round')
  const result = useResult()
  const seconds = useCountdown(open?.expires_at ? Date.parse(open.expires_at) : undefined) / 1000
  const running = round && !result
  const isVoting = open && seconds > 0

  // A host reveals when the time is up, and finishes a reveal that a reload or an outage has interrupted.
  const due = isHost && connected && running && !open && round.number
  useEffect(() => {
    if (due) reveal(room, due).catch(onError)
  }, [room, due, onError])

  const revealNow = () => round && reveal(room, round.number).catch(onError)
  const start = (form: FormData) => void startRound(room, round, String(form.get('story')), Number(form.get('seconds')))
  return (
    <div className="felt">
      <h2>{round?.story ?? (isHost ? 'What do you want to estimate?' : 'Waiting for the host to start a round')}</h2>
      {running && isVoting && <p role="timer"><b>{seconds}</b> {seconds === 1 ? 'second' : 'seconds'} left</p>}
      {running && !isVoting && <p>Voting has ended.{!isHost && ' Waiting for the host to reveal the cards.'}</p>}
      {result && <p><b>{result.average ?? '?'}</b> on average</p>}
      {isHost && running && <button type="button" onClick={revealNow}>Reveal the cards</button>}
      {isHost && !running && (
        <form action={start}>
          <input name="story" aria-label="Story" placeholder="Next story" maxLength={80} {...notBlank} />
          <select name="seconds" aria-label="Time" defaultValue="60">
            {[10, 60, 300].map(time => <option key={time} value={time}>{time} s</option>)}
          </select>
          <button type="submit">Start</button>
        </form>
      )}
    </div>
  )
}

/** This user's cards. The nodes send a vote only to its voter and to the hosts. */
export function Hand() {
  const room = useRoom()
  const [self] = useSelf()
  const seated = useSeated()
  const [round] = useValue('round')
  const [open] = useValue('open')
  const [chosen] = useValue(`vote/${self?.user}`)
  const canVote = useCan(chosen ? 'change' : 'create', `vote/${self?.user}`)
  const play = (card: Card) => () => vote(room, round, card)
  return (
    <fieldset className="hand" disabled={!seated || !open || !canVote}>
      <legend>{seated ? 'Your cards' : 'Take a seat to vote'}</legend>
      {cards.map(card => (
        <button key={card} type="button" className="card" aria-pressed={card === chosen} onClick={play(card)}>
          {card}
        </button>
      ))}
    </fieldset>
  )
}
