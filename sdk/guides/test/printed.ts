// The policies that the guides print and the starters ship, and rooms that run under them.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Backend, createBackend } from '@conclave/server'
import type { TestConclave } from '@conclave/testing'
import { vi } from 'vitest'
import { parse } from 'yaml'

export interface Policy {
  grace?: string
  roles: Record<string, Record<string, unknown>>
}

const root = join(import.meta.dirname, '../../..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')

/** Whatever a page calls them, the first role becomes `host` and the second `guest`. */
function withUsualRoles(policy: Policy): Policy {
  const roles = Object.entries(policy.roles).map(([name, rights], i) => [['host', 'guest'][i] ?? name, rights])
  return { ...policy, roles: Object.fromEntries(roles) }
}

/** By the name of the guide or the starter. Those of access.md are listed by their headings. */
export const policies = new Map<string, Policy>()
for (const file of readdirSync(join(root, 'docs/guides')).filter(name => name.endsWith('.md'))) {
  for (const section of read(`docs/guides/${file}`).split(/^##+ /m)) {
    const policy = parse(/```yaml\n(.*?)```/s.exec(section)?.[1] ?? '')
    const name = file === 'access.md' ? section.split('\n')[0]! : file.replace('.md', '')
    if (policy?.roles) policies.set(name, withUsualRoles(policy))
  }
}
for (const name of ['next', 'vite']) policies.set(name, parse(read(`sdk/templates/${name}/policy.yaml`)))

/** Opens a room for Ada, Bob and a user named guest, if its policy does not let them start it. */
export async function admitGuests(backend: Backend, room: string, { roles }: Policy) {
  const members = roles.guest?.member ? ['ada', 'bob', 'guest'] : []
  if (members.length === 0 && roles.guest?.join !== 'existing') return
  await backend.room(room).open({ state: Object.fromEntries(members.map(user => [`member/${user}`, 'writer'])) })
}

/** Returns the name of a new room that has this policy, and that guests can join. */
export async function roomUnder({ servers, tokenFor, key }: TestConclave, policy: Policy): Promise<string> {
  const name = crypto.randomUUID()
  const response = await fetch(`${servers[0]}/v1/policy?rooms=${name}`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${tokenFor('ops', 'operator')}` },
    body: JSON.stringify(policy),
  })
  if (!response.ok) throw new Error(await response.text())
  await admitGuests(createBackend({ servers, key }), name, policy)
  return name
}

export const until = <T>(what: () => T) => vi.waitUntil(what, { timeout: 60_000, interval: 20 })
