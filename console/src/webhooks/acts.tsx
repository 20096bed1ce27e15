import { act, path } from '../api.js'
import { some } from '../format.js'
import type { Webhook, WebhookAnswer } from '../shapes.js'
import { Ask } from '../ui/acts.js'

/** A node waits 15 s for a receiver. */
const testPatience = 25_000

export function answerOf({ status, error }: WebhookAnswer): string {
  if (!status) return error ?? 'none'
  return status >= 300 && status < 400 ? `status ${status}, a redirect, which is not followed` : `status ${status}`
}

export function TestWebhook({ webhook: { name } }: { webhook: Webhook }) {
  const run = async () => {
    const answer = await act<WebhookAnswer>('POST', path`/v1/webhooks/${name}/test`, { patience: testPatience })
    if (!answer.status) throw new Error(`The test event got no response: ${answerOf(answer)}`)
    if (!answer.ok) throw new Error(`The receiver rejected the test event: ${answerOf(answer)}`)
    return `The receiver accepted the test event: ${answerOf(answer)}.`
  }
  return (
    <Ask title={`Test ${name}`} confirm="Send a test event" run={run}>
      <p>
        The receiver gets a signed example with <code>"test": true</code>. Its response may take 15 seconds.
      </p>
    </Ask>
  )
}

export function Redeliver({ webhook: { name, waiting } }: { webhook: Webhook }) {
  const run = async () => {
    await act('POST', path`/v1/webhooks/${name}/redeliver`)
    return `The pending deliveries of ${name} are being retried.`
  }
  return (
    <Ask title={`Retry the pending deliveries of ${name}?`} confirm="Retry now" run={run}>
      <p>
        The leader tries {some(waiting, 'result')} now, and does not wait for the end of its pauses. What was delivered
        or dropped cannot be sent again.
      </p>
    </Ask>
  )
}

export function PauseOrStart({ webhook: { name, paused } }: { webhook: Webhook }) {
  const verb = paused ? 'Start' : 'Pause'
  const run = async () => {
    await act('POST', path`/v1/webhooks/${name}/${verb.toLowerCase()}`)
    return `${name} ${paused ? 'runs' : 'is paused'}.`
  }
  return (
    <Ask title={`${verb} ${name}?`} confirm={`${verb} ${name}`} run={run}>
      <p>
        {paused
          ? 'The receiver gets the pending deliveries, and all later results. Do not start it if this cluster is a copy of another.'
          : 'The receiver gets nothing. Results wait in the outbox, and the oldest are dropped when that is full.'}
      </p>
    </Ask>
  )
}
