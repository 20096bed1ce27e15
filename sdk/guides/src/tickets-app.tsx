'use client'
import type { Items } from '@conclave/client'
import { createRoomHooks } from '@conclave/react'
import type { Sale } from './tickets'

const { RoomProvider, useClaim, useCountdown, useEntries, useSelf } = createRoomHooks<Sale>()

function Seat({ id, seat, pay }: { id: string; seat?: Items<Sale, 'seat/'>[number]; pay: (seat: string) => void }) {
  const { mine, take, release } = useClaim(`seat/${id}`)
  const [self] = useSelf()
  const left = useCountdown(mine && seat?.expires_at ? Date.parse(seat.expires_at) : undefined)
  if (typeof seat?.value === 'object') return <p>{id} is sold</p>
  const label = !seat ? `Hold ${id}` : seat.value === self?.user ? `Continue with ${id} here` : `${id} is held`
  if (!mine) return <button type="button" onClick={() => take(self?.user).catch(alert)}>{label}</button>
  return (
    <p>
      <button type="button" onClick={() => pay(id)}>Pay for {id}</button> within {Math.ceil(left / 1000)} s
      <button type="button" onClick={release}>Give back</button>
    </p>
  )
}

function Seats({ pay }: { pay: (seat: string) => void }) {
  const ids = useEntries('map/').map(({ key }) => key.slice('map/'.length))
  const seats = new Map(useEntries('seat/').map(seat => [seat.key, seat]))
  ids.sort(new Intl.Collator('en', { numeric: true }).compare)
  return ids.map(id => <Seat key={id} id={id} seat={seats.get(`seat/${id}`)} pay={pay} />)
}

export default function App({ token, pay = console.log }: { token?: string; pay?: (seat: string) => void }) {
  return <RoomProvider room="concert" servers="http://127.0.0.1:7400" token={token}><Seats pay={pay} /></RoomProvider>
}
