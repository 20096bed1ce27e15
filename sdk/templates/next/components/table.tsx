'use client'
import { ConclaveError } from '@conclave/client'
import { type MouseEvent, useCallback, useEffect, useState } from 'react'
import { explain, joining } from '@/lib/explain'
import { RoomProvider, useCan, useEntries, useOthers, useRoom, useSelf, useStatus } from '@/lib/hooks'
import { Chat } from './chat'
import { Cursors } from './cursors'
import { Results } from './results'
import { Hand, Round } from './round'
import { Saving } from './saving'
import { Seat } from './seat'

export function JoinTable({ id, user, servers }: { id: string; user: string; servers: string }) {
  async function token() {
    const response = await fetch(`/api/token?table=${id}`, { method: 'POST' })
    // `forbidden` closes the room. After any other error, the client asks again.
    if (response.status === 403) throw new ConclaveError('forbidden', await response.text())
    if (!response.ok) throw new Error(`/api/token responds with ${response.status}`)
    return response.text()
  }
  const fallback = (error?: ConclaveError) => <main className="panel narrow">{joining(error)}</main>
  return (
    <RoomProvider room={id} servers={servers} token={token} tokenUser={user} fallback={fallback}>
      <Table />
    </RoomProvider>
  )
}

/** Drops the second click of a double click: the first may have flipped the button, or moved another into its place. */
function ignoreSecondClick(click: MouseEvent) {
  if (click.detail <= 1 || !(click.target as Element).closest('button')) return
  click.preventDefault()
  click.stopPropagation()
}

export function Table() {
  const room = useRoom()
  const status = useStatus()
  const canEnd = useCan('end')
  const [self] = useSelf()
  const people = new Set([self, ...useOthers()].map(peer => peer?.user)).size // each tab is a peer
  const results = useEntries('result/').map(entry => entry.value)
  const [problem, setProblem] = useState<string>()
  const showError = useCallback((error: ConclaveError) => setProblem(explain(error)), [])
  // Errors of writes that nobody awaits arrive here, such as that of a vote that came too late.
  useEffect(() => room.onError(showError), [room, showError])
  const savedResults = <a href={`/table/${room.name}/results`}>Saved results</a>

  if (status === 'closed') {
    const reason = room.error?.code === 'session_ended' ? 'The host has ended this table.' : room.error?.message
    return <main className="panel narrow"><h1>{reason}</h1>{savedResults}</main>
  }
  return (
    <main className="room" onClickCapture={ignoreSecondClick}>
      <header>
        <h1>Planning poker</h1>
        <p role="status">
          {status === 'connected' ? `${people} here. Share this page's URL.` : 'Reconnecting…'}
          <Saving />
        </p>
        {canEnd && <button type="button" onClick={() => confirm('End this table?') && room.end()}>End table</button>}
      </header>
      <section>
        <Cursors>
          {[1, 2, 3, 4].map(number => <Seat key={number} number={number} tell={setProblem} />)}
          <Round onError={showError} />
          {[5, 6, 7, 8].map(number => <Seat key={number} number={number} tell={setProblem} />)}
        </Cursors>
        <Hand />
        {problem && (
          <div role="alert">
            <button type="button" className="problem" onClick={() => setProblem(undefined)}>
              {problem} ×
            </button>
          </div>
        )}
      </section>
      <aside>
        <Chat />
        <section className="panel">
          <h2>Rounds</h2>
          {results.length ? <><Results results={results} />{savedResults}</> : <p>Revealed rounds appear here.</p>}
        </section>
      </aside>
    </main>
  )
}
