import { createBackend, type SigningKey } from '../src/index.js'

export interface Setup {
  servers: string[]
  key: SigningKey
  secret: string
}

/** A backend as a fetch handler, which every runtime can serve. `/play` uses a room, and `/hook` takes its result. */
export async function handle(request: Request, { servers, key, secret }: Setup): Promise<Response> {
  const backend = createBackend({ servers, key, timeout: 120_000 })
  if (request.url.endsWith('/hook')) {
    const event = await backend.receiveWebhook(request, { secret })
    return Response.json(event.type === 'session.ended' ? event.data.stores?.default?.total?.value : null)
  }
  const room = backend.room('zoë/1')
  const filler = Object.fromEntries([...'abcde'].map(name => [name, name.repeat(60_000)])) // for a state_url
  await room.open({ state: { ...filler, 'vote/a': 1, 'vote/b': 2 } })
  await room.lock('total', ({ store }) =>
    store.transact(async tx =>
      tx.set(
        'total',
        (await tx.entries('vote/')).reduce((sum, v) => sum + v.value, 0),
      ),
    ),
  )
  const token = await backend.signToken({ user: 'zoë', room: room.name, role: 'guest' })
  const seen = await createBackend({ servers, token, timeout: 120_000 }).room(room.name).get('total')
  return Response.json([seen, await room.end()])
}
