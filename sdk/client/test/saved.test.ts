import { beforeEach, expect, test, vi } from 'vitest'
import { recall, store } from '../src/saved.js'

beforeEach(() => {
  const items = new Map<string, string>()
  vi.stubGlobal('sessionStorage', {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: (key: string, text: string) => items.set(key, text),
    removeItem: (key: string) => items.delete(key),
  })
})

test('people who differ only in their tokens are told apart', () => {
  for (const user of ['ada', 'zoë']) store('r', { resume: { session: 's', peer: user }, self: {}, user }, true)
  const token = (sub: string) => `x.${Buffer.from(JSON.stringify({ sub })).toString('base64url')}.x`
  const peers = ['eve', 'zoë', 'ada'].map(user => recall('r', {}).peerFor(token(user))?.resume?.peer)
  expect(peers).toEqual([undefined, 'zoë', 'ada'])
})

test('the only person of a page may come back under another name, also from an older client', () => {
  sessionStorage.setItem('conclave r', '{"resume":{"session":"s","peer":"p1"},"self":{"name":"Ada"}}')
  expect(recall('r', { name: 'Ada L.' }).peerFor()?.resume?.peer).toBe('p1')
  expect(recall('r', { name: 'Ada L.' }).peerFor()).toBeUndefined()
})
