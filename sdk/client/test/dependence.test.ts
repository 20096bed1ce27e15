// A transaction depends on all that it has seen. Random functions run on one state, and their request is applied to a
// similar one. If it passes there, the functions must have the same results and effects as if they had run there.
import { expect, test } from 'vitest'
import { Random, seeds } from '../../test/random.js'
import type { Core } from '../src/core.js'
import type { Item } from '../src/items.js'
import { copy, equal, has, isContainer, isObject, type Obj, put } from '../src/json.js'
import type { Entry } from '../src/replica.js'
import { Transaction } from '../src/transaction.js'
import { txArguments } from '../src/tx.js'

type State = Map<string, Entry>
type Clause = Record<string, any>
type Step = (holder: any, name: string, tx: any) => unknown
type Fn = (state: Obj, tx: unknown) => unknown

const keys = ['k', 'l']
/** Besides plain ones: those that an array or a prototype has too, and the one with which drafts test a type. */
const names = ['a', 'a', 'a', 'b', '0', '0', '-', '', 'length', 'constructor']

/** Conditions compare values as JSON, in which fields have no order. */
const sorted = (value: unknown) =>
  JSON.stringify(value, (_, v) => (isObject(v) ? Object.fromEntries(Object.entries(v).sort()) : v))

const looks: Step[] = [
  (o, k) => !o[k],
  (o, k) => typeof o[k],
  (o, k) => o[k] === null,
  (o, k) => Array.isArray(o[k]),
  (o, k) => o[k] instanceof Object,
  (o, k) => k in o,
  (o, k) => has(o, k),
  (o, k) => sorted(o[k]?.length), // an object may have a field of that name
  (o, k) => sorted(o[k]),
  (o, k) => sorted({ ...o[k] }),
  (o, k) => Object.keys(o[k] ?? {}).sort(),
  (o, k) => Object.values(o[k] ?? {}).length,
  (o, k) => o[k]?.[Symbol.iterator] && sorted([...o[k]]),
  o => Reflect.ownKeys(o).sort(),
  o => {
    const found: string[] = []
    for (const k in o) found.push(k)
    return found.sort()
  },
  (_, __, tx) => tx.entries('k').length,
]

function randomValue(random: Random, depth = 2): unknown {
  const list = () => Array.from({ length: random.below(3) }, () => randomValue(random, depth - 1))
  const object = () => Object.fromEntries(list().map(v => [random.pick(names), v]))
  return depth && random.chance(0.8) ? random.pick([list, object, object, object])() : random.pick([0, 1, null, 'x'])
}

function randomWrite(random: Random): Step {
  const value = randomValue(random, 1)
  const key = random.pick(keys)
  return random.pick<Step>([
    (o, k) => (Array.isArray(o) ? o.push(1) : void (o[k] = copy(value))),
    (o, k) => (Array.isArray(o) ? sorted(o.pop()) : delete o[k]),
    (o, k) => void (Array.isArray(o) || (o[k] ??= copy(value))),
    (_, __, tx) => tx.set(key, value, {}),
    (_, __, tx) => tx.deletePrefix(key),
  ])
}

/** Each step goes down a path for as long as it finds containers, and then looks or writes. */
function randomFunction(random: Random): Fn {
  const steps = Array.from({ length: 1 + random.below(3) }, () => ({
    path: [random.pick(keys), random.pick(names), random.pick(names)].slice(0, 1 + random.below(3)),
    step: random.chance(0.5) ? random.pick(looks) : randomWrite(random),
  }))
  const run: Fn = (state, tx) =>
    steps.map(({ path, step }) => {
      let [holder, depth]: [any, number] = [state, 0]
      while (depth < path.length - 1 && isContainer(holder[path[depth]!])) holder = holder[path[depth++]!]
      return [depth, Array.isArray(holder), step(holder, path[depth]!, tx)]
    })
  const toText = () => steps.map(({ path, step }) => `${JSON.stringify(path)} ${step}`).join('; ')
  return Object.assign(run, { toString: toText })
}

/** Returns a value that differs in one place. An object may become an array with the same first item. */
function altered(random: Random, value: any): unknown {
  if (!isContainer(value) || random.chance(0.15)) return random.pick([undefined, randomValue(random)])
  if (random.chance(0.15)) return Array.isArray(value) ? { ...value } : Object.values(value)
  if (Array.isArray(value)) return [...value, 1]
  const name = random.pick([...Object.keys(value), random.pick(names)])
  return copy({ ...value, [name]: altered(random, has(value, name) ? (value as Obj)[name] : undefined) })
}

function store(state: State, key: string, value: unknown, rev = 9) {
  if (value === undefined) state.delete(key)
  else state.set(key, { store: 'default', key, value, rev } as Entry)
}

const under = (state: State, prefix: string) => [...state.values()].filter(e => e.key.startsWith(prefix))

/** Returns the request and the results of functions that go in one transaction, or nothing if they cannot. */
function run(functions: Fn[], state: State, defaults: Obj) {
  const tx = new Transaction({
    entryAt: at => state.get(at.key),
    defaultAt: at => defaults[at.key],
    entriesUnder: at => under(state, at.key),
  })
  const core = { watch: { checkKey: () => undefined } } as unknown as Core
  const exists = (key: string) => tx.valueNow({ store: 'default', key }) !== undefined
  const list = (prefix: string) =>
    keys.filter(key => key.startsWith(prefix) && exists(key)).map(key => ({ key }) as Item)
  const results = functions.map(f => tx.run(() => f(...txArguments(core, tx, 'default', defaults, new Map(), list))))
  return tx.hasGuessed ? undefined : { results: sorted(results), body: JSON.parse(JSON.stringify(tx.encode())) }
}

/** Applies a JSON patch as the servers do, or returns `undefined` if they refuse it. */
function patched(value: unknown, steps: Clause[]): unknown {
  const root = copy({ value })
  for (const step of steps) {
    const path: string[] = `value${step.path}`.split('/')
    const last = path.pop()!
    const child = (o: any, k: string) => (isContainer(o) && Object.keys(o).includes(k) ? (o as Obj)[k] : undefined)
    const holder: any = path.reduce(child, root)
    const old = child(holder, last)
    if (step.op === 'test' || step.op === 'absent') {
      if (step.op === 'test' ? !equal(old, step.value) : !isObject(holder) || old !== undefined) return undefined
    } else if (!isContainer(holder) || (step.op !== 'add' && old === undefined)) return undefined
    else if (Array.isArray(holder)) {
      if (!/^(0|-)$/.test(last)) return undefined
      const at = last === '-' ? holder.length : 0
      holder.splice(at, Number(step.op !== 'add'), ...(step.op === 'remove' ? [] : [step.value]))
    } else if (step.op === 'remove') delete (holder as Obj)[last]
    else put(holder as Obj, last, step.value)
  }
  return root.value
}

function holds(condition: Clause, state: State): boolean {
  const { key, prefix, count, max_rev, absent, rev, tests } = condition
  if (prefix !== undefined)
    return under(state, prefix).length === count && under(state, prefix).every(e => e.rev <= max_rev)
  const entry = state.get(key)
  if (!entry || absent) return !entry && !!absent
  return tests ? patched(entry.value, tests) !== undefined : entry.rev === rev
}

/** Returns the values after a transaction, or `undefined` if the servers refuse it. */
function apply(body: Clause, before: State) {
  const state = new Map(before)
  if (!(body.if ?? []).every((condition: Clause) => holds(condition, state))) return undefined
  for (const op of body.then as Clause[]) {
    if (op.if && !holds({ key: op.key, ...op.if }, state)) return undefined
    const value = op.do === 'patch' ? patched(state.get(op.key)?.value, op.ops) : op.value
    if (op.do === 'patch' && value === undefined) return undefined
    for (const { key } of op.key ? [op] : under(state, op.prefix)) store(state, key, value)
  }
  return sorted(keys.map(key => [state.has(key), state.get(key)?.value]))
}

test.each(seeds([1, 2]))('a request of seed %i passes only where its functions would do the same', seed => {
  const random = new Random(seed)
  const rounds = 5_000
  let passed = 0
  for (let round = 0; round < rounds; round++) {
    const functions = Array.from({ length: random.pick([1, 1, 2]) }, () => randomFunction(random))
    const defaults = random.chance(0.2) ? { k: randomValue(random) } : {}
    const first: State = new Map()
    for (const key of keys) if (random.chance(0.9)) store(first, key, randomValue(random, 3), 1)
    const sent = run(functions, first, defaults)
    if (!sent) continue
    const fail = (second: State, what: string) => {
      const example = JSON.stringify({ defaults, first: [...first], second: [...second], sent })
      expect.fail(`${what}: ${functions.join(' | ')}\n${example}`)
    }
    if (!apply(sent.body, first)) fail(first, 'it is refused on its own state')
    for (const key of [...keys, ...keys]) {
      const second = new Map(first)
      store(second, key, altered(random, first.get(key)?.value), 2)
      const effect = apply(sent.body, second)
      const again = effect && run(functions, second, defaults)
      if (!again) continue
      passed++
      if (again.results !== sent.results) fail(second, `the results there are ${again.results}`)
      if (apply(again.body, second) !== effect) fail(second, `the request there is ${JSON.stringify(again.body)}`)
    }
  }
  expect(passed).toBeGreaterThan(rounds) // conditions that never hold would prove nothing
})
