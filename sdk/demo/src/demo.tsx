import { StrictMode, useEffect, useState } from 'react'
import { createRoot } from 'react-dom/client'
import { Kill } from './kill.js'
import { NextStep } from './next-step.js'
import { Person } from './person.js'
import { Race } from './race.js'
import { defaults, hooks, type Node, nodes, roomName } from './state.js'
import { ignoreSecondClick } from './writes.js'

/** Ada and Bob, on different servers: Bob joins after Ada, and not where she is. */
function People({ nodes, stopped }: { nodes: Node[]; stopped: boolean }) {
  const [taken, setTaken] = useState<string>()
  const others = nodes.length === 1 ? nodes : nodes.filter(n => n.id !== taken)
  const empty = <section className="card person" />
  const join = (name: string, nodes: Node[], onJoin?: (node: string) => void) => (
    <hooks.RoomProvider
      key={name}
      room={roomName}
      name={name}
      servers={nodes.map(n => n.url)}
      defaults={defaults}
      fallback={empty}
    >
      <Person name={name} stopped={stopped} onJoin={onJoin} />
    </hooks.RoomProvider>
  )
  return (
    <div className="people">
      {join('Ada', nodes, setTaken)}
      {taken ? join('Bob', others) : empty}
    </div>
  )
}

function Demo() {
  const [list, setList] = useState<Node[]>([])
  const [stopped, setStopped] = useState(false)
  useEffect(() => {
    const ask = async () => {
      const told = await nodes().catch(() => undefined)
      setStopped(!told)
      setList(known => told ?? known.map(n => ({ ...n, up: false, leads: false })))
    }
    void ask()
    const timer = setInterval(ask, 500)
    return () => clearInterval(timer)
  }, [])
  const servers = list.map(n => n.url)
  const home = (list.find(n => n.up) ?? list[0])?.url
  return (
    <main onClickCapture={ignoreSecondClick}>
      <nav>
        <img src={document.querySelector<HTMLLinkElement>('link[rel=icon]')?.href} alt="" width={28} height={28} />
        <strong>Conclave</strong>
        {home && <a href={`${home}/console/`}>Console</a>}
        {home && <a href={`${home}/docs/`}>Manual</a>}
      </nav>
      <header className="top">
        <div>
          <h1>One room, two people, {list.length === 1 ? 'one server' : 'three servers'}</h1>
          <p>
            Conclave keeps what the people in a call share, on your own servers, and loses no update.{' '}
            <span className="wide">Type, vote, raise a hand, and look at the other side. </span>
            <a href="#use">Use this in your app</a>
          </p>
        </div>
        <ul className="nodes" aria-label="Servers">
          {list.map(n => (
            <li key={n.id} className={n.leads ? 'leads' : n.up ? 'up' : 'down'}>
              {n.id}
              {n.leads ? ' leads' : n.up ? '' : ' is down'}
            </li>
          ))}
        </ul>
      </header>
      {stopped && (
        <p className="problem stopped" role="alert">
          <code>conclave dev</code> has stopped, so nothing is saved. Start it again, and reload this page.
        </p>
      )}
      {servers.length > 0 && (
        <>
          <div className="proofs">
            <Race servers={servers} stopped={stopped} />
            {list.length > 1 && <Kill nodes={list} stopped={stopped} />}
          </div>
          <People nodes={list} stopped={stopped} />
          <NextStep server={servers[0]!} />
        </>
      )}
      <footer>
        Served by <code>conclave dev</code>. Open this page twice: it is the same room.
      </footer>
    </main>
  )
}

createRoot(document.getElementById('root')!).render(
  <StrictMode>
    <Demo />
  </StrictMode>,
)
