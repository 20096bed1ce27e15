import { millis, some, span } from '../format.js'
import type { Cluster, Member } from '../shapes.js'
import { ActButton } from '../ui/acts.js'
import { Text } from '../ui/text.js'
import { ChangeVote, HandOver, RemoveNode } from './acts.js'
import { isUp, leaderHasAnswered } from './status.js'

/** The nodes as a picture: the leader, and a line to each node that follows it. */
export function NodePicture({ cluster }: { cluster: Cluster }) {
  const leader = cluster.members.find(({ leader }) => leader)
  const others = cluster.members.filter(member => member !== leader)
  return (
    <div className={leader ? 'picture led' : 'picture'}>
      {leader && <Node cluster={cluster} member={leader} />}
      {others.length > 0 && (
        <ul>
          {others.map(member => {
            const [level, words] = leaderHasAnswered(cluster) ? following(member) : ['warn', 'not known']
            return (
              <li key={member.id} className={level}>
                {leader && <span className="line">{words}</span>}
                <Node cluster={cluster} member={member} />
              </li>
            )
          })}
        </ul>
      )}
    </div>
  )
}

/** Says how closely a member follows the leader. */
function following(member: Member): [level: string, words: string] {
  // A leader that has had no report of a member counts from its own election.
  if (!member.healthy) return ['bad', `silent for ${member.applied ? '' : 'at least '}${span(member.last_contact_ms)}`]
  if (member.lag === 0) return ['good', 'in step']
  return [member.reach === 'catching up' ? 'warn' : 'good', `${some(member.lag, 'entry', 'entries')} behind`]
}

const unreachable: Record<string, string> = { refused: 'not running', timeout: 'no response', error: 'unreachable' }

function stateOf(member: Member): [level: string, words: string] {
  if (member.stopping) return ['warn', 'stopping']
  if (member.healthy && member.slow_ms) return ['warn', 'slow']
  if (member.healthy && member.reach !== 'catching up') return ['good', 'healthy']
  return [isUp(member) ? 'warn' : 'bad', unreachable[member.reach] ?? member.reach]
}

function Node({ cluster, member }: { cluster: Cluster; member: Member }) {
  const { id, leader, voter, safe_to_stop } = member
  const [level, state] = stateOf(member)
  const change = { cluster, member }
  return (
    <article className={`node ${level} ${leader ? 'leader' : ''}`} aria-label={id}>
      <header>
        <h3>
          <Text>{id}</Text>
        </h3>
        <span className="badge">{leader ? 'leads' : voter ? 'voter' : 'replica'}</span>
        {id === cluster.id && <span className="badge">this page</span>}
        <span className={`dot ${level}`}>{state}</span>
      </header>
      <dl>
        <div>
          <dt>Can stop</dt>
          <dd className={safe_to_stop === false ? 'needed' : undefined}>
            {safe_to_stop === null || !isUp(member) ? '–' : safe_to_stop ? 'yes' : 'no'}
          </dd>
        </div>
        <div>
          <dt>Disk write</dt>
          <dd>{member.disk_ms && isUp(member) ? millis(member.disk_ms) : '–'}</dd>
        </div>
        <div>
          <dt>Version</dt>
          <dd title={member.version}>
            <Text>{member.version || '–'}</Text>
          </dd>
        </div>
      </dl>
      <p className="facts">
        <span>
          clients <Text>{member.http_addr || '–'}</Text>
        </span>
        <span>
          nodes <Text>{member.peer_addr}</Text>
        </span>
      </p>
      {cluster.leader && (
        <div className="buttons">
          {voter && !leader && member.healthy && !member.stopping && (
            <ActButton on={id} opens={<HandOver {...change} />}>
              Hand over
            </ActButton>
          )}
          <ActButton on={id} opens={<ChangeVote {...change} />}>
            {voter ? 'Demote' : 'Promote'}
          </ActButton>
          <ActButton on={id} kind="danger" opens={<RemoveNode {...change} />}>
            Remove
          </ActButton>
        </div>
      )}
    </article>
  )
}
