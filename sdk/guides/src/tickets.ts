// tickets.ts, in your backend
import type { ServerRoom } from '@conclave/server'

export interface Sale {
  [place: `map/${string}`]: { price: number }
  [seat: `seat/${string}`]: string | { owner: string } // a hold is the user's id
  [payment: `payment/${string}`]: 'booked' | 'refund'
  [ticket: `ticket/${string}`]: true
}

/** Guests can join from now on. A repeat changes only the map. */
export async function openSale(room: ServerRoom<Sale>, seats: string[], price: number) {
  await room.open({ lasting: true, silence: 0 })
  for (let i = 0; i < seats.length; i += 100) {
    await room.transact(tx => {
      for (const id of seats.slice(i, i + 100)) tx.set(`map/${id}`, { price })
    })
  }
}

/** Call this when a payment has succeeded. A repeated notification gets the same answer. */
export const book = (room: ServerRoom<Sale>, id: string, user: string, payment: string) =>
  room.transact(async tx => {
    const known = await tx.get(`payment/${payment}`)
    if (known) return known
    const [place, seat] = [await tx.get(`map/${id}`), await tx.get(`seat/${id}`)]
    const outcome = place && (seat === user || seat === undefined) ? 'booked' : 'refund'
    if (outcome === 'booked') tx.set(`seat/${id}`, { owner: user }) // set ends the binding and the deadline
    tx.set(`payment/${payment}`, outcome)
    return outcome
  })

/** Reports whether this call has freed the user's seat. */
export const cancel = (room: ServerRoom<Sale>, id: string, user: string) =>
  room.transact(async tx => {
    const seat = await tx.get(`seat/${id}`)
    if (typeof seat !== 'object' || seat.owner !== user) return false
    tx.delete(`seat/${id}`)
    return true
  })
