import { ConclaveError } from '@conclave/client'
import { isForFramework } from './attempt.js'
import { badRequest, hasCode } from './input.js'

/** What a token function has given: a token, none, or the error of an attempt that may be retried. */
export type TokenOutcome = string | undefined | ConclaveError

/** A revocation covers the tokens of its whole second, so only one that is signed this much later is accepted (C15). */
export const revokedFor = 1_000

export const isRevoked = ({ code, details }: ConclaveError) => code === 'unauthenticated' && details.reason === 'revoked'

/** Returns the value of `Authorization`. Its error does not quote the token, as that of `Headers` would. */
export function bearer(token: string): string {
  const text = token.trim()
  if (/[\0\r\n\u0100-\uffff]/.test(text)) throw badRequest('token: it has a character that no header can have')
  return `Bearer ${text}`
}

const failure = (what: string) => new ConclaveError('unauthenticated', `the token function ${what}`, 'safe')

function failed(error: unknown): ConclaveError {
  if (hasCode(error, 'forbidden') || isForFramework(error)) throw error
  return failure(`has failed: ${error}`)
}

/** Calls a token function, and waits for at most `patience` milliseconds. It throws only what must end the call. */
export function askForToken(
  ask: () => string | undefined | Promise<string | undefined>,
  patience: number,
): TokenOutcome | Promise<TokenOutcome> {
  try {
    const token = ask()
    if (typeof token !== 'object') return token
    let timer: ReturnType<typeof setTimeout>
    return new Promise<TokenOutcome>((resolve, reject) => {
      timer = setTimeout(() => resolve(failure('has not returned in time')), Math.max(0, patience))
      Promise.resolve(token).catch(failed).then(resolve, reject)
    }).finally(() => clearTimeout(timer))
  } catch (error) {
    return failed(error)
  }
}
