import { useState } from 'react'
import { path, stale, useRead } from '../api.js'
import { bytes, count, some } from '../format.js'
import { link, useTitle } from '../route.js'
import type { Webhook } from '../shapes.js'
import { ActButton } from '../ui/acts.js'
import { Card, Empty, Meter, ReadFailure } from '../ui/parts.js'
import { CutName, printable, Text } from '../ui/text.js'
import { Ago } from '../ui/time.js'
import { answerOf, PauseOrStart, Redeliver, TestWebhook } from './acts.js'

const every = 5000

/** Pending deliveries of each receiver, and how it has answered. */
export function WebhooksPage() {
  useTitle('Webhooks')
  const { data, error } = useRead<{ webhooks: Webhook[] }>(stale('/v1/webhooks'), every)
  return (
    <>
      <div className="head">
        <div>
          <h1>Webhooks</h1>
          <p className="facts">Results of rooms wait here until their receiver accepts them, for up to three days.</p>
        </div>
      </div>
      <ReadFailure error={error} />
      {data?.webhooks.length === 0 && (
        <div className="card">
          <Empty title="There are no webhooks">
            A webhook hands the last state of a room to your backend. To set one:
            <pre>conclave webhook set results.yaml --rooms 'class-*'</pre>
          </Empty>
        </div>
      )}
      {data?.webhooks.map(webhook => (
        <OneWebhook key={webhook.name} webhook={webhook} />
      ))}
    </>
  )
}

function stateOf({ paused, last, waiting, failing }: Webhook): [level: string, words: string] {
  if (paused) return ['warn', 'paused']
  if (failing) return ['bad', 'failing']
  if (last && !last.ok) return waiting ? ['bad', 'failing'] : ['warn', 'the last request failed']
  return ['good', waiting ? 'sending' : 'nothing waits']
}

function OneWebhook({ webhook }: { webhook: Webhook }) {
  const { name, paused, waiting, waiting_since, failing, last } = webhook
  const [level, state] = stateOf(webhook)
  const [open, setOpen] = useState(false)
  return (
    <Card title={name} tools={<span className={`dot ${level}`}>{state}</span>} className="webhook">
      <Settings webhook={webhook} />
      <div className="figures">
        <div className="meter">
          <span className="label">Waiting</span>
          <p>
            <strong>{count(waiting)}</strong>{' '}
            {waiting_since && (
              <>
                the oldest came <Ago at={waiting_since} />
              </>
            )}
          </p>
        </div>
        <div className="meter">
          <span className="label">Delivered</span>
          <p>
            <strong>{count(webhook.delivered)}</strong>
          </p>
        </div>
        <Meter label="Outbox" used={webhook.bytes} limit={webhook.limit_bytes} format={bytes} />
      </div>
      {last && (
        <p className={last.ok && !failing ? 'note good' : 'note bad'}>
          {!!failing && <strong>{some(failing, 'pending delivery has', 'pending deliveries have')} failed. </strong>}
          Last {last.status ? 'response' : 'attempt'}, <Ago at={last.at} />:{' '}
          <strong>
            <Text>{answerOf(last)}</Text>
          </strong>
        </p>
      )}
      <Dropped dropped={webhook.dropped} />
      <div className="buttons">
        {waiting > 0 && (
          <button type="button" aria-expanded={open} onClick={() => setOpen(!open)}>
            {open ? 'Hide' : 'Show'} pending deliveries
          </button>
        )}
        <ActButton on={name} opens={<TestWebhook webhook={webhook} />}>
          Test
        </ActButton>
        {waiting > 0 && !paused && (
          <ActButton on={name} opens={<Redeliver webhook={webhook} />}>
            Retry now
          </ActButton>
        )}
        <ActButton on={name} opens={<PauseOrStart webhook={webhook} />}>
          {paused ? 'Start' : 'Pause'}
        </ActButton>
      </div>
      {open && waiting > 0 && <Waiting name={name} />}
    </Card>
  )
}

/** The path of a URL may hold a token, and others may see this screen. So it is shown only on request. */
function Settings({ webhook: { url, rooms, events, stores, key } }: { webhook: Webhook }) {
  const [whole, setWhole] = useState(false)
  const origin = url.replace(/^(\w+:\/\/)(?:[^/?#]*@)?([^/?#]*).*$/s, '$1$2')
  return (
    <div>
      <p>
        <code>
          <Text>{whole || url === origin ? url : `${origin}/…`}</Text>
        </code>{' '}
        {url !== origin && (
          <button type="button" className="quiet" onClick={() => setWhole(!whole)}>
            {whole ? 'Hide the path' : 'Show the path'}
          </button>
        )}
      </p>
      <p className="facts">
        <span>
          {rooms === '*' ? (
            'all rooms'
          ) : (
            <>
              rooms <Text>{rooms}</Text>
            </>
          )}
        </span>
        <span>{events.join(', ')}</span>
        <span>{stores?.length ? `stores ${stores.join(', ')}` : 'all stores'}</span>
        <span>
          signed with <Text>{key}</Text>
        </span>
      </p>
    </div>
  )
}

const reasons = {
  full: 'because the outbox was full',
  too_large: 'because of their size',
  expired: 'after three days',
  gone: 'because the receiver responded with 410',
  evicted: 'whose state_url ended early to free space',
}

function Dropped({ dropped }: Pick<Webhook, 'dropped'>) {
  const told = (Object.keys(reasons) as (keyof typeof reasons)[]).filter(reason => dropped[reason])
  if (told.length === 0) return null
  return (
    <p className="note warn">
      <strong>Dropped:</strong> {told.map(reason => `${count(dropped[reason] ?? 0)} ${reasons[reason]}`).join(', ')}.{' '}
      {dropped.at && (
        <>
          The last one was <Ago at={dropped.at} />.
        </>
      )}
    </p>
  )
}

function Waiting({ name }: { name: string }) {
  const { data, error } = useRead<Webhook>(stale(path`/v1/webhooks/${name}`), every)
  const next = data?.next ?? []
  return (
    <div>
      <ReadFailure error={error} />
      <ul className="deliveries" aria-label={`Pending deliveries of ${name}`}>
        {next.map(({ id, room, type, at, attempts, last }) => (
          <li key={id}>
            <a href={link('rooms', room)} aria-label={printable(room)}>
              <CutName>{room}</CutName>
            </a>
            <p className="facts">
              <span>
                {type}, <Ago at={at} />
              </span>
              <code title="webhook-id">{id}</code>
            </p>
            <p className={last ? 'dot bad' : 'soft'}>
              {last ? (
                <>
                  {some(attempts ?? 0, 'attempt')}, the last <Ago at={last.at} />: <Text>{answerOf(last)}</Text>
                </>
              ) : (
                'no failed attempt is known'
              )}
            </p>
          </li>
        ))}
      </ul>
      {data && data.waiting > next.length && (
        <p className="footer">After these, {some(data.waiting - next.length, 'more waits', 'more wait')}.</p>
      )}
    </div>
  )
}
