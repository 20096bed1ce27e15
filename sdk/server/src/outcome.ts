import { ConclaveError, parseJSON } from '@conclave/client'
import type { Reply } from './attempt.js'

/** The servers give these refusals only after they have looked for an earlier copy of the request. */
export const remembered = [
  'conflict',
  'locked',
  'stale_fence',
  'not_holder',
  'lock_timeout',
  'wrong_type',
  'not_found',
  'no_session',
]
/** The end of the session leaves no lock, whatever an earlier copy has done. */
export const settleLocks = [...remembered, 'session_ended']

/** Reports whether a node itself has refused a request for good. A proxy's own page has the code `unavailable`. */
export const isFinalRefusal = (error: unknown): error is ConclaveError =>
  error instanceof ConclaveError && error.retry === 'never' && error.code !== 'unavailable'

/** Reports whether an attempt has ended because its node fell silent. */
export const isSilence = (error: unknown) => error instanceof ConclaveError && error.details.reason === 'silent'

export const unknownOutcome = (message: string) =>
  new ConclaveError('unknown_outcome', `${message}; the write may have been applied`, 'unknown')

export const withdrawn = () => new ConclaveError('unavailable', 'the call was cancelled', 'safe')

/**
 * Returns the error of a call whose last attempt has failed. It decides between "not applied" and "unknown": after an
 * attempt that may have been applied (`unsure`), only a remembered response says what became of it.
 */
export function verdict(last: ConclaveError, unsure: boolean, settledBy = remembered): ConclaveError {
  if (unsure) return last.retry === 'never' && settledBy.includes(last.code) ? last : unknownOutcome(last.message)
  if (last.retry !== 'unknown') return last
  // The call changes nothing.
  return new ConclaveError(last.code === 'unknown_outcome' ? 'unavailable' : last.code, last.message, 'safe', last.details)
}

/** Only a transaction of several rooms says which room it means. */
function noSession(room?: string): string {
  const [which, handle] = room ? [`room ${JSON.stringify(room)}`, 'tx.room'] : ['room', 'room']
  return `the ${which} has no live session; use ${handle}(name, { lasting: true }) for a persistent one, or call open()`
}

/** Returns the body of a success, which must have the field `returns`, or else the error. */
export function interpret(server: string, response: Reply, text: string, returns: string): object {
  const { status } = response
  let body: Record<string, any> | undefined
  try {
    body = response.parsed ?? parseJSON(text)
  } catch {
    // It is reported below.
  }
  if (body && typeof body === 'object' && status >= 200 && status < 300 && returns in body) return body
  if (body?.code === 'no_session') body.detail = noSession(body.details?.room)
  if (body?.code && body.retry) return new ConclaveError(body.code, body.detail, body.retry, body.details)
  const location = response.headers?.get('Location')
  const what = location
    ? `redirects to ${JSON.stringify(location)}: use that server address`
    : `responded with the status ${status}, but not as a Conclave node does: ${JSON.stringify(text.slice(0, 80))}`
  // A proxy refuses a request before it forwards it, but it may fail afterwards.
  const retry = status >= 500 || status < 300 ? 'unknown' : status === 429 ? 'safe' : 'never'
  return new ConclaveError('unavailable', `${server} ${what}`, retry)
}
