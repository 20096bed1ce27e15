import { expect, test } from 'vitest'
import { tokens } from '../src/policies/syntax.js'

test.each([
  ['  join: true # all', 'name:join literal:true comment:# all'],
  [
    'write: [{key: vote/$user, while: {open: true}}]',
    'name:write name:key variable:$user name:while name:open literal:true',
  ],
  ['{"bytes": 64MiB, "key": "a #b"}', 'name:"bytes" literal:64MiB name:"key"'],
  ['read: acme:seat/1', 'name:read'],
  ['', ''],
])('%s', (line, want) => {
  const found = tokens(line)
  expect(found.map(({ text }) => text).join('')).toBe(line)
  expect(found.flatMap(({ kind, text }) => (kind ? `${kind}:${text}` : [])).join(' ')).toBe(want)
})
