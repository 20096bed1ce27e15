import type { ConclaveError, ErrorCode } from '@conclave/client'

const reasons: Partial<Record<ErrorCode, string>> = {
  forbidden: 'you are not allowed to do that',
  conflict: 'somebody else was faster',
  limit_exceeded: 'you have reached a limit',
  rate_limited: 'there are too many requests just now',
  unavailable: 'there is no connection',
  session_ended: 'the room has ended',
}

/** Puts a failed write into words for the user. The error's own message is for you, so it goes to the console. */
export function explain(error: ConclaveError): string {
  console.warn(error)
  if (error.retry === 'unknown' || error.code === 'unknown_outcome') return 'Perhaps not saved: the connection broke.'
  return `Not saved: ${reasons[error.code] ?? 'something went wrong'}.`
}
