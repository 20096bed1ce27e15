/** The fields of an entry that a tally looks at. */
interface Counted {
  key: string
  value: unknown
  by: { user?: string }
}

const bytes = (text: string) => new TextEncoder().encode(text).length

/** Counts entries as a node does. An entry without an author counts for the user that its key names after the prefix. */
export function countTally(entries: Counted[], prefix: string, byItem: boolean, rev: number) {
  const counted = entries.filter(e => e.key.startsWith(prefix))
  const all = new Map<string, number>()
  const users = new Set<string | undefined>()
  for (const { key, value, by } of counted) {
    const [user, ...item] = key.slice(prefix.length).split('/')
    users.add(by.user ?? user)
    const name = byItem ? item.join('/') || undefined : nameOf(value)
    if (name !== undefined) all.set(name, (all.get(name) ?? 0) + 1)
  }
  let space = byItem ? 16 * 1024 + 1 : 64
  const listed = [...all]
    .sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1))
    .filter(([name, n]) => {
      space -= byItem ? bytes(`${JSON.stringify(name)}:${n},`) : 1
      return space >= 0
    })
  const other = listed.reduce((rest, [, n]) => rest - n, counted.length)
  return { counts: Object.fromEntries(listed), other, total: counted.length, ...(byItem && { users: users.size }), rev }
}

function nameOf(value: unknown): string | undefined {
  if (typeof value === 'object' && value !== null) return undefined
  return bytes(String(value)) > 256 ? undefined : String(value)
}
