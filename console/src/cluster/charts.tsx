import { useMemo } from 'react'
import { bytes, count, figure, millis } from '../format.js'
import type { Charts, Cluster, NodeChart, Point } from '../shapes.js'
import { Card } from '../ui/parts.js'
import { type Line, Plot } from './plot.js'

interface Subject {
  title: string
  about: string
  of(point: Point): number | undefined
  format(n: number): string
  /** The limit of one node. */
  limit?(node: NodeChart): number | undefined
  limitName?: string
  /** All nodes have the same figure, so one line is enough. */
  once?: boolean
}

/** Above this, the alert ConclaveSlowWrites fires. */
const slowWriteMs = 250

const subjects: Subject[] = [
  { title: 'Writes', about: 'per second, in all rooms', of: p => p.writes_per_s, format: figure, once: true },
  {
    title: 'Latency',
    about: 'of writes, 99th percentile (p99)',
    of: p => p.write_p99_ms,
    format: millis,
    limit: () => slowWriteMs,
    limitName: 'alert at',
  },
  {
    title: 'Connections',
    about: 'sockets and event streams',
    of: p => p.sockets,
    format: count,
    limit: node => node.max_sockets,
  },
  {
    title: 'Memory',
    about: 'of each process',
    of: p => p.memory_bytes,
    format: bytes,
    limit: node => node.max_memory_bytes,
  },
]

/** The last hour of each node, with one point a minute. */
export function LastHour({ charts, cluster }: { charts: Charts; cluster: Cluster }) {
  const ids = cluster.members.map(({ id }) => id).join()
  return (
    <>
      <div className="charts">
        {subjects.map(subject => (
          <Chart key={subject.title} subject={subject} nodes={charts.nodes} ids={ids} />
        ))}
      </div>
      {charts.missing.length > 0 && <p className="footer">There are no figures from {charts.missing.join(', ')}.</p>}
    </>
  )
}

/** `ids` has all members, so that a node keeps its colour while another one is down. */
function Chart({ subject, nodes, ids }: { subject: Subject; nodes: NodeChart[]; ids: string }) {
  const lines = useMemo(() => {
    const oldest = nodes.toSorted((a, b) => b.points.length - a.points.length).slice(0, 1)
    return (subject.once ? oldest : nodes).map(
      (node): Line => ({
        name: subject.once ? 'all nodes' : node.node,
        colour: subject.once ? 0 : Math.max(0, ids.split(',').indexOf(node.node)) % 5,
        points: node.points.map(point => [Date.parse(point.at) / 1000, subject.of(point) ?? null]),
      }),
    )
  }, [subject, nodes, ids])
  const limits = nodes.flatMap(node => subject.limit?.(node) || [])
  const limit = limits.length ? Math.min(...limits) : undefined
  return (
    <Card title={subject.title} tools={<span className="soft">{subject.about}</span>}>
      <Plot
        label={subject.title}
        lines={lines}
        format={subject.format}
        limit={limit}
        limitName={subject.limitName ?? 'limit'}
      />
    </Card>
  )
}
