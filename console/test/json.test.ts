import { parseJSON } from '@conclave/client'
import { expect, test } from 'vitest'
import { differences, findDuplicate, indent, oneLine, type Place, sides } from '../src/json.js'

const place = (json: string): Place => [parseJSON(`{"value":${json}}`), 'value']

test('indenting changes nothing but the white space between tokens', () => {
  const json = String.raw`{"a,{":"\\\":[,","2":[1.50,{},[],1e400],"":null}`
  expect(indent('{"a":[1,{}]}')).toBe('{\n  "a": [\n    1,\n    {}\n  ]\n}')
  expect(indent(json).replace(/\s/g, '')).toBe(json)
})

test('a value on one line has all its digits, or says that it is cut', () => {
  expect(oneLine(place('{"__proto__":[12345678901234567891,null]}'))).toBe(
    '{"__proto__": [12345678901234567891, null]}',
  )
  expect(oneLine(place('["abcdefgh","i"]'), 8)).toBe('["abcdef…')
  expect(oneLine(place('"abc😀"'), 5)).toBe('"abc…')
})

test.each([
  ['{"a":{"b":1,"c":2}}', '{"a":{"c":2,"b":3}}', ['a.b 1 3']],
  ['[1]', '[1,{"x":2}]', ['[1]  {"x": 2}']],
  ['{"constructor":1}', '{}', ['constructor 1 ']],
  ['[]', '{}', [' [] {}']],
  ['12345678901234567891', '12345678901234567892', [' 12345678901234567891 12345678901234567892']],
  ['{"a":[null]}', '{"a":[null]}', []],
  ['[1,2,3]', '[4,5,6]', ['[0] 1 4', '[1] 2 5']],
  [`"${'-'.repeat(99)}a"`, `"${'-'.repeat(99)}b"`, [` …${'-'.repeat(20)}a" …${'-'.repeat(20)}b"`]],
])('the differences of %s and %s', (before, after, want) => {
  const found = differences(place(before), place(after), 2)
  expect(found.map(difference => [difference.path, ...sides(difference)].join(' '))).toEqual(want)
})

test.each([
  ['{"a":1,"b":{"a":2},"c":[{"a":3},{"a":4}]}', undefined],
  [String.raw`{"a":"\"a\":","b":"}","\u0061" :2}`, { name: 'a', index: 22 }],
  ['[{"a":{"b":1},"b":2,"a":3}]', { name: 'a', index: 20 }],
])('the duplicate field of %s', (json, want) => {
  expect(findDuplicate(json)).toEqual(want)
})
