import { ConclaveError } from '@conclave/client'
import { isForFramework } from './attempt.js'
import { hasCode } from './input.js'

/** What a token function has given: a token, none, or the error of an attempt that may be retried. */
export type TokenOutcome = string | undefined | ConclaveError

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
