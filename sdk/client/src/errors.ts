/** What went wrong, for programs. The server's documentation lists when each is used. */
export type ErrorCode =
  | 'bad_request'
  | 'unauthenticated'
  | 'forbidden'
  | 'not_found'
  | 'no_session'
  | 'conflict'
  | 'locked'
  | 'stale_fence'
  | 'not_holder'
  | 'lock_timeout'
  | 'wrong_type'
  | 'limit_exceeded'
  | 'rate_limited'
  | 'session_ended'
  | 'unavailable'
  | 'unknown_outcome'
  | 'internal'

/** `never`: the same request gets the same error. `safe`: it was not applied. `unknown`: it may have been applied. */
export type Retry = 'never' | 'safe' | 'unknown'

/** The only class of errors that this package rejects with. */
export class ConclaveError extends Error {
  override readonly name = 'ConclaveError'

  constructor(
    readonly code: ErrorCode,
    message: string,
    readonly retry: Retry = 'never',
    /**
     * More about the error, for example `{ limit, max, actual }`. If a rule of the policy refuses, `reason` names it,
     * such as `exists`, `value`, `own`, or `every` with `retry_after_ms`.
     */
    readonly details: Readonly<Record<string, unknown>> = {},
  ) {
    super(message)
  }
}

/** @internal */
export interface WireError {
  code: ErrorCode
  message?: string
  retry?: Retry
  details?: Record<string, unknown>
}

/** @internal */
export function fromWire({ code, message = code, retry, details }: WireError) {
  // A longer message has its own numbers, and ends with advice. `actual` is 0 if the caller may not know it.
  if (code === 'limit_exceeded' && details?.max && message.endsWith(`${details.limit}`)) {
    message += ` (${details.actual ? `${details.actual}, ` : ''}at most ${details.max})`
  }
  if (code === 'forbidden' && details?.key) message += ` (key ${JSON.stringify(details.key)})`
  return new ConclaveError(code, message, retry, details)
}

/** @internal */
export const badRequest = (message: string) => new ConclaveError('bad_request', message)

/** @internal */
export const roomLeft = new ConclaveError('unavailable', 'the room was left')

/** @internal */
export const sessionEnded = new ConclaveError('session_ended', 'the session of the room has ended')

/** A conflict with an entry that the caller may not read. The local copy will never have it, so no retry can help. */
export const isHiddenConflict = (e: ConclaveError) => e.code === 'conflict' && !!e.details.exists && e.details.rev === 0

/** Refuses a pattern, with which no key would begin. */
export function checkPrefix(prefix: string): string {
  if (typeof prefix !== 'string' || prefix.includes('*'))
    throw badRequest(`${JSON.stringify(prefix)} is not a prefix: it must be a string without *`)
  return prefix
}
