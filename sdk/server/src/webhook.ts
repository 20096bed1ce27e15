import { ConclaveError, type Entry, type KeyOf, parseJSON } from '@conclave/client'
import { badRequest } from './input.js'
import { checkOptions } from './options.js'
import { hmacKey, utf8 } from './token.js'

/** A user who has taken part in a session. */
export interface WebhookUser {
  user: string
  name?: string
  first_at: string
  last_at: string
}

type StoredEntry<V> = Omit<Entry<V>, 'store'>

interface Session {
  room: string
  session: string
  /** The revision of this state. Of two events of a session, the one with the higher `rev` is newer. */
  rev: number
  started_at: string
  /** The session came from a backup or a recovery, so you may already have a newer result for it. */
  restored?: boolean
}

/** The `data` of an event that carries a session's state. */
export interface SessionState<S> extends Session {
  /** How many peers have joined. */
  peers?: number
  users?: WebhookUser[]
  more_users?: true
  /** The entries by store and key. Absent if the event has `state_url` or `state_lost`. */
  stores?: { default?: { [K in KeyOf<S>]?: StoredEntry<S[K]> } } & Record<string, Record<string, StoredEntry<unknown>>>
  /** Where to fetch a state that was too large for the request. `receiveWebhook` does that for you. */
  state_url?: string
  /** The state was larger than the webhook's whole outbox. */
  state_lost?: true
}

/** A value of a watched key that has ended. The state of the event still has it. */
export interface EndedKey {
  store: string
  key: string
  reason: 'expired' | 'deleted' | 'changed' | 'replaced' | 'unbound' | 'session'
}

/** A webhook delivery. `type` tells which fields its `data` has. */
export type WebhookEvent<S = Record<string, any>> = {
  /** The `webhook-id`. A delivery can arrive twice, and both copies have the same id. */
  id: string
  timestamp: string
  /** This is the sample of `conclave webhook test`. */
  test?: true
} & (
  | { type: 'session.started'; data: Session }
  | { type: 'session.changed' | 'session.empty'; data: SessionState<S> }
  | { type: 'key.ended'; data: SessionState<S> & { ended?: EndedKey[] } }
  | { type: 'session.ended'; data: SessionState<S> & { ended_at: string; reason: 'empty' | 'idle' | 'ended' } }
)

/** A `Request`, or the raw body and the headers from a framework such as Express. */
export type Delivery =
  | Request
  | { body: string | Uint8Array | ArrayBuffer; headers: Headers | Record<string, string | string[] | undefined> }

export interface VerifyOptions {
  /** The webhook's secret (`whsec_…`), or several while you rotate it. */
  secret: string | string[]
  /** How far the delivery's timestamp may be from this machine's clock, in milliseconds. Default: 5 minutes. */
  tolerance?: number
}

/**
 * Verifies a delivery by the rules of Standard Webhooks, and returns its event. Rejects with the code `unauthenticated`
 * if the delivery is not genuine or is too old.
 */
export async function verifyWebhook<S = Record<string, any>>(
  delivery: Delivery,
  options: VerifyOptions,
): Promise<WebhookEvent<S>> {
  checkOptions('verifyWebhook', options, ['secret', 'tolerance'])
  const { secret, tolerance = 300_000 } = options
  const keys = await Promise.all([secret].flat().map(webhookKey))
  const body = await rawBody(delivery)
  const id = header(delivery, 'webhook-id')
  const timestamp = header(delivery, 'webhook-timestamp')
  const signatures = header(delivery, 'webhook-signature')
    .split(' ')
    .filter(s => s.startsWith('v1,'))
  const prefix = utf8(`${id}.${timestamp}.`)
  const signed = new Uint8Array(prefix.length + body.length)
  signed.set(prefix)
  signed.set(body, prefix.length)
  // Each signature costs a pass over the body, and the servers send only one.
  const checks = signatures
    .slice(0, 8)
    .flatMap(signature => keys.map(key => crypto.subtle.verify('HMAC', key, fromBase64(signature.slice(3)), signed)))
  if (!(await Promise.all(checks)).includes(true)) {
    throw refused('signature', 'the signature does not match the secret and the body')
  }
  if (!(Math.abs(Date.now() - Number(timestamp) * 1000) <= tolerance)) {
    throw refused('expired', `the delivery's timestamp is more than ${tolerance} ms away from this clock`)
  }
  return { ...parseJSON(new TextDecoder().decode(body)), id } as WebhookEvent<S>
}

const refused = (reason: string, message: string) => new ConclaveError('unauthenticated', message, 'never', { reason })

function webhookKey(secret: string) {
  const bytes = fromBase64(typeof secret === 'string' ? secret.trim().replace(/^whsec_/, '') : '')
  if (!bytes.length)
    throw badRequest('secret: must be whsec_ followed by base64, as `conclave webhook secret` prints it')
  return hmacKey(bytes)
}

/** Returns no bytes for text that is not base64. */
function fromBase64(text: string) {
  try {
    return Uint8Array.from(atob(text), character => character.charCodeAt(0))
  } catch {
    return new Uint8Array()
  }
}

async function rawBody(delivery: Delivery): Promise<Uint8Array> {
  if ('arrayBuffer' in delivery) {
    if (delivery.bodyUsed) throw badRequest("the request's body was already read; pass { body, headers } instead")
    return new Uint8Array(await delivery.arrayBuffer())
  }
  const { body } = delivery
  if (typeof body === 'string') return utf8(body)
  if (typeof body?.byteLength === 'number') return new Uint8Array(body)
  throw badRequest('body: must be the raw text or bytes of the request, not parsed JSON. In Express, use express.raw()')
}

function header({ headers }: Delivery, name: string): string {
  const value =
    typeof headers.get === 'function'
      ? headers.get(name)
      : Object.entries(headers).find(([given]) => given.toLowerCase() === name)?.[1]
  if (!value) throw refused('missing', `the header ${name} is missing`)
  return String(value)
}
