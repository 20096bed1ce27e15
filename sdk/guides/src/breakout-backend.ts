// breakout-backend.ts
import type { Backend } from '@conclave/server'
import { type Group, groups } from './breakout'

/** Lists the class in the main room. The groups are persistent rooms, so their notes stay when everybody has left. */
export async function start(backend: Backend, pupils: string[]) {
  const main = backend.room('standup', { lasting: true })
  await Promise.all(pupils.map(user => main.set(`member/${user}`, true)))
  for (const group of groups) {
    const { session } = await backend.room(`standup:${group}`, { lasting: true }).open()
    await backend.room('minutes', { lasting: true }).set(`session/${group}`, session)
  }
}

/** One token is enough for all rooms, because each of them lists its members. */
export const tokenFor = (backend: Backend, user: string, role: 'host' | 'guest') =>
  backend.signToken({ user, role, room: 'standup*', ttl: 60_000 })

/** Moves a pupil in the main room's lists and in the groups' rooms at once. Let only hosts call this. */
export const move = (backend: Backend, user: string, from: Group | undefined, to: Group) =>
  backend.room('standup').transact(async tx => {
    for (const group of groups) {
      const users: string[] = (await tx.get(`breakout/${group}`)) ?? []
      if (users.includes(user) !== (group === from)) throw new Error(`somebody else has moved ${user}`)
      const others = users.filter(other => other !== user)
      if (group === to) {
        tx.set(`breakout/${group}`, [...others, user])
        tx.room(`standup:${group}`).set(`member/${user}`, true)
      } else if (group === from) {
        tx.set(`breakout/${group}`, others)
        tx.room(`standup:${group}`).delete(`member/${user}`)
      }
    }
  })

/** Copies the notes of all groups into the persistent room `minutes`, and then ends the groups. */
export async function gather(backend: Backend) {
  const closed = await backend.room('minutes', { lasting: true }).transact(async tx => {
    const closed = []
    for (const group of groups) {
      const session: string = await tx.get(`session/${group}`)
      const room = tx.room(`standup:${group}`, { session })
      tx.set(`notes/${group}`, (await room.get('notes')) ?? '')
      room.set('closed', true)
      tx.room('standup').set(`breakout/${group}`, []) // the pages leave the group's room
      closed.push(backend.room(`standup:${group}`, { session }))
    }
    return closed
  })
  await Promise.all(closed.map(room => room.end()))
}
