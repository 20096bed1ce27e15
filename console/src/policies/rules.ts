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
