import type { Core } from './core.js'
import type { Obj } from './json.js'
import { store, takeStored } from './saved.js'
import { warnBeforeUnload } from './unload-warning.js'

/**
 * Sends the last writes and stores the peer when the page goes, and looks after the connection when it comes back.
 * `putBack` stores the peers of the page before again. Returns a function that ends this.
 */
export function watchPage(room: string, core: Core, self: Obj, putBack: () => void): () => void {
  const { connection, writer } = core
  if (typeof globalThis.document === 'undefined' || !globalThis.addEventListener) return () => undefined
  const joinedAs = { ...self }
  const save = () => {
    const { resume } = connection
    const user = core.replica.peers.get(core.self!)?.user
    if (resume?.peer) store(room, { resume, self, joinedAs, user }, !writer.ended)
  }
  // A browser that keeps the page for the Back button closes its socket, too.
  const hide = () => {
    core.holdsWrites = false
    writer.hurry(true)
    if (connection.options.recall) putBack() // no token has arrived, so no peer was resumed
    save()
  }
  // Firefox closes the socket when a navigation begins, long before `pagehide`, so the waiting writes are sent on
  // `beforeunload`. No event reports a cancelled navigation, so a timer returns the queue to normal.
  const mayHide = () => {
    writer.hurry(true)
    setTimeout(() => writer.hurry(false))
  }
  const back = () => {
    writer.hurry(false)
    takeStored(room)
    connection.wake()
  }
  const seen = () => document.visibilityState === 'visible' && connection.wake()
  const blocked = (e: SecurityPolicyViolationEvent) => {
    if (e.effectiveDirective === 'connect-src') connection.trustsProbe = false
  }
  const stop = new AbortController()
  const { signal } = stop
  warnBeforeUnload(core, signal)
  // Other browsers wait for `pagehide`, because writes that are sent all at once cannot always be retried.
  if (/Gecko\//.test(globalThis.navigator?.userAgent)) addEventListener('beforeunload', mayHide, { signal })
  addEventListener('pagehide', hide, { signal })
  addEventListener('pageshow', back, { signal })
  addEventListener('online', connection.wake, { signal })
  addEventListener('offline', connection.offline, { signal })
  document.addEventListener('visibilitychange', seen, { signal })
  document.addEventListener('freeze', () => core.emit('freeze'), { signal })
  document.addEventListener('securitypolicyviolation', blocked, { signal })
  return () => {
    stop.abort()
    save() // the app may leave after the peer was stored
  }
}
