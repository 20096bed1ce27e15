import { type MouseEvent, useEffect, useState } from 'react'
import { nodeAnswers, useRead } from './api.js'
import { useMay } from './caller.js'
import { isMember, useCharts, useCluster } from './cluster/status.js'
import { link, useRoute } from './route.js'
import type { Cluster } from './shapes.js'
import { useSignal } from './signal.js'
import { token } from './token.js'
import { printable, Text } from './ui/text.js'
import { hasUnsaved, mayDiscard } from './unsaved.js'

/** Without a leader, the status is read this often, in ms. The banner must go soon after an election. */
const leaderlessEvery = 3000

/** Reads the status every so many ms, and says on every page if the node is gone or has no leader. */
export function Trouble({ page, every }: { page?: string; every: number }) {
  const leaderless = useCluster().data?.leader === null
  const cluster = useCluster({ every: leaderless ? leaderlessEvery : every }).data
  useRead(useMay('monitor') ? null : '/v1/caller', every)
  const consoles = useConsoles(cluster)
  const answers = useSignal(nodeAnswers)
  if (!answers) {
    const known = cluster?.members.filter(({ id }) => id !== cluster.id && consoles[id]) ?? []
    // If this node saw no healthy member, it may have been cut off itself.
    const others = known.some(member => member.healthy) ? known.filter(member => member.healthy) : known
    return (
      <div className="note bad banner gone" role="alert">
        <p>
          <strong>
            <Text>{cluster?.id ?? 'This node'}</Text> does not respond.
          </strong>{' '}
          This page comes from it, so what you see is old.{' '}
          {cluster && !isMember(cluster) ? 'The node is not a member.' : 'It updates again when the node is back.'}
        </p>
        {others.map(({ id }) => (
          <OtherConsole key={id} id={id} address={consoles[id]!} />
        ))}
      </div>
    )
  }
  if (!cluster || cluster.leader || page === 'cluster') return null
  return (
    <div className="note bad banner" role="alert">
      <p>
        <strong>
          <Text>{cluster.id}</Text> has no leader.
        </strong>{' '}
        Nothing can be changed, and what you see may be old.
      </p>
      <a href={link('cluster')}>See why</a>
    </div>
  )
}

/** Learns where the other consoles are while the node still answers. */
function useConsoles(cluster?: Cluster): Record<string, string> {
  const { data: charts, mutate } = useCharts()
  const [consoles, setConsoles] = useState<Record<string, string>>({})
  useEffect(() => {
    const told = charts?.nodes.filter(node => /^https?:\/\/[\w.:[\]-]+\//.test(node.console ?? '')) ?? []
    setConsoles(known => ({ ...known, ...Object.fromEntries(told.map(node => [node.node, node.console!])) }))
  }, [charts])
  const unknown = !!charts && cluster?.members.some(({ id, healthy }) => healthy && !Object.hasOwn(consoles, id))
  useEffect(() => {
    if (!unknown) return
    const timer = setInterval(() => void mutate(), 10_000)
    return () => clearInterval(timer)
  }, [unknown, mutate])
  return consoles
}

const isLoopback = (host: string): boolean => /^(localhost|127\.[\d.]+|\[::1])$/.test(host)

/** Leads to the same page on another node. */
function OtherConsole({ id, address }: { id: string; address: string }) {
  const { page, name, query } = useRoute()
  const url = new URL(address)
  if (isLoopback(url.hostname) && (!isLoopback(location.hostname) || url.port === location.port)) {
    return (
      <span>
        <Text>{id}</Text> has its console at {url.host} of its own machine.
      </span>
    )
  }
  const to = (more = {}) => address + link(page, name, { ...Object.fromEntries(query), ...more })
  // The token is not in the link, where it could be copied by mistake. It never goes from TLS to plain text.
  const go = (event: MouseEvent) => {
    const bearer = location.protocol === 'https:' && url.protocol !== 'https:' ? '' : token.get()
    if (!bearer && !hasUnsaved()) return
    event.preventDefault()
    if (mayDiscard(`Continue on ${printable(id)}`)) location.assign(to({ token: bearer }))
  }
  return (
    <a href={to()} onClick={go}>
      Continue on <Text>{id}</Text>
    </a>
  )
}
