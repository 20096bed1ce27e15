// Says whom a change of a policy locks out, before it is made.
import { useCaller } from '../caller.js'
import { oneLine } from '../json.js'
import type { Policy, Rule } from '../shapes.js'
import { Text } from '../ui/text.js'
import { policyOf, useCheck, usePolicies } from './reads.js'
import { type Lockout, lockoutOf } from './rules.js'

/** Returns the rules of a policy once the node has listed them. Without a policy, there are none. */
function useRules(policy?: Policy): { rules?: Rule[]; error?: Error } {
  const json = policy && oneLine([policy, 'policy'], Infinity)
  const { data, error } = useCheck(json)
  if (!policy) return { rules: [] }
  return { rules: data && data.text === json ? (data.rules ?? []) : undefined, error }
}

interface Effect {
  /** Absent until it is known. */
  lockout?: Lockout
  /** The policy that applies to the pattern's rooms if they have none of their own. */
  fallback?: Policy
  error?: Error
}

/** Compares the rules in effect for a pattern with those of a draft. Without a draft, its policy is being deleted. */
export function useEffectOfChange(rooms: string, draft?: Rule[]): Effect {
  const { tokens, needs_policy } = useCaller()
  const { policies, builtIn, error } = usePolicies()
  const set = policies?.filter(({ rev }) => rev > 0) ?? []
  const others = set.filter(policy => policy.rooms !== rooms)
  const fallback = policyOf(rooms, others) ?? (needs_policy ? undefined : builtIn)
  const before = useRules(set.find(policy => policy.rooms === rooms) ?? fallback)
  const withoutPolicy = useRules(draft ? undefined : fallback)
  const after = draft ?? withoutPolicy.rules
  if (!tokens) return { fallback, lockout: { ...lockoutOf([], []), closes: false } } // no policy is enforced
  if (!policies || !before.rules || !after) return { error: error ?? before.error ?? withoutPolicy.error }
  return { fallback, lockout: lockoutOf(before.rules, after) }
}

const losses: Record<keyof Lockout['roles'], string> = {
  everything: 'lose all their rights, and are disconnected',
  join: 'may no longer join, and are disconnected',
  observe: 'may no longer observe, so their observers are disconnected',
}

export function LockoutWarning({ lockout }: { lockout?: Lockout }) {
  if (!lockout) return null
  if (lockout.closes) {
    return (
      <p className="note warn" role="status">
        <strong>No role may join these rooms afterwards.</strong> Everybody has to leave, hosts too. Rooms that have a
        more specific policy are not affected.
      </p>
    )
  }
  const lost = (Object.keys(losses) as (keyof typeof losses)[]).map(loss => {
    const roles = lockout.roles[loss]
    return (
      roles.length > 0 && (
        <p key={loss} className="note warn" role="status">
          Users with the {roles.length > 1 ? 'roles' : 'role'}{' '}
          <strong>
            <Text>{roles.join(', ')}</Text>
          </strong>{' '}
          {losses[loss]}.
        </p>
      )
    )
  })
  const unlisted = lockout.members.map(({ role, key }) => (
    <p key={role} className="note warn" role="status">
      Users with the role{' '}
      <strong>
        <Text>{role}</Text>
      </strong>{' '}
      are locked out of each room that does not have their key{' '}
      <code>
        <Text>{key}</Text>
      </code>
      , and are disconnected.
    </p>
  ))
  return [lost, unlisted]
}
