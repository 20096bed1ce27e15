// cards.ts
import type { Room } from '@conclave/client'

export async function revealCards(room: Room) {
  await room.set('open', false) // after this, the host's copy has every draft that the policy will ever accept
  await Promise.all(room.entries('draft/').map(({ key, value }) => room.set(key.replace('draft/', 'card/'), value)))
  await room.set('revealed', true) // pages show the cards once this is set, and so all at once
}
