import type { Core } from './core.js'

/**
 * Makes the browser ask before it unloads the page while writes wait for the connection. A connected client sends
 * them as the page goes, so a page that writes and then redirects is not held up.
 */
export function warnBeforeUnload(core: Core, signal: AbortSignal): void {
  const warn = (e: BeforeUnloadEvent) => {
    if (!core.writer.unsaved || (core.isReady && !core.connection.isSilent)) return
    e.preventDefault()
    e.returnValue = true // for Chrome before 119
  }
  addEventListener('beforeunload', warn, { signal })
}
