import { joinRoom } from '@conclave/client'
import { useState } from 'react'
import { type Node, roomName } from './state.js'

/** Kills the process of the leading node, and measures for how long nobody could write. */
export function Kill({ nodes }: { nodes: Node[] }) {
  const [gap, setGap] = useState<{ ms: number; node: string }>()
  const [running, setRunning] = useState(false)
  const [failure, setFailure] = useState('')
  const leader = nodes.find(n => n.leads)
  const down = nodes.find(n => !n.up)

  const kill = async () => {
    if (!leader) return
    setRunning(true)
    // This client writes all the time, through a node that stays.
    const servers = nodes.filter(n => n.up && n !== leader).map(n => n.url)
    const probe = await joinRoom(roomName, { servers, observe: true })
    const store = probe.store('probe')
    let longest = 0
    let killed = 0
    for (let last = performance.now(); !killed || last < killed + 2500;) {
      await store.set('at', Date.now())
      const now = performance.now()
      if (killed) longest = Math.max(longest, now - last)
      last = now
      if (!killed) {
        killed = now
        void fetch('kill', { method: 'POST', body: leader.id })
      }
      await new Promise(done => setTimeout(done, 15))
    }
    await store.delete('at')
    await probe.leave()
    setGap({ ms: Math.round(longest), node: leader.id })
  }

  const start = () => {
    setFailure('')
    void kill()
      .catch(error => setFailure(`The measurement has failed: ${error.message}. Try again.`))
      .finally(() => setRunning(false))
  }

  return (
    <section className="card kill">
      <h2>Kill the server that leads</h2>
      <p>Ada and Bob go on. Another server takes over, and the dead one comes back soon.</p>
      <div className="controls">
        <button type="button" className="danger" disabled={running || !leader || !!down} onClick={start}>
          {running
            ? 'Writing all the time…'
            : down
              ? `${down.id} is coming back…`
              : leader
                ? `Kill ${leader.id}`
                : 'Nobody leads'}
        </button>
        {failure && (
          <p className="failure" role="alert">
            {failure}
          </p>
        )}
      </div>
      <div className={`result conclave ${gap ? '' : 'none'}`} role="status">
        <strong>{gap ? `${gap.ms} ms` : '–'}</strong>
        <span>{gap ? `was the longest pause between two writes when ${gap.node} died` : 'not killed yet'}</span>
      </div>
    </section>
  )
}
