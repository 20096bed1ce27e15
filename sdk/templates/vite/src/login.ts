import { ConclaveError } from '@conclave/client'

// Until you have a login, a secret of this tab says who the visitor is. A reload keeps it.
let visitor = crypto.getRandomValues(new Uint32Array(4)).join('-')
try {
  visitor = sessionStorage.visitor ??= visitor
} catch {
  // The browser blocks storage, so a reload makes a new visitor.
}

// In development, /?host enters as the host: see server/dev.ts. A build has only the first route.
let route = '/api/token'
if (import.meta.env.DEV && location.search === '?host') route = '/dev/host-token'

/** Asks server/token.ts for a token, and where to use it. */
async function login() {
  const headers = { Authorization: `Bearer ${visitor}` }
  const answer = await fetch(route, { method: 'POST', headers, signal: AbortSignal.timeout(10_000) })
  // Respond with 403 when a user must leave: `forbidden` closes the room. After other errors, the client asks again.
  if (answer.status === 403) throw new ConclaveError('forbidden', (await answer.text()) || 'You may not enter this room.')
  if (!answer.ok) throw new Error(`${route} responds with ${answer.status}`)
  return answer.json()
}

/** Logs in for the first time. It tells `show` what the page waits for, and tries until it is let in or refused. */
export async function firstLogin(show: (text: string) => void) {
  show('Joining…')
  for (let pause = 1000; ; pause = Math.min(2 * pause, 15_000)) {
    try {
      return await login()
    } catch (error) {
      if (error instanceof ConclaveError) throw error
      show(`Cannot log in: ${(error as Error).message}. Trying again…`)
      await new Promise(done => setTimeout(done, pause))
    }
  }
}

export const getToken = async (): Promise<string> => (await login()).token
