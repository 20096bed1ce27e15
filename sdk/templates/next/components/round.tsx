import { useEffect } from 'react'
import { useCountdown, useIsHost, useResult, useRoom, useSelf, useValue } from '@/lib/hooks'
import { type Card, cards, reveal, startRound, vote } from '@/lib/poker'
import { useSeated } from './seat'

/** The middle of the table: the story, the countdown or the result, and the host's controls. */
export function Round() {
  const room = useRoom()
  const isHost = useIsHost()
  const [phase] = useValue('phase')
  const [round] = useValue('round')
  const result = useResult()
  const seconds = useCountdown(round?.endsAt) / 1000
  const running = round && !result

  // A host reveals when the time is up, and finishes a reveal that a reload has interrupted.
  const due = isHost && running && (phase === 'closed' || seconds === 0) && round.number
  useEffect(() => {
    if (due) reveal(room, due).catch(console.error)
  }, [room, due])

  const revealNow = () => round && reveal(room, round.number).catch(console.error)
  const start = (form: FormData) => void startRound(room, String(form.get('story')), Number(form.get('seconds')))
  return (
    <div className="felt">
      <h2>{round?.story ?? (isHost ? 'What do you want to estimate?' : 'Waiting for the host to start a round')}</h2>
      {running && <p role="timer"><b>{seconds}</b> seconds left</p>}
      {result && <p><b>{result.average ?? '?'}</b> on average</p>}
      {isHost && running && <button type="button" onClick={revealNow}>Reveal the cards</button>}
      {isHost && !running && (
        <form action={start}>
          <input name="story" aria-label="Story" placeholder="Next story" maxLength={80} required />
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
  const [phase] = useValue('phase')
  const [chosen] = useValue(`vote/${self?.user}`)
  const play = (card: Card) => () => vote(room, card)
  return (
    <fieldset className="hand" disabled={!seated || phase !== 'voting'}>
      <legend>{seated ? 'Your cards' : 'Take a seat to vote'}</legend>
      {cards.map(card => (
        <button key={card} type="button" className="card" aria-pressed={card === chosen} onClick={play(card)}>
          {card}
        </button>
      ))}
    </fieldset>
  )
}
