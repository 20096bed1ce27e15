import { backend, ownerOf } from '@/server/conclave'
import { currentUser } from '@/server/user'

/** Signs the token that lets a user join one table. The secret never reaches the page. */
export async function POST(request: Request) {
  const user = await currentUser()
  if (!user) return new Response('Sign in first.', { status: 401 })
  const room = new URL(request.url).searchParams.get('table') ?? ''
  const owner = await ownerOf(room)
  if (!owner) return new Response('This table has ended.', { status: 403 })
  const role = user.id === owner ? 'host' : 'guest'
  return new Response(await backend().signToken({ user: user.id, name: user.name, room, role }))
}
