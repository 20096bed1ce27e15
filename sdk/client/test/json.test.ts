import { expect, test } from 'vitest'
import { copy, exactNumber, isInexact, parse, reuse } from '../src/json.js'

test('a copy is what JSON would make of a value, and what JSON would lose is refused', () => {
  const value = { a: [1, { b: null }], c: undefined, d: new Date(0), ['__proto__']: 1 }
  expect(copy(value)).toEqual(JSON.parse(JSON.stringify(value)))
  const circle: Record<string, unknown> = {}
  circle.self = circle
  for (const [bad, where] of [
    [{ a: [NaN] }, 'value.a[0] is NaN'],
    [[undefined], '[0]'],
    [{ f() {} }, 'value.f'],
    [circle, 'contains itself'],
    [1n, 'bigint'],
  ]) {
    expect(() => copy(bad)).toThrowError(
      expect.objectContaining({ code: 'bad_request', message: expect.stringContaining(where as string) }),
    )
  }
})

test('equal parts of a value keep their reference', () => {
  const old = { a: { x: [1, 2] }, b: { y: 1 } }
  expect(reuse(old, structuredClone(old))).toBe(old)
  const next = reuse(old, { a: { x: [1, 2] }, b: { y: 2 } })
  expect(next.a).toBe(old.a)
  expect(next).toEqual({ a: { x: [1, 2] }, b: { y: 2 } })
  expect(reuse([1, 2], [1])).toEqual([1])
})

test('numbers that JavaScript rounds are noticed, and no others', () => {
  const frame = parse(
    '{"a":12345678901234567890,"b":{"c":[0.1,1e3,1.50,100000000000000000000]},"d":"12345678901234567890","e":-0.00000000000000000001}',
  )
  expect(frame).toEqual({
    // biome-ignore lint/correctness/noPrecisionLoss: the test is about such numbers
    a: 12345678901234567890,
    b: { c: [0.1, 1000, 1.5, 1e20] },
    d: '12345678901234567890',
    e: -1e-20,
  })
  expect(exactNumber(frame, 'a')).toBe('12345678901234567890')
  expect(isInexact(frame.b)).toBe(false)
  expect(exactNumber(frame, 'd') ?? exactNumber(frame, 'e')).toBeUndefined()
})
