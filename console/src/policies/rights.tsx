import { useRef } from 'react'
import { oneLine } from '../json.js'
import type { PolicyCheck, Rule } from '../shapes.js'
import { Card, Empty } from '../ui/parts.js'
import { Json, Text } from '../ui/text.js'
import { memberKey, restrictions, rulesFor } from './rules.js'

/** The actions of a policy, with the word for what each is about. */
export const actions: Record<string, 'Key' | 'Topic' | 'Role' | ''> = {
  join: '',
  observe: '',
  peers: '',
  read: 'Key',
  create: 'Key',
  change: 'Key',
  delete: 'Key',
  claim: 'Key',
  lock: 'Key',
  break: 'Key',
  tally: 'Key',
  send: 'Topic',
  receive: 'Topic',
  delete_message: 'Topic',
  open: '',
  end: '',
  remove_peer: '',
  set_role: 'Role',
}

/** A table of roles and actions. While a draft has a mistake, it shows the draft's last valid text, if any. */
export function Rights({ check, isDraft, deciding }: { check?: PolicyCheck; isDraft: boolean; deciding?: string }) {
  const valid = useRef<PolicyCheck>(undefined)
  const hasMistake = useRef(false) // `check` is absent while the node checks the latest text
  if (check) hasMistake.current = !!check.problem
  if (check?.policy) valid.current = check
  if (!valid.current) {
    return (
      <Card title="Who may do what">
        {hasMistake.current && (
          <Empty title="Your draft has a mistake">The table appears once the draft is valid.</Empty>
        )}
      </Card>
    )
  }
  const roles = Object.keys(valid.current.policy?.roles ?? {})
  const rules = valid.current.rules ?? []
  const when = hasMistake.current ? 'in your draft, before the mistake' : 'once your draft is set'
  return (
    <Card title="Who may do what" tools={isDraft && <span className="soft">{when}</span>}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys scroll what has the focus */}
      <section className="rights" tabIndex={0} aria-label="Roles and actions">
        <table>
          <thead>
            <tr>
              <th>Action</th>
              {roles.map(role => (
                <th key={role}>{role}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {roles.some(role => memberKey(rules, role)) && (
              <tr>
                <th scope="row">member</th>
                {roles.map(role => (
                  <td key={role}>
                    <Membership name={memberKey(rules, role)} />
                  </td>
                ))}
              </tr>
            )}
            {Object.keys(actions).map(action => (
              <tr key={action}>
                <th scope="row">{action}</th>
                {roles.map(role => {
                  const fitting = rulesFor(rules, role, action)
                  return (
                    <td key={role}>
                      {fitting.length === 0 && <span className="soft">no</span>}
                      {fitting.map(rule => (
                        <div key={rule.path} className={rule.path === deciding ? 'allows deciding' : 'allows'}>
                          <Allows rule={rule} action={action} />
                        </div>
                      ))}
                    </td>
                  )
                })}
              </tr>
            ))}
          </tbody>
        </table>
      </section>
    </Card>
  )
}

function Membership({ name }: { name?: string }) {
  if (!name) return <span className="soft">not needed</span>
  return (
    <div className="allows">
      <code>
        <Text>{name}</Text>
      </code>
      <small>must exist for any right</small>
    </div>
  )
}

function Allows({ rule: { allows }, action }: { rule: Rule; action: string }) {
  if (allows === true) return <strong>yes</strong>
  if (action === 'join') return <strong>only an existing session</strong>
  const where = typeof allows === 'string' ? { key: allows } : allows
  return (
    <>
      <code>
        <Text>{`${where.store ? `${where.store} › ` : ''}${where.key ?? where.topic ?? '*'}`}</Text>
      </code>
      {restrictions(where, action).map(member => (
        <small key={member}>
          {member} <Json>{oneLine([where, member], Infinity)}</Json>
        </small>
      ))}
    </>
  )
}
