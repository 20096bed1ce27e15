import { type CSSProperties, type FormEvent, type PointerEvent, useContext, useEffect, useState } from 'react'
import { asText, hooks, isRecord, options } from './state.js'
import { useWrites, WriteContext } from './writes.js'

const { useEditLock, useOthers, usePresence, useQueue, useRoom, useSelect, useSelf, useStatus, useValue } = hooks

/** Colours of the people in this demo. */
const colours: Record<string, string> = { Ada: 'var(--ada)', Bob: 'var(--bob)' }
const colour = (name = '?') => ({ '--person': colours[name] ?? 'var(--other)' }) as CSSProperties

export const Avatar = ({ name = '?', large = false }) => (
  <span className={large ? 'avatar large' : 'avatar'} style={colour(name)} aria-hidden="true">
    {[...name][0]}
  </span>
)

interface Props {
  name: string
  /** `conclave dev` does not respond. */
  stopped: boolean
  onJoin?: (node: string) => void
}

/** What one person sees of the room. */
export function Person({ name, stopped, onJoin }: Props) {
  const [write, problem] = useWrites(stopped)
  const room = useRoom()
  useEffect(() => onJoin?.(room.node), [room, onJoin])
  return (
    <section className="card person" aria-label={name} style={colour(name)}>
      <Head name={name} stopped={stopped} />
      <WriteContext value={write}>
        <Pinned name={name} />
        <Stage name={name} />
        <div className="columns">
          <Lunch name={name} />
          <Hands />
        </div>
      </WriteContext>
      {problem && (
        <p className="problem" role="alert">
          {problem}
        </p>
      )}
      <Note />
    </section>
  )
}

function Head({ name, stopped }: Props) {
  const room = useRoom()
  const status = useStatus()
  const [, update] = useState(0)
  useEffect(() => {
    const timer = setInterval(() => update(n => n + 1), 250)
    return () => clearInterval(timer)
  }, [])
  return (
    <header>
      <Avatar name={name} />
      <h2>{name}</h2>
      <span className="where">
        {status === 'connected' ? (
          <>
            on <b>{room.node}</b>
            <span className="wide"> · revision {room.rev.toLocaleString('en')}</span>
          </>
        ) : stopped ? (
          'disconnected'
        ) : (
          'finding another server…'
        )}
      </span>
    </header>
  )
}

function Pinned({ name }: { name: string }) {
  const write = useContext(WriteContext)
  const [value, setPinned] = useValue('pinned')
  const pinned = isRecord(value) && 'text' in value ? value : { text: value, by: undefined }
  const [text, setText] = useState('')
  const pin = async (e: FormEvent) => {
    e.preventDefault()
    if (text.trim() && (await write(() => setPinned({ text: text.trim(), by: name })))) setText('')
  }
  const unpin = () => write(() => setPinned(undefined))
  if (value !== undefined) {
    return (
      <div className="pinned">
        <span className="label">Pinned by {asText(pinned.by ?? 'the command line')}</span>
        <p>{asText(pinned.text)}</p>
        <button type="button" className="quiet" aria-label="Unpin" onClick={unpin}>
          ×
        </button>
      </div>
    )
  }
  return (
    <form className="pinned empty" onSubmit={pin}>
      <input
        value={text}
        onChange={e => setText(e.target.value)}
        placeholder="A message for all"
        aria-label="Message to pin"
        maxLength={80}
      />
      <button type="submit" className="quiet" disabled={!text.trim()}>
        Pin
      </button>
    </form>
  )
}

interface Cursor {
  x: number
  y: number
}

function Stage({ name }: { name: string }) {
  const write = useContext(WriteContext)
  const [stage, setStage] = useValue('stage')
  const others = useOthers()
  const [cursors, setCursor] = usePresence<Cursor | null>()
  const people = [name, ...others.map(o => o.name ?? '')].filter((n, i, all) => n && all.indexOf(n) === i).sort()
  const move = (e: PointerEvent<HTMLElement>) => {
    const box = e.currentTarget.getBoundingClientRect()
    setCursor({ x: (e.clientX - box.left) / box.width, y: (e.clientY - box.top) / box.height })
  }
  return (
    <div className="stage" onPointerMove={move} onPointerLeave={() => setCursor(null)}>
      {people.map(p => (
        <button
          type="button"
          key={p}
          className="tile"
          style={colour(p)}
          aria-pressed={stage === p}
          onClick={() => write(() => setStage(stage === p ? undefined : p))}
        >
          <Avatar name={p} large />
          <span>{stage === p ? `${p} is on stage` : p}</span>
        </button>
      ))}
      {others.map(o => {
        const at = cursors.get(o.peer)
        return (
          typeof at?.x === 'number' &&
          typeof at.y === 'number' && (
            <span
              key={o.peer}
              className="cursor"
              style={{ ...colour(o.name), left: `${at.x * 100}%`, top: `${at.y * 100}%` }}
              aria-hidden="true"
            >
              <svg aria-hidden="true" viewBox="0 0 12 16" width="12" height="16">
                <path d="M0 0v13l3.4-3.2L5.7 15l2.4-1-2.2-5H11z" />
              </svg>
              {o.name}
            </span>
          )
        )
      })}
    </div>
  )
}

function Lunch({ name }: { name: string }) {
  const room = useRoom()
  const write = useContext(WriteContext)
  const votes = useSelect(s => (isRecord(s.lunch) ? s.lunch : {}))
  const counts = options.map(o => Object.values(votes).filter(v => v === o).length)
  const most = Math.max(4, ...counts)
  return (
    <fieldset className="lunch">
      <legend>Lunch</legend>
      {options.map((option, i) => (
        <button
          type="button"
          key={option}
          aria-pressed={votes[name] === option}
          onClick={() => write(() => room.update('lunch', { [name]: option }))}
        >
          <span>{option}</span>
          <span className="bar">
            <i style={{ width: `${(counts[i]! / most) * 100}%` }} />
          </span>
          <span className="count">{counts[i]}</span>
        </button>
      ))}
    </fieldset>
  )
}

function Hands() {
  const write = useContext(WriteContext)
  const hands = useQueue('hands')
  const toggle = () => write(() => (hands.place ? hands.leave() : hands.join()))
  return (
    <fieldset className="hands">
      <legend>Raised hands</legend>
      <ol>
        {hands.list.map(h => (
          <li key={h.peer}>
            <Avatar name={h.person?.name} /> {h.person?.name}
          </li>
        ))}
      </ol>
      <button type="button" className="quiet" onClick={toggle}>
        {hands.place ? 'Lower your hand' : 'Raise your hand'}
      </button>
    </fieldset>
  )
}

function Note() {
  const { editor, mine, rejected, dismiss, field } = useEditLock('note')
  const [self] = useSelf()
  const who = mine ? self?.name : editor?.name
  return (
    <label className={who ? 'note edited' : 'note'} style={who ? colour(who) : undefined}>
      <textarea rows={2} placeholder="A note. One person writes at a time." {...field} />
      <span className="label">
        {rejected ? (
          <>
            Not saved: “{rejected}”{' '}
            <button type="button" className="quiet" onClick={dismiss}>
              Dismiss
            </button>
          </>
        ) : mine ? (
          'You are editing, others can read'
        ) : editor ? (
          `${editor.name} is editing`
        ) : (
          'Nobody is editing'
        )}
      </span>
    </label>
  )
}
