// Requests that go to the servers one by one, outside of the queue of writes.
import type { Core } from './core.js'
import { ConclaveError } from './errors.js'
import { checkJSON } from './json.js'
import type { RequestOf, Verb } from './protocol.js'
import { advise } from './reach.js'

/** Sends a request that belongs to this peer, and waits for up to 10 s. */
export async function ask<V extends Verb>(core: Core, body: { do: V } & RequestOf) {
  const stop = new AbortController()
  const timer = setTimeout(() => stop.abort(), 10_000)
  const error = new ConclaveError('unavailable', 'no server has responded in time', 'unknown')
  advise(error, core.connection.options)
  try {
    return await core.connection.request<V>(body, { stop: { signal: stop.signal, error } })
  } finally {
    clearTimeout(timer)
  }
}

/** Like `ask`, for a request that must not overtake the writes that were made before it. */
export async function askInOrder<V extends Verb>(core: Core, body: { do: V } & RequestOf) {
  checkJSON(body)
  await core.writer.call(() => undefined, {}, { isInternal: true })
  return ask<V>(core, body)
}

/** Like `ask`, for a request that changes the room. It follows earlier writes, and later ones wait for its response. */
export async function askAsWrite(core: Core, body: RequestOf) {
  checkJSON(body)
  let response: Promise<unknown> | undefined
  // The queue must not see the request's error, because it would send the request again.
  const sendAlone = () => (response = ask(core, body)).catch(() => undefined)
  await core.writer.call(() => undefined, {}, { sendAlone })
  await response
}
