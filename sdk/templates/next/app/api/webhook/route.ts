import { ConclaveError } from '@conclave/server'
import type { Poker, Result } from '@/lib/poker'
import { backend, env } from '@/server/conclave'
import { saveResults } from '@/server/results'

/** Saves a table's results when it changes or ends. After any response other than 2xx, the nodes try again. */
export async function POST(request: Request) {
  try {
    const event = await backend().receiveWebhook<Poker>(request, { secret: env('CONCLAVE_WEBHOOK_SECRET') })
    if (event.type !== 'session.started' && !event.test) {
      const results = Object.values(event.data.stores?.default ?? {})
        .flatMap(entry => (entry?.key.startsWith('result/') ? entry : []))
        .sort((a, b) => a.created_rev - b.created_rev)
        .map(entry => entry.value as Result)
      if (results.length) saveResults(event.data.room, { rev: event.data.rev, results })
    }
    return new Response()
  } catch (error) {
    if (!(error instanceof ConclaveError && error.code === 'unauthenticated')) throw error
    return new Response(error.message, { status: 401 })
  }
}
