import type { Rule } from '../shapes.js'

/** Returns the rules that let a role perform an action. A role that may read everything may also count it. */
export function rulesFor(rules: Rule[], role: string, action: string): Rule[] {
  return rules.filter(({ role: owner, actions, allows }) => {
    if (owner !== role) return false
    if (action === 'delete' && typeof allows === 'object' && 'step' in allows) return false
    return actions.includes(action) || (action === 'tally' && allows === true && actions.includes('read'))
  })
}

/** Returns the fields of a rule that restrict an action. Some fields of `write` apply to only a part of its actions. */
export function restrictions(rule: object, action: string): string[] {
  const fields = Object.keys(rule).filter(field => !['store', 'key', 'topic'].includes(field))
  if (action === 'delete') return fields.filter(field => field === 'while')
  if (action === 'change') return fields.filter(field => field !== 'max_keys' && field !== 'max_total')
  return fields
}

/** Returns the key that a role's users need, after its store unless that is the default one. */
export function memberKey(rules: Rule[], role: string): string | undefined {
  const allows = rulesFor(rules, role, 'member')[0]?.allows
  if (typeof allows !== 'object') return typeof allows === 'string' ? allows : undefined
  return allows.store && allows.store !== 'default' ? `${allows.store} › ${allows.key}` : allows.key
}

/** What a change of the policy takes from users. */
export interface Lockout {
  /** No role may join or observe afterwards. */
  closes: boolean
  /** Each role is listed once, under the most that it loses. */
  roles: { everything: string[]; join: string[]; observe: string[] }
  /** The roles that keep their rights only for listed users, with the key that these newly need. */
  members: { role: string; key: string }[]
}

export function lockoutOf(before: Rule[], after: Rule[]): Lockout {
  const roles: Lockout['roles'] = { everything: [], join: [], observe: [] }
  const members: Lockout['members'] = []
  for (const role of new Set(before.map(rule => rule.role))) {
    const loses = (action: string) => rulesFor(before, role, action).length > 0 && !rulesFor(after, role, action).length
    if (!after.some(rule => rule.role === role)) roles.everything.push(role)
    else if (loses('join')) roles.join.push(role)
    else if (loses('observe')) roles.observe.push(role)
    const key = memberKey(after, role)
    if (key && key !== memberKey(before, role)) members.push({ role, key })
  }
  return {
    closes: !after.some(({ actions }) => actions.includes('join') || actions.includes('observe')),
    roles,
    members,
  }
}
