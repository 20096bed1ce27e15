import { expect, test } from 'vitest'
import { Draft, type Patch, type PatchOp } from '../src/draft.js'
import { copy, equal, type Obj } from '../src/json.js'
import type { Entry } from '../src/replica.js'
import { Transaction } from '../src/transaction.js'

/** Applies a patch as the servers do, and returns `undefined` if a test fails. */
function apply(value: Obj, ops: PatchOp[]): Obj | undefined {
  const doc = copy(value)
  for (const op of ops) {
    const path = op.path
      .split('/')
      .slice(1)
      .map(s => s.replace(/~1/g, '/').replace(/~0/g, '~'))
    const last = path.pop()
    let at: any = { '': doc }
    for (const p of ['', ...path]) {
      at = at[p]
      if (typeof at !== 'object' || at === null || Array.isArray(at)) return undefined
    }
    if (op.op === 'test') {
      if (!equal(last === undefined ? doc : at[last], op.value)) return undefined
    } else if (op.op === 'remove') {
      if (!(last! in at)) return undefined
      delete at[last!]
    } else if (op.op === 'add') at[last!] = copy(op.value)
    else if (last! in at) return undefined
  }
  return doc
}

function draftOf(base: Obj, change: (d: any) => void, absentLeft = 2) {
  const draft = new Draft(base)
  change(draft.proxy)
  draft.settle()
  const patch: Patch = { tests: [], edits: [], dependsOnRevision: false, absentLeft }
  draft.addTo(patch, '')
  if (patch.dependsOnRevision) patch.tests.push({ op: 'test', path: '', value: base })
  return { draft, ops: [...patch.tests, ...patch.edits], tests: patch.tests }
}

test('an absent member is tested by itself, if the servers can do that', () => {
  const vote = (v: any) => Object.getOwnPropertyDescriptor(v, 'ada') ?? (v.ada = 'yes')
  expect(apply({ bob: 'no' }, draftOf({}, vote).ops)).toEqual({ bob: 'no', ada: 'yes' })
  expect(apply({ ada: 'no' }, draftOf({}, vote).ops)).toBeUndefined()
  expect(draftOf({}, vote, 0).tests).toEqual([{ op: 'test', path: '', value: {} }])
})

test('a key that is only read depends on the fields that were read', () => {
  const at = { store: 'default', key: 'poll' }
  const entry = () => ({ rev: 7, value: { ada: 'yes' } }) as Entry
  const tx = new Transaction({ entryAt: entry, defaultAt: () => undefined, entriesUnder: () => [] })
  tx.run(() => ((tx.key(at).get() as Obj).ada ??= 'yes'))
  expect(tx.encode().if).toEqual([{ ...at, tests: [{ op: 'test', path: '/ada', value: 'yes' }] }])
})

test('writes of different members do not depend on each other', () => {
  const { ops, tests } = draftOf({ bob: 'pasta' }, v => {
    v.ada = 'pizza'
  })
  expect(tests).toEqual([])
  expect(apply({ bob: 'soup' }, ops)).toEqual({ bob: 'soup', ada: 'pizza' })
})

test('a write depends on the members that were read', () => {
  const { ops } = draftOf({ a: 1, b: { 'x/y~': 1 }, c: 1 }, v => {
    v.a = v.b['x/y~'] + 1
  })
  expect(apply({ a: 5, b: { 'x/y~': 1 }, c: 7 }, ops)).toEqual({ a: 2, b: { 'x/y~': 1 }, c: 7 })
  expect(apply({ a: 1, b: { 'x/y~': 2 }, c: 1 }, ops)).toBeUndefined()
})

test('looking whether something is there is reading it', () => {
  const absent = draftOf({ a: 1 }, v => {
    if (!v.host) v.host = 'ada'
  })
  expect(apply({ a: 1, host: 'bob' }, absent.ops)).toBeUndefined()
  const present = draftOf({ host: { name: 'bob' }, n: 0 }, v => {
    if (v.host) v.n = 1
  })
  expect(apply({ n: 0 }, present.ops)).toBeUndefined()
  const listed = draftOf({ a: 1 }, v => {
    v.n = Object.keys(v).length
  })
  expect(apply({ a: 1, b: 2 }, listed.ops)).toBeUndefined()
})

test('an array counts as one member', () => {
  const { ops, draft } = draftOf({ list: [1, 2], n: 1 }, v => {
    v.list.push(3)
  })
  expect(draft.value()).toEqual({ list: [1, 2, 3], n: 1 })
  expect(apply({ list: [1, 2], n: 2 }, ops)).toEqual({ list: [1, 2, 3], n: 2 })
  expect(apply({ list: [9], n: 1 }, ops)).toBeUndefined()
})

test('a draft behaves like the object itself, whatever a function does with it', () => {
  let seed = 7
  const random = (n: number) => (seed = (seed * 48271) % 2147483647) % n
  const names = ['a', 'b', 'c']
  const value = (depth: number): unknown =>
    [
      () => random(3),
      () => null,
      () => 'x',
      () => [random(3), { a: 1 }],
      () => (depth ? Object.fromEntries(names.slice(random(3)).map(k => [k, value(depth - 1)])) : {}),
    ][random(5)]!()
  for (let round = 0; round < 1000; round++) {
    const base = Object.fromEntries(names.map(k => [k, value(3)]))
    const steps = Array.from(
      { length: 1 + random(6) },
      () => [random(7), names[random(3)]!, names[random(3)]!, value(2)] as const,
    )
    const change = (o: any) =>
      steps.map(([step, k, l, v]) => {
        const inner = typeof o[k] === 'object' && o[k] !== null ? o[k] : o
        switch (step) {
          case 0:
            return void (inner[Array.isArray(inner) ? 0 : l] = copy(v))
          case 1:
            return void (Array.isArray(inner) ? inner.pop() : delete inner[l])
          case 2:
            return copy(inner)
          case 3:
            return void (o[l] = inner === o ? 1 : copy(inner))
          case 4:
            return Object.keys(inner).sort()
          case 5:
            return l in inner
          default:
            return Array.isArray(inner) ? inner.push(1) : inner[l] === undefined ? 0 : copy(inner[l])
        }
      })
    const model = JSON.parse(JSON.stringify(base))
    const modelled = change(model)
    let returned: unknown
    const { draft, ops } = draftOf(base, v => {
      returned = change(v)
    })
    expect({ round, returned, value: draft.value() }).toEqual({ round, returned: modelled, value: model })
    expect({ round, value: apply(base, ops) }).toEqual({ round, value: model })
  }
})

test('what a function has assigned can be changed there, or in the draft, but not in both', () => {
  const own: Obj = { tags: [] }
  const run = (change: (d: any) => void) => {
    const draft = new Draft({})
    change(draft.proxy)
    draft.settle()
    own.late = true // the function is over
    const value = copy(draft.value())
    delete own.late
    return value
  }
  expect(
    run(d => {
      const item: Obj = (d.item = {})
      item.text = 'hello'
    }),
  ).toEqual({ item: { text: 'hello' } })
  for (let again = 0; again < 2; again++) {
    // A function may run several times, so what it does with the draft must not change the app's own object.
    const value = run(d => {
      d.item = own
      d.item.tags.push('new')
    })
    expect(value).toEqual({ item: { tags: ['new'] } })
  }
  const both = () =>
    run(d => {
      const item: Obj = (d.item = {})
      d.item.a = 1
      item.b = 2
    })
  expect(both).toThrow('item')
})
