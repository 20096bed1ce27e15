// Runs the tests against real nodes again, with nodeFetch in place of the default.
import { nodeFetch } from '../src/node.js'

// Only the package's own requests have `cache`. Those that the tests make themselves need a whole Response.
const realFetch = fetch
Object.assign(globalThis, {
  fetch: (url: string, init?: RequestInit) => (init?.cache ? nodeFetch(url, init) : realFetch(url, init)),
})

await import('./rooms.test.js')
await import('./lock-options.test.js')
await import('./webhook.test.js')
