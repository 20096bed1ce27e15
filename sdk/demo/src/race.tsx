import { openRoom, type Room } from '@conclave/client'
import { useRef, useState } from 'react'
import { changeVotes, defaults, options, roomName, type State } from './state.js'

const clients = 20

type Way = 'old' | 'conclave'

const name = (i: number) => `Client ${i + 1}`
const pause = (ms: number) => new Promise(done => setTimeout(done, ms))

/** Lets all clients vote at the same moment in one way, and returns how many votes have arrived. */
async function race(voters: Room<State>[], way: Way): Promise<number> {
  // The usual way has a key of its own, so that it cannot overwrite the votes in the lunch poll.
  if (way === 'old') await voters[0]!.set('lunch-overwritten', {})
  else {
    await changeVotes(voters[0]!, votes => {
      for (let i = 0; i < clients; i++) delete votes[name(i)]
    })
  }
  await pause(300) // so that everybody has the same votes before them
  await Promise.all(
    voters.map(async (room, i) => {
      const choice = options[i % options.length]!
      await pause(Math.random() * 30) // nobody is as exact as a computer
      if (way === 'old') return room.set('lunch-overwritten', { ...room.get('lunch-overwritten'), [name(i)]: choice })
      return room.update('lunch', { [name(i)]: choice })
    }),
  )
  const votes = await voters[0]!.transact(s => (way === 'old' ? s['lunch-overwritten'] : s.lunch))
  return voters.filter((_, i) => votes?.[name(i)]).length
}

/** Lets twenty clients vote in both ways at once, and shows the two results side by side. */
export function Race({ servers }: { servers: string[] }) {
  const [arrived, setArrived] = useState<Partial<Record<Way, number>>>({})
  const [running, setRunning] = useState(false)
  const [failure, setFailure] = useState('')
  const rooms = useRef<Room<State>[]>([])

  const vote = async () => {
    if (!rooms.current.length) {
      rooms.current = Array.from({ length: clients }, () =>
        openRoom<State>(roomName, { servers, defaults, observe: true }),
      )
    }
    const tooLate = pause(20_000).then(() => Promise.reject(new Error('the clients could not connect')))
    const voters = await Promise.race([Promise.all(rooms.current.map(r => r.ready)), tooLate])
    const [old, conclave] = await Promise.all([race(voters, 'old'), race(voters, 'conclave')])
    setArrived({ old, conclave })
  }

  const fail = (error: Error) => {
    setArrived({})
    setFailure(`The vote has failed: ${error.message}. Try again.`)
    for (const room of rooms.current.splice(0)) void room.leave() // one that has failed to join stays closed
  }

  const start = () => {
    setRunning(true)
    setFailure('')
    void vote()
      .catch(fail)
      .finally(() => setRunning(false))
  }

  const result = (w: Way, text: string) => (
    <div className={`result ${w} ${arrived[w] === undefined ? 'none' : ''}`} role="status">
      <strong>{arrived[w] === undefined ? '–' : `${arrived[w]} of ${clients}`}</strong>
      <span>{text}</span>
    </div>
  )
  return (
    <section className="card race">
      <h2>Twenty people vote at the same moment</h2>
      <p>Each client votes twice: as most stores do it, and with Conclave in the lunch poll.</p>
      <div className="controls">
        <button type="button" className="primary" disabled={running} onClick={start}>
          {running ? 'Voting…' : `Vote with ${clients} clients`}
        </button>
        {failure && (
          <p className="failure" role="alert">
            {failure}
          </p>
        )}
      </div>
      <div className="results">
        {result('old', 'votes arrived with read, change, write back')}
        {result('conclave', 'votes arrived with Conclave')}
      </div>
    </section>
  )
}
