import type { Core } from './core.js'
import { placeId } from './transaction.js'
import { matches } from './watch.js'

/**
 * An action of a policy. `write` asks whether the key can be set now: it stands for `change` if the key exists, and
 * otherwise for `create`.
 */
export type Action =
  | ('read' | 'create' | 'change' | 'write' | 'delete' | 'claim' | 'lock' | 'break' | 'tally')
  | ('send' | 'receive' | 'delete_message')
  | ('join' | 'observe' | 'peers' | 'open' | 'end' | 'remove_peer' | 'set_role')

/**
 * Reports whether the servers may allow an action. Whatever the local copy cannot know counts as allowed. With
 * `isPrefix`, any one key that begins with `name` is enough.
 */
export function can(core: Core, store: string, action: Action, name?: string, isPrefix?: boolean): boolean {
  const { rights, watch } = core
  if (!rights) return true
  if (!/^(read|create|change|write|delete|claim|lock|break|tally)$/.test(action)) store = 'default'
  const valueAt = (key: string) => core.value(placeId({ store, key }))
  const holds = ([key, value]: [string, unknown]) => !watch.has({ store, key }) || (valueAt(key) ?? null) === value
  const may = (what: Action, ignoresWhile = false) =>
    !!rights.allow[what]?.some(
      rule =>
        matches([rule.store ?? 'default'], store) &&
        (name === undefined || matches([rule.name ?? '*'], name) || (isPrefix && rule.name!.startsWith(name))) &&
        (ignoresWhile || Object.entries(rule.while ?? {}).every(holds)),
    )
  const mayWrite = () =>
    name && may('read') && watch.has({ store, key: name })
      ? may(valueAt(name) === undefined ? 'create' : 'change')
      : may('create') || may('change')
  return (
    may(action) ||
    (action === 'write' && mayWrite()) ||
    (action === 'claim' && may('delete') && (may('create') || may('change'))) ||
    (action === 'delete' && may('claim', true)) || // a holder may always give its claim back
    (action === 'read' && !!name && core.replica.entries.has(placeId({ store, key: name }))) || // its own claim
    (action === 'tally' && may('read'))
  )
}

/** A page that reads a hidden key for each person in the room must not flood the console. */
const maxWarnings = 20

/** Warns once that a key reads as absent, or a prefix as empty, only because the policy hides it. */
export function warnIfHidden(core: Core, store: string, key: string, isPrefix?: boolean): void {
  const { warned } = core
  const place = placeId({ store, key: isPrefix ? `${key}*` : key })
  if (warned.size >= maxWarnings || warned.has(place) || can(core, store, 'read', key, isPrefix)) return
  warned.add(place)
  const what = `${isPrefix ? 'prefix' : 'key'} ${JSON.stringify(key)}`
  console.warn(`conclave: the policy hides the ${what} from the role ${core.rights!.role}`)
}
