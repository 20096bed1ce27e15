import { expect, test } from 'vitest'
import { forgetGone, mostGone } from '../src/room/known.js'

test('a page that sees peers come and go for days keeps the present and the latest ones', () => {
  const known = new Map([['host', 'Ada']])
  const visits = 5 * mostGone
  let most = 0
  for (let i = 1; i <= visits; i++) {
    known.set(`p${i}`, 'Guest')
    forgetGone(known, [{ peer: 'host' }])
    most = Math.max(most, known.size)
  }
  expect(most).toBe(2 * mostGone + 1)
  expect([known.get('host'), known.has('p1'), known.has(`p${visits - mostGone + 1}`)]).toEqual(['Ada', false, true])
})
