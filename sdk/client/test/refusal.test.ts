import { expect, test } from 'vitest'
import type { Call } from '../src/call.js'
import { ConclaveError, type ErrorCode } from '../src/errors.js'
import type { Obj } from '../src/json.js'
import { judge, type Pace, type Refused } from '../src/refusal.js'
import { placeId } from '../src/transaction.js'

/**
 * Makes a flight of calls such as `set a`, `add n` or `change b`. A third word says more about the call: `settled`, or
 * `spent` if its time for contention is over. Calls that set or change the same key share one operation.
 */
function flightOf(list: string): Refused {
  const operations: Obj[] = []
  const uses: unknown[][] = []
  const calls = list.split(', ').map(text => {
    const [verb, key, state] = text.split(' ') as [string, string, string?]
    const at = { store: 'default', key }
    const op = { do: verb === 'add' ? 'add' : 'put', ...at }
    if (verb === 'add' || !operations.some(other => other.key === key)) operations.push(op)
    uses.push(verb === 'add' ? [placeId(at), op] : [placeId(at)])
    return {
      overwrites: verb === 'set' ? placeId(at) : undefined,
      isAtomic: verb === 'add',
      settled: state === 'settled',
      conflicts: state ? 2 : 0,
      contentionLimit: state === 'spent' ? 10_000 : undefined,
    } as Call
  })
  return { calls, uses, operations, conditionsOf: () => [] }
}

const refusal = (code: ErrorCode, details: Obj = {}) => new ConclaveError(code, '', 'never', details)
const conflict = refusal('conflict')
const bound = (index: number) => refusal('conflict', { index, reason: 'bound' })

interface Row {
  name: string
  calls: string
  error: ConclaveError
  pace?: Pace
  /** Calls are named by their positions. Whatever a row leaves out must be empty. */
  want: { fail?: Record<string, number[]>; repeat?: number[]; isolated?: number[]; steps?: number[] } & Partial<Pace>
}

const rows: Row[] = [
  { name: 'a conflict repeats all', calls: 'change a, set b', error: conflict, want: { repeat: [0, 1], retries: 1 } },
  {
    name: 'calls that read nothing leave a conflict behind',
    calls: 'set a, add n, change b, set c',
    error: conflict,
    want: { repeat: [0, 1, 2, 3], company: 2, retries: 1 },
  },
  {
    name: 'a call that has ended is not repeated',
    calls: 'change a settled, change b',
    error: conflict,
    want: { repeat: [1], retries: 1 },
  },
  {
    name: 'contention fails the calls that are certain to be its cause',
    calls: 'change a spent, set b, change a spent, change a',
    error: conflict,
    pace: { retries: 9 },
    want: { fail: { 'conflict safe': [0, 2] }, repeat: [1, 3], company: 1 },
  },
  {
    name: 'contention isolates the calls that may be its cause',
    calls: 'change a spent, change b spent, change c',
    error: conflict,
    want: { repeat: [0, 1, 2], isolated: [0, 1], retries: 1 },
  },
  {
    name: 'a safe refusal repeats all',
    calls: 'set a, set b',
    error: new ConclaveError('rate_limited', '', 'safe'),
    pace: { retries: 4, company: 2 },
    want: { repeat: [0, 1], retries: 5, company: 2 },
  },
  {
    name: 'a wrong type may come from an outdated copy',
    calls: 'change a',
    error: refusal('wrong_type', { index: 0 }),
    want: { repeat: [0], retries: 1 },
  },
  {
    name: 'a wrong type is final after three retries',
    calls: 'change a',
    error: refusal('wrong_type', { index: 0 }),
    pace: { retries: 3 },
    want: { fail: { 'wrong_type never': [0] }, retries: 3 },
  },
  {
    name: 'a conflict with a hidden entry is final',
    calls: 'change a',
    error: refusal('conflict', { exists: true, rev: 0 }),
    want: { fail: { 'conflict never': [0] } },
  },
  {
    name: 'a forgotten outcome fails all',
    calls: 'set a, set b',
    error: refusal('unknown_outcome', { reason: 'forgotten' }),
    want: { fail: { 'unknown_outcome never': [0, 1] } },
  },
  {
    name: 'the end of the session fails all',
    calls: 'set a, set b',
    error: refusal('session_ended'),
    want: { fail: { 'session_ended never': [0, 1] } },
  },
  {
    name: 'a refused operation fails its only call',
    calls: 'set a, set b, set c',
    error: refusal('forbidden', { index: 1 }),
    want: { fail: { 'forbidden never': [1] }, repeat: [0, 2], company: 2 },
  },
  {
    name: 'a refused operation of several calls isolates all',
    calls: 'set a, set a, set b',
    error: refusal('forbidden', { index: 0 }),
    want: { repeat: [0, 1, 2], isolated: [0, 1, 2] },
  },
  {
    name: 'a lock fails all calls that overwrite its key',
    calls: 'set a, set a, set b',
    error: refusal('locked', { index: 0 }),
    want: { fail: { 'locked never': [0, 1] }, repeat: [2], company: 1 },
  },
  {
    name: 'a bound fails its call and the equal ones behind it, and those before it go first',
    calls: 'add n, add n, add n, add m',
    error: bound(1),
    want: { fail: { 'conflict never': [1, 2] }, repeat: [0, 3], company: 1 },
  },
  {
    name: 'a step is tried for each atomic operation',
    calls: 'add n, add n, set a',
    error: refusal('forbidden', { index: 1, reason: 'step' }),
    want: { repeat: [0, 1, 2], isolated: [0, 1, 2], steps: [0, 1] },
  },
  {
    name: 'too much work halves the transaction',
    calls: 'add a, add b, add c, add d',
    error: refusal('limit_exceeded', { limit: 'work_bytes' }),
    want: { repeat: [0, 1, 2, 3], company: 2 },
  },
]

test.each(rows)('$name', ({ calls, error, pace = { retries: 0 }, want }) => {
  const flight = flightOf(calls)
  for (const part of [pace, ...flight.calls]) Object.freeze(part)
  const verdict = judge(flight, error, pace, 10_000)
  const positions = (some: Call[] = []) => some.map(call => flight.calls.indexOf(call))
  expect({
    fail: Object.fromEntries(verdict.failures.map(([failed, e]) => [`${e.code} ${e.retry}`, positions(failed)])),
    repeat: positions(verdict.repeated),
    isolated: positions(verdict.isolated),
    steps: positions(verdict.steps),
    ...verdict.pace,
  }).toEqual({ fail: {}, repeat: [], isolated: [], steps: [], retries: 0, ...want })
})
