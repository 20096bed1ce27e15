import { openRoom, type Room } from '@conclave/client'
import { useRef, useState } from 'react'
import { changeVotes, defaults, options, roomName, type State } from './state.js'

const clients = 20

type Way = 'old' | 'conclave'

const pause = (ms: number) => new Promise(done => setTimeout(done, ms))

/** Another tab may vote at the same time, so each run has names of its own. Its name begins with its time. */
const newRun = (room: Room<State>) => `${room.time}.${Math.random().toString(36).slice(2, 6)}`
const nameIn = (run: string, i: number) => `Client ${i + 1} of ${run}`

/** Clears the votes of this tab's last run, and those of all runs that are a minute old. Returns how many they were. */
async function dropEarlierVotes(room: Room<State>, last?: string): Promise<number> {
  let dropped: string[] = []
  await changeVotes(room, votes => {
    dropped = Object.keys(votes).filter(name => {
      const [, run, time] = /^Client \d+ of ((\d+)\.\w*)$/.exec(name) ?? []
      return run && (run === last || Number(time) < room.time - 60_000)
    })
    for (const name of dropped) delete votes[name]
  })
  return dropped.length
}

/** Lets all clients vote at the same moment in one way, and returns how many votes have arrived. */
async function race(voters: Room<State>[], run: string, way: Way): Promise<number> {
  // The usual way has a key of its own, so that it cannot overwrite the votes in the lunch poll.
  const overwritten = `lunch-overwritten/${run}` as const
  await Promise.all(
    voters.map(async (room, i) => {
      const vote = { [nameIn(run, i)]: options[i % options.length]! }
      await pause(Math.random() * 30) // nobody is as exact as a computer
      if (way === 'old') return room.set(overwritten, { ...room.get(overwritten), ...vote }, { ttl: 60_000 })
      return room.update('lunch', vote)
    }),
  )
  const votes = await voters[0]!.read(way === 'old' ? overwritten : 'lunch')
  return voters.filter((_, i) => votes?.[nameIn(run, i)]).length
}

/** Lets twenty clients vote in both ways at once, and shows the two results side by side. */
export function Race({ servers, stopped }: { servers: string[]; stopped: boolean }) {
  const [arrived, setArrived] = useState<Partial<Record<Way, number>>>({})
  const [cleared, setCleared] = useState(0)
  const [running, setRunning] = useState(false)
  const [failure, setFailure] = useState('')
  const rooms = useRef<Room<State>[]>([])
  const lastRun = useRef<string>(undefined)

  const vote = async () => {
    if (!rooms.current.length) {
      rooms.current = Array.from({ length: clients }, () =>
        openRoom<State>(roomName, { servers, defaults, observe: true }),
      )
    }
    const tooLate = pause(20_000).then(() => Promise.reject(new Error('the clients could not connect')))
    const voters = await Promise.race([Promise.all(rooms.current.map(r => r.ready)), tooLate])
    setCleared(await dropEarlierVotes(voters[0]!, lastRun.current))
    const run = newRun(voters[0]!)
    lastRun.current = run
    const [old, conclave] = await Promise.all([race(voters, run, 'old'), race(voters, run, 'conclave')])
    setArrived({ old, conclave })
  }

  const fail = (error: Error) => {
    setFailure(`The vote has failed: ${error.message}. Try again.`)
    for (const room of rooms.current.splice(0)) void room.leave() // one that has failed to join stays closed
  }

  const start = () => {
    setRunning(true)
    setArrived({})
    setCleared(0)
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
      <p>
        Each client votes twice: as most stores do it, and with Conclave in the lunch poll.
        <span aria-live="polite">{cleared > 0 && ` This run first cleared the ${cleared} votes of earlier runs.`}</span>
      </p>
      <div className="controls">
        <button type="button" className="primary" disabled={running || stopped} onClick={start}>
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
