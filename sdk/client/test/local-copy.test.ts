import { expect, test, vi } from 'vitest'
import { Replica } from '../src/replica.js'
import type { WireEvent } from '../src/wire.js'

const count = 2003 // a prime, so that every stride visits all keys
const name = (n: number) => `${10_000 + n}`
const write = (replica: Replica, type: string, key: string, store = 'default') =>
  replica.apply({ type, store, key, value: 1 } as WireEvent)

test('the places under a prefix follow puts and deletes in any order', () => {
  const replica = new Replica()
  const check = (prefix: string) => {
    const wanted = [...replica.entries.keys()].filter(place => place.startsWith(`default\0${prefix}`))
    expect(replica.placesUnder(`default\0${prefix}`).sort()).toEqual(wanted.sort())
  }
  const passes = { put: [1, 7], delete: [611, 1] }
  for (const stride of [1, count - 1, 389]) {
    for (const [type, factors] of Object.entries(passes)) {
      for (const factor of factors) {
        for (let step = 0; step < count; step++) {
          const key = name((step * stride * factor) % count)
          write(replica, type, key)
          if (step % 199 === 0) check(key.slice(0, 2 + (step % 4)))
        }
        check('1')
      }
    }
    write(replica, 'put', name(1), 'default2')
  }
})

test('only the first read of a prefix visits all keys, and a view of a store builds no index', () => {
  const replica = new Replica()
  for (let n = 0; n < 100; n++) write(replica, 'put', name(n))
  const scans = vi.spyOn(replica.entries, 'keys')
  expect(replica.placesUnder('default\0')).toHaveLength(100)
  expect(replica.placesUnder('default\u{0}1001')).toHaveLength(10)
  expect(scans).toHaveBeenCalledTimes(2)
  write(replica, 'put', '1001x')
  expect(replica.placesUnder('default\u{0}1001')).toHaveLength(11)
  expect(scans).toHaveBeenCalledTimes(2)
})
