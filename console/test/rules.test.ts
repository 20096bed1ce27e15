import { expect, test } from 'vitest'
import { restrictions, rulesFor } from '../src/policies/rules.js'
import type { Rule } from '../src/shapes.js'

test('the table of roles shows each restriction beside the actions that it applies to', () => {
  const rule = { key: 'q/*', value: { fields: {} }, max_keys: 1, while: { open: true } }
  expect(restrictions(rule, 'create')).toEqual(['value', 'max_keys', 'while'])
  expect(restrictions(rule, 'change')).toEqual(['value', 'while'])
  expect(restrictions(rule, 'delete')).toEqual(['while'])
})

test('reading everything allows tallies, and a step allows no deletion', () => {
  const counter = { key: 'likes', step: 1 }
  const rules: Rule[] = [
    { role: 'host', actions: ['read'], allows: true, path: 'roles.host.read', line: 1 },
    { role: 'guest', actions: ['create', 'change', 'delete'], allows: counter, path: 'roles.guest.write', line: 2 },
  ]
  expect(rulesFor(rules, 'host', 'tally')).toEqual([rules[0]])
  expect(['tally', 'change', 'delete'].map(action => rulesFor(rules, 'guest', action).length)).toEqual([0, 1, 0])
})
