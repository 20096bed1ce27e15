import { expect, test } from 'vitest'
import { clusterWithTokens, setPolicy, sign } from '../../test/tokens.js'
import { stage } from './people.js'

const { enter, address } = stage(clusterWithTokens)

test('a write may depend on a key that the write before it creates, although they are sent together', async () => {
  const write = ['q/*', { key: 'up/$user/*', exists: 'q/*' }]
  await setPolicy(address(), '*', { roles: { guest: { join: true, read: true, write } } })
  const [ada] = await enter({ token: sign('ada') })
  const results = await Promise.allSettled([ada.set('q/1', 'Why?'), ada.set('up/ada/1', true), ada.set('up/ada/2', true)])
  expect(results.map(r => r.status)).toEqual(['fulfilled', 'fulfilled', 'rejected'])
})
