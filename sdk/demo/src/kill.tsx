import { joinRoom } from '@conclave/client'
import { useState } from 'react'
import { type Node, roomName } from './state.js'

async function kill(node: Node): Promise<void> {
  const response = await fetch('kill', { method: 'POST', body: node.id })
  if (!response.ok) throw new Error(`${node.id} was not killed: ${(await response.text()).trim()}`)
}

/** Kills the leader while a client writes all the time, and returns the longest pause between two writes, in ms. */
async function measure(leader: Node, others: Node[]): Promise<number> {
  const probe = await joinRoom(roomName, { servers: others.map(n => n.url), observe: true })
  try {
    const store = probe.store('probe')
    await store.set('at', Date.now())
    const began = performance.now()
    await kill(leader)
    let longest = 0
    for (let last = began; last < began + 2500; await new Promise(done => setTimeout(done, 15))) {
      await store.set('at', Date.now())
      longest = Math.max(longest, performance.now() - last)
      last = performance.now()
    }
    await store.delete('at')
    return Math.round(longest)
  } finally {
    await probe.leave()
  }
}

/** Kills the process of the leading node, and measures for how long nobody could write. */
export function Kill({ nodes, stopped }: { nodes: Node[]; stopped: boolean }) {
  const [gap, setGap] = useState<{ ms: number; node: string }>()
  const [running, setRunning] = useState(false)
  const [failure, setFailure] = useState('')
  const leader = nodes.find(n => n.leads)
  const down = nodes.find(n => !n.up)

  const start = () => {
    if (!leader) return
    setRunning(true)
    setFailure('')
    setGap(undefined)
    const others = nodes.filter(n => n.up && n !== leader)
    void measure(leader, others)
      .then(ms => setGap({ ms, node: leader.id }))
      .catch(error => setFailure(`The measurement has failed: ${error.message}. Try again.`))
      .finally(() => setRunning(false))
  }
  const label = () => {
    if (stopped) return 'dev has stopped'
    if (running) return 'Writing all the time…'
    if (down) return `${down.id} is coming back…`
    return leader ? `Kill ${leader.id}` : 'Nobody leads'
  }

  return (
    <section className="card kill">
      <h2>Kill the server that leads</h2>
      <p>Ada and Bob go on. Another server takes over, and the dead one comes back soon.</p>
      <div className="controls">
        <button type="button" className="danger" disabled={running || !leader || !!down} onClick={start}>
          {label()}
        </button>
        {failure && (
          <p className="failure" role="alert">
            {failure}
          </p>
        )}
      </div>
      <div className={`result conclave ${gap ? '' : 'none'}`} role="status">
        <strong>{gap ? `${gap.ms} ms` : '–'}</strong>
        <span>{gap ? `was the longest pause between two writes when ${gap.node} died` : 'not measured yet'}</span>
      </div>
    </section>
  )
}
