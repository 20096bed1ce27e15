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
export async function login() {
  const headers = { Authorization: `Bearer ${visitor}` }
  const answer = await fetch(route, { method: 'POST', headers })
  if (!answer.ok) throw new Error(`${route} responds with ${answer.status}`)
  return answer.json()
}

export const getToken = async (): Promise<string> => (await login()).token
