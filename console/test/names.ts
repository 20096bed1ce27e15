// The names that the product defines, read from its sources, with the page of the manual that must define each.
import { readdirSync, readFileSync } from 'node:fs'

const read = (path: string) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8')

const goSources = (directory: string) =>
  readdirSync(new URL(`../../${directory}`, import.meta.url), { recursive: true, encoding: 'utf8' })
    .filter(file => /(?<!_test)\.go$/.test(file))
    .map(file => read(`${directory}/${file}`))
    .join('\n')

const all = (text: string, pattern: RegExp) => [...new Set([...text.matchAll(pattern)].map(match => match[1]!))]

export function definedNames(): { kind: string; page: string; atLeast: number; names: string[] }[] {
  const limits = [
    ...all(
      goSources('fsm') + goSources('api/internal'),
      /(?:[oO]verLimit\(|overTotal\(|withinShare\(|"limit", )"(\w+)"/g,
    ),
    ...all(goSources('api/internal/limit') + read('fsm/lasting.go'), /"(\w+_(?:per_s|bytes|rooms))"/g),
    ...all(read('api/internal/protocol/profiles.go'), /^\t\{"(\w+)", .*wire\.Limits/gm),
  ]
  const policyWords = [
    ...all(read('access/action.go'), /\w: "(\w+)",/g),
    ...all(read('access/parse.go') + read('access/value.go'), /(?:case|m\.name [!=]=) "(\w+)"/g),
    ...all(read('access/writes.go'), /Member\w+ += "(\w+)"/g),
    ...all(read('access/policy.go'), /case "(\w+)"/g).map(variable => `$${variable}`),
    'write',
  ].filter(word => word !== 'bytes') // a field of `limits`
  // A test of the commands compares that page with the binary.
  const flags = all(read('docs/reference/commands.md'), /^\| `(--[\w-]+)/gm)
  return [
    {
      kind: 'error code',
      page: 'reference/errors',
      atLeast: 17,
      names: all(read('client/wire/codes.go'), /Code = "(\w+)"/g),
    },
    { kind: 'limit', page: 'reference/limits', atLeast: 40, names: [...new Set(limits)] },
    { kind: 'flag', page: 'reference/commands', atLeast: 150, names: flags },
    { kind: 'policy word', page: 'policies', atLeast: 38, names: policyWords },
  ]
}
