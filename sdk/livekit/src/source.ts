import { ConclaveError, type Token } from '@conclave/client'
import type { TokenSourceConfigurable, TokenSourceFetchOptions, TokenSourceFixed } from 'livekit-client'
import { readToken } from './claims.js'

export interface TokenProps {
  /**
   * The access token that `LiveKitRoom` gets, or what makes one: a function, or LiveKit's `TokenSource`. It names the
   * room and this person. Without a token, `fallback` is shown.
   */
  token: Token | TokenSourceFixed | TokenSourceConfigurable | undefined
  /** What a `TokenSource` is asked for. Give the same options as `useSession`. */
  tokenOptions?: TokenSourceFetchOptions
  /** A function or a `TokenSource` is asked again whenever this value changes, for example after a new login. */
  tokenKey?: string | number | boolean | null
}

const timeout = 10_000

/** Reports whether the app's source has said that there will be no token, so that it must not be asked again. */
export const isStop = (error: unknown): boolean => error instanceof ConclaveError && error.code === 'forbidden'

/** Asks the app for a token. Rejects if the result is no access token, or if there is none in time. */
export async function getToken({ token, tokenOptions }: TokenProps): Promise<string> {
  let timer: ReturnType<typeof setTimeout> | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('the token source has not responded in 10 seconds')), timeout)
  })
  const ask = async () => {
    if (typeof token === 'function') return token()
    return typeof token === 'object' ? (await token.fetch(tokenOptions ?? {})).participantToken : token
  }
  const result = await Promise.race([ask(), late]).finally(() => clearTimeout(timer))
  readToken(result ?? '')
  return result!
}
