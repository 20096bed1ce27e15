import { nodeAnswers } from '../api.js'
import { useMay } from '../caller.js'
import { bytes, count, some } from '../format.js'
import { useTitle } from '../route.js'
import type { Cluster } from '../shapes.js'
import { useSignal } from '../signal.js'
import { ActButton } from '../ui/acts.js'
import { Card, Meter, ReadFailure } from '../ui/parts.js'
import { printable } from '../ui/text.js'
import { AddNode } from './acts.js'
import { LastHour } from './charts.js'
import { NodePicture } from './nodes.js'
import { isMember, useCharts, useCluster } from './status.js'
import { Heaviest } from './top.js'

/** How the nodes are, and how much they carry. */
export function ClusterPage() {
  useTitle('Cluster')
  const { data: cluster, error } = useCluster({ fresh: true })
  const { data: charts, error: chartsError } = useCharts(15_000)
  // After a failed read, `cluster` is the last response. It must not go on saying that the nodes are healthy.
  const isCurrent = useSignal(nodeAnswers) && !error
  const operates = useMay('operate')
  // A node that starts without a leader has not applied its log. Its zeros would look as if all rooms were lost.
  const knowsState = !!cluster && (!!cluster.leader || cluster.rev > 0)
  const limits = knowsState && charts?.limits
  return (
    <>
      <div className="head">
        <div>
          <h1>Cluster</h1>
          {cluster && (
            <p className="facts">
              {isCurrent ? (
                <Verdict cluster={cluster} />
              ) : (
                <strong className="dot bad" role="status">
                  The cluster's health is unknown
                </strong>
              )}
              <span>term {count(cluster.term)}</span>
              {knowsState && <span>revision {count(cluster.rev)}</span>}
            </p>
          )}
        </div>
        <div className="buttons">
          {cluster?.leader && <ActButton opens={<AddNode cluster={cluster} />}>Add a node</ActButton>}
        </div>
      </div>
      <ReadFailure error={error ?? chartsError} />
      {cluster?.advice?.map(lines => (
        <div key={lines[0]} className={cluster.leader ? 'note warn' : 'note bad'}>
          {lines.map(line => (
            <p key={line} className={line.startsWith('  ') ? 'item' : undefined}>
              {printable(line.trim())}
            </p>
          ))}
        </div>
      ))}
      {cluster && isCurrent && (
        <Card title="Nodes" total={cluster.members.length}>
          <NodePicture cluster={cluster} />
        </Card>
      )}
      {limits && (
        <div className="card meters">
          <Meter label="Rooms" used={limits.used.rooms} limit={limits.rooms} />
          <Meter label="People in all rooms" used={limits.used.peers} limit={limits.peers} />
          <Meter label="Size of all rooms" used={limits.used.bytes} limit={limits.bytes} format={bytes} />
        </div>
      )}
      {charts && cluster && <LastHour charts={charts} cluster={cluster} />}
      {operates && <Heaviest />}
    </>
  )
}

/** Answers "what may fail now?". */
function Verdict({ cluster }: { cluster: Cluster }) {
  const { leader, failure_tolerance: spare } = cluster
  const noLeader = isMember(cluster) ? 'There is no leader, so nothing can be written' : `${cluster.id} is not a member`
  const level = !leader ? 'bad' : spare ? 'good' : 'warn'
  const may = spare ? `${some(spare, 'more voter')} may fail` : 'no voter may fail now'
  return (
    <strong className={`dot ${level}`} role="status">
      {!leader
        ? noLeader
        : spare === null
          ? `${leader} is the last known leader, and has not responded`
          : `${leader} leads, and ${may}`}
    </strong>
  )
}
