import { now } from './clock.js'
import { badRequest, ConclaveError } from './errors.js'

/**
 * A token, or a function that gets a fresh one. It is called when the servers need a token, not on each reconnect. If
 * it throws a `ConclaveError` with the code `forbidden`, the room ends with that error. Other failures are retried.
 */
export type Token = string | (() => string | Promise<string>)

/** A `hello` has at most 32 KiB. Anything longer is an error page. */
const longest = 30_000

/** A revocation covers the tokens of its whole second, so only one that is signed this much later is accepted. */
const revokedFor = 1_000

const failed = (why: unknown) =>
  new ConclaveError('unauthenticated', `the app's token function has failed: ${why}`, 'safe')

/** Decides when the app is asked for a token, and whether a refused token ends the room. */
export class Tokens {
  /** A peer resumes by its key alone, but not in a page that was loaded again: another user may sit there now. */
  private needed = true
  /** The servers have refused a token of the app's function. It gets one more chance. */
  private refusedOnce = false
  /** When the servers first reported a revocation since they last accepted a `hello`. */
  private revokedAt?: number
  /** The function may never return anything: this is a mistake in the app, and no passing failure. */
  private returned = false
  /** The calls that have not finished. The result of a slow one still serves a later attempt. */
  private pending?: Promise<unknown>

  /** The user of the latest token. */
  private latestUser?: string
  /** The user who has made the waiting writes. */
  private writingUser?: string

  constructor(public source?: Token) {}

  /** Returns the token for a `hello`. It rejects with the retry `safe` if the function should be called again. */
  async get(resumes: boolean): Promise<string | undefined> {
    const { source } = this
    let token: unknown = source
    if (typeof source === 'function') {
      if (resumes && !this.needed) return undefined
      try {
        token = await (this.pending = Promise.race(this.pending ? [this.pending, source()] : [source()]))
      } catch (e) {
        throw e instanceof ConclaveError && e.code === 'forbidden' ? e : failed(e)
      } finally {
        this.pending = undefined
      }
      this.returned ||= token != null
      // Servers that check no tokens accept a `hello` without one. The others refuse it, and the call has failed.
      if (typeof token === 'object' || (typeof token === 'string' && token.length > longest)) return undefined
    }
    if (token != null && typeof token !== 'string') throw badRequest('token: must be a string')
    this.latestUser = tokenUser(token as string) ?? this.latestUser
    this.writingUser ??= this.latestUser
    return token?.trim()
  }

  /** Notes that the servers have accepted a `hello`, and reports whether its token has named another user. */
  accepted(): boolean {
    const isOtherUser = this.writingUser !== this.latestUser
    this.writingUser = this.latestUser
    this.needed = this.refusedOnce = false
    this.revokedAt = undefined
    return isOtherUser
  }

  /** Notes a revocation, and returns when a fresh token may be accepted. Without a pause, the client gives up. */
  pauseAfterRevocation(): number {
    this.revokedAt ??= now()
    this.needed = true
    return typeof this.source === 'function' ? this.revokedAt + revokedFor - now() : 0
  }

  /** Returns what a refusal as `unauthenticated` means, or `undefined` if a fresh token should be tried at once. */
  refused(e: ConclaveError): ConclaveError | undefined {
    if (typeof this.source !== 'function') return e
    if (this.needed && this.returned && /^(missing|malformed)$/.test(String(e.details.reason))) {
      return Object.assign(failed(`its result is not a token (${e.message})`), { details: e.details })
    }
    if (this.refusedOnce) return e
    this.refusedOnce = this.needed
    this.needed = true
  }
}

/** Returns the user that a token names, or `undefined`. Only the servers check whether the token is genuine. */
export function tokenUser(token = ''): string | undefined {
  try {
    const bytes = atob(token.split('.')[1]!.replace(/-/g, '+').replace(/_/g, '/'))
    const claims = JSON.parse(decodeURIComponent(bytes.replace(/[^ -$&-~]/g, percentEncoded)))
    return claims.user_id ?? claims.sub
  } catch {
    return undefined
  }
}

/** React Native has no `TextDecoder`, so UTF-8 is decoded by way of percent-encoding. */
const percentEncoded = (byte: string) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
