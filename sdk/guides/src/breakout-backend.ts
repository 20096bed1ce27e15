// breakout-backend.ts
import type { Backend } from '@conclave/server'
import { groups, type State } from './breakout'

/** Opens the groups as persistent rooms, so that their notes stay when everybody has left. */
export async function start(backend: Backend) {
  for (const group of groups) {
    const { session } = await backend.room(`standup:${group}`, { lasting: true }).open()
    await backend.room('minutes', { lasting: true }).set(`session/${group}`, session)
  }
}

/** Signs a token for one room. A guest gets only the main room and their own group. */
export async function tokenFor(backend: Backend, user: string, role: 'host' | 'guest', room: string) {
  const group = groups.find(group => room === `standup:${group}`)
  const members = group && (await backend.room<State>('standup').get(`breakout/${group}`))
  const isAllowed = group ? role === 'host' || members?.includes(user) : room === 'standup'
  if (!isAllowed) throw new Error(`${user} may not enter ${room}`)
  return backend.signToken({ user, role, room, ttl: 60_000 })
}

/** Copies the notes of all groups into the persistent room `minutes`, and then ends the groups. */
export async function gather(backend: Backend) {
  const closed = await backend.room('minutes', { lasting: true }).transact(async tx => {
    const closed = []
    for (const group of groups) {
      const session: string = await tx.get(`session/${group}`)
      const room = tx.room(`standup:${group}`, { session })
      tx.set(`notes/${group}`, (await room.get('notes')) ?? '')
      room.set('closed', true)
      closed.push(backend.room(`standup:${group}`, { session }))
    }
    return closed
  })
  await Promise.all(closed.map(room => room.end()))
}
