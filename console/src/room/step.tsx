// One event of the timeline: a sentence, and for a change the value before and after.
import type { By } from '@conclave/client'
import { Fragment, type ReactNode, useMemo } from 'react'
import { count } from '../format.js'
import { differences, oneLine, type Place, sides } from '../json.js'
import type { PastEvent } from '../shapes.js'
import { Json, Key, Text } from '../ui/text.js'
import { Tree } from '../ui/tree.js'
import type { Step } from './timeline.js'
import { ownerName } from './acts.js'
import { nameOf, type RoomWatch } from './watch.js'

interface Props {
  step: Step
  by?: By
  watch: RoomWatch
  open: boolean
  toggle(): void
}

export function OneStep({ step, by, watch, open, toggle }: Props) {
  const { event, before } = step
  const said = <span className="said">{describe(step, by, watch)}</span>
  const after = useMemo((): Place | undefined => {
    if (event.type === 'put') return [event, 'value']
    return event.type === 'message' ? [event, 'data'] : undefined
  }, [event])
  if (!before && !after) return <div className="step">{said}</div>
  return (
    <>
      <button type="button" className="fold step" aria-expanded={open} onClick={toggle}>
        {said}
        {!open && <Changes event={event} before={before} after={after} />}
      </button>
      {open && (
        <div className="both">
          {before && <Whole label="Before" place={before} />}
          {after && <Whole label={event.type === 'put' ? 'After' : 'Message'} place={after} />}
        </div>
      )}
    </>
  )
}

function Whole({ label, place }: { label: string; place: Place }) {
  return (
    <div>
      <span className="label">{label}</span>
      <Tree place={place} />
    </div>
  )
}

const firstDifferences = 3
const nowhere: Place = [{}, '']

/** The parts of a value that have changed. Of a large value, that is what somebody wants to see. */
function Changes({ event, before = nowhere, after = nowhere }: { event: PastEvent; before?: Place; after?: Place }) {
  const found = useMemo(() => differences(before, after, firstDifferences + 1), [before, after])
  if (event.type === 'message') return <Json>{oneLine(after)}</Json>
  return (
    <span className="changes">
      {event.type === 'put' && event.version > 1 && before === nowhere && <small>the value before is forgotten</small>}
      {found.length === 0 && <small>to the same value</small>}
      {found.slice(0, firstDifferences).map(difference => {
        const [old, next] = sides(difference)
        return (
          <span key={difference.path}>
            {difference.path && (
              <code className="path">
                <Text>{difference.path}</Text>
              </code>
            )}
            {old && (
              <del>
                <Json>{old}</Json>
              </del>
            )}
            {old && next && <span className="soft">→</span>}
            {next && (
              <ins>
                <Json>{next}</Json>
              </ins>
            )}
          </span>
        )
      })}
      {found.length > firstDifferences && <small>and more</small>}
    </span>
  )
}

/** The sentences by the type and the state or reason of an event. WHO has caused it, and OWNER is whom it is about. */
const sentences: Record<string, string> = {
  'put created': 'WHO created KEY',
  'put changed': 'WHO changed KEY',
  'delete deleted': 'WHO deleted KEY',
  'delete replaced': 'WHO replaced the store, and so deleted KEY',
  'delete expired': 'KEY expired',
  'delete unbound': 'KEY was deleted, because the peer that it was bound to left',
  'lock acquired': 'OWNER got the lock of KEY',
  'lock released': 'OWNER released the lock of KEY',
  'lock ended': 'OWNER no longer holds the lock of KEY',
  'lock expired': 'OWNER lost the lock of KEY, because the lease ran out',
  'lock broken': 'WHO broke the lock that OWNER had on KEY',
  'lock queue': 'The queue for the lock of KEY is WAITING',
  'peer joined': 'OWNER joined',
  'peer updated': 'OWNER has a new name, role or data',
  'peer detached': 'OWNER lost the connection',
  'peer attached': 'OWNER is connected again',
  'peer left': 'OWNER left',
  'peer removed': 'WHO removed OWNER',
  'peer banned': 'WHO removed and banned OWNER',
  'peer barred': 'OWNER had to leave, because the user was banned',
  'peer revoked': 'OWNER was disconnected, because the token was revoked',
  'peer policy': 'OWNER was disconnected, because the policy no longer lets this role join',
  'peer left revoked': 'OWNER had to leave, because the token was revoked',
  'peer left policy': 'OWNER had to leave, because the policy no longer lets this role join',
  'peer grace': 'OWNER did not come back in time',
  'peer expired': 'OWNER left, because its TTL expired',
  'message sent': 'WHO sent a message on KEY',
  'message_deleted deleted': 'WHO deleted a message on KEY',
  'message_deleted dropped': 'The oldest kept message on KEY was dropped',
  'session started': 'WHO started the session',
  'session ended': 'The session was ended',
  'session empty': 'The session ended, because everybody had left',
  'session idle': 'The session ended, because nobody used it',
}

function kindOf({ event, follows }: Step, by?: By): string {
  if (event.type === 'lock' && event.state === 'released' && follows) return 'ended'
  if (event.type === 'peer' && event.denied) {
    const isRemoved = event.reason === 'removed' && by?.kind !== 'system'
    if (event.denied === 'barred') return isRemoved ? 'banned' : 'barred'
    if (!isRemoved) return event.state === 'left' ? `left ${event.denied}` : event.denied
  }
  if (event.type === 'put') return event.version === 1 ? 'created' : 'changed'
  if (event.type === 'message') return 'sent'
  if (event.type === 'delete' || event.type === 'message_deleted') return event.reason
  return ('reason' in event && event.reason) || event.state
}

function describe(step: Step, by: By | undefined, watch: RoomWatch): ReactNode {
  const { event } = step
  const person = (name: string) => (
    <strong>
      <Text>{name}</Text>
    </strong>
  )
  const words: Record<string, ReactNode> = { WHO: by ? person(watch.who(by)) : 'Somebody' }
  if ('key' in event) words.KEY = <Key store={event.store} name={event.key} />
  if ('topic' in event) words.KEY = <Key store="default" name={event.topic} />
  if (event.type === 'peer') words.OWNER = person(nameOf(event.peer))
  if (event.type === 'lock') {
    const named = (owner: string) => watch.names.get(owner) ?? (owner.startsWith('h:') ? ownerName({ owner }) : owner)
    const next = (event.next ?? []).slice(0, 3).map(owner => <Text key={owner}>{named(owner)}</Text>)
    const rest = event.waiting > next.length && ` and ${count(event.waiting - next.length)} more`
    words.OWNER = person(named(event.owner ?? ''))
    words.WAITING = event.waiting ? ['now ', ...next.flatMap((name, i) => (i ? [', ', name] : name)), rest] : 'empty'
  }
  const kind = `${event.type} ${kindOf(step, by)}`
  // A join without a token has no author yet, so it looks like the request of a server.
  if (kind === 'session started' && !(by?.user ?? by?.ref ?? by?.peer)) return 'The session started'
  const parts = (sentences[kind] ?? kind).split(/([A-Z]{3,})/)
  // biome-ignore lint/suspicious/noArrayIndexKey: the parts of a sentence have no other name
  return parts.map((part, i) => <Fragment key={i}>{i % 2 ? words[part] : part}</Fragment>)
}
