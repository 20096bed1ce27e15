import type { ConclaveError, ErrorCode } from '@conclave/client'

const reasons: Partial<Record<ErrorCode, string>> = {
  forbidden: 'you are not allowed to do that',
  conflict: 'somebody else was faster',
  limit_exceeded: 'you have reached a limit',
  rate_limited: 'there are too many requests just now',
  unavailable: 'there is no connection',
  session_ended: 'the host has ended this table',
}

/** Puts a failed write into words for the user. The error's own message is for you, so it goes to the console. */
export function explain(error: ConclaveError): string {
  console.warn(error)
  if (error.retry === 'unknown' || error.code === 'unknown_outcome') return 'Perhaps not saved: the connection broke.'
  const { reason } = error.details
  if (reason === 'while' || reason === 'condition') return 'Not saved: that round is over.'
  return `Not saved: ${reasons[error.code] ?? 'something went wrong'}.`
}

/** Says what the user waits for while the page joins. `error` is why the last attempt has failed. */
export function joining(error?: ConclaveError): string {
  if (!error) return 'Joining…'
  console.warn(error)
  return `Waiting for ${error.code === 'unauthenticated' ? 'the server to let you in' : 'a connection'}. Trying again…`
}
