// Changes of the members. Each says what it means for the majority, and is refused if the members have changed since.
import { useState } from 'react'
import { act, ask, path } from '../api.js'
import type { Cluster, Member } from '../shapes.js'
import { Ask } from '../ui/acts.js'
import { Check, Field, verbatim } from '../ui/parts.js'
import { judge, type Quorum, quorumOf, type Voice } from './quorum.js'
import { countsForMajority, useCluster } from './status.js'

interface Props {
  /** As it was when the operator began. */
  cluster: Cluster
  member: Member
}

const membersOf = ({ members }: Cluster): string =>
  members
    .map(({ id, peer_addr, voter }) => `${id} ${peer_addr} ${voter}`)
    .sort()
    .join()

/** The condition of a change. A node may show new members a moment before it has their index, so this asks again. */
async function ifUnchanged(seen: Cluster): Promise<Record<string, string>> {
  const present = await ask<Cluster>('/v1/cluster')
  if (membersOf(present) !== membersOf(seen)) throw new Error('The members have changed meanwhile. Look at them again.')
  return { 'If-Match': `"${present.config_index}"` }
}

const rows: [string, (quorum: Quorum) => number | string][] = [
  ['Voters', ({ voters }) => voters],
  ['Needed for a majority', ({ needed }) => needed],
  ['Answer', ({ up }) => up],
  ['Failure tolerance', ({ spare }) => (spare < 0 ? 'no majority' : spare)],
]

/** The majority now and after a change. It follows the nodes while the dialog is open. */
function Effect({ change }: { change(members: (Voice & { id: string })[]): Voice[] }) {
  const cluster = useCluster().data
  const members = cluster?.members.map(member => ({ ...member, up: countsForMajority(member, cluster) })) ?? []
  const [now, then] = [quorumOf(members), quorumOf(change(members))]
  const { level, text } = judge(now, then)
  return (
    <>
      <table className="effect">
        <thead>
          <tr>
            <th>The majority</th>
            <th>Now</th>
            <th>Afterwards</th>
          </tr>
        </thead>
        <tbody>
          {rows.map(([label, of]) => (
            <tr key={label}>
              <th scope="row">{label}</th>
              <td>{of(now)}</td>
              <td>{of(now) === of(then) ? of(then) : <strong>{of(then)}</strong>}</td>
            </tr>
          ))}
        </tbody>
      </table>
      <p className={`note ${level}`}>{text}</p>
    </>
  )
}

export function AddNode({ cluster }: { cluster: Cluster }) {
  const [replica, setReplica] = useState(false)
  const run = async (field: (name: string) => string) => {
    const body = { id: field('id').trim(), peer_addr: field('address').trim(), replica }
    await act('POST', '/v1/cluster/members', { body, headers: await ifUnchanged(cluster) })
    return `${body.id} is a member.`
  }
  return (
    <Ask title="Add a node" confirm="Add" run={run}>
      <p>The node must already be running, with an empty data directory. It gets its vote when it has caught up.</p>
      <div className="pair">
        <Field label="Id">
          <input name="id" placeholder="n4" required {...verbatim} />
        </Field>
        <Field label="Peer address">
          <input name="address" placeholder="n4.internal:7500" required {...verbatim} />
        </Field>
      </div>
      <Check name="replica" onChange={setReplica}>
        As a replica, which serves clients and never votes
      </Check>
      <Effect change={members => [...members, { voter: !replica, up: true }]} />
    </Ask>
  )
}

export function RemoveNode({ cluster, member: { id } }: Props) {
  const leads = useCluster().data?.leader === id
  const run = async () => {
    await act('DELETE', path`/v1/cluster/members/${id}`, { headers: await ifUnchanged(cluster) })
    return `${id} is removed.`
  }
  return (
    <Ask title={`Remove ${id} from the cluster?`} confirm={`Remove ${id}`} danger run={run}>
      <p>
        If it runs, it {leads && 'hands leadership over, '}sends its clients to the other nodes and stops.
        {id === cluster.id && ' This page comes from it, so you will have to go on at another node.'}
      </p>
      <Effect change={members => members.filter(member => member.id !== id)} />
    </Ask>
  )
}

/** Promotes a replica, or demotes a voter. */
export function ChangeVote({ cluster, member: { id, voter } }: Props) {
  const verb = voter ? 'Demote' : 'Promote'
  const run = async () => {
    await act('POST', path`/v1/cluster/members/${id}/${verb.toLowerCase()}`, { headers: await ifUnchanged(cluster) })
    return `${id} is a ${voter ? 'replica' : 'voter'}.`
  }
  return (
    <Ask title={`${verb} ${id} to a ${voter ? 'replica' : 'voter'}?`} confirm={`${verb} ${id}`} run={run}>
      <p>
        {voter
          ? 'It keeps serving clients, but no longer votes.'
          : 'It counts towards the quorum, and can become the leader.'}
      </p>
      <Effect change={members => members.map(member => (member.id === id ? { ...member, voter: !voter } : member))} />
    </Ask>
  )
}

export function HandOver({ cluster, member: { id } }: Props) {
  const run = async () => {
    // The node reports success when the old leader's term is over, whoever wins the election.
    const { leader, term } = await act<Cluster>('POST', '/v1/cluster/transfer', { body: { to: id } })
    return leader && term > cluster.term ? `${leader} leads.` : 'The nodes are electing a leader.'
  }
  const leads = useCluster().data?.leader === id
  return (
    <Ask title={`Transfer leadership to ${id}?`} confirm={`Transfer to ${id}`} disabled={leads} run={run}>
      {leads ? (
        <p className="note warn" role="status">
          {id} is the leader already.
        </p>
      ) : (
        <p>Writes wait for a moment. No client is disconnected, and no lock is lost.</p>
      )}
      <Effect change={members => members} />
    </Ask>
  )
}
