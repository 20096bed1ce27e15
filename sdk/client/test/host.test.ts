// What a host does, against real servers that check tokens.
import { expect, test } from 'vitest'
import { clusterWithTokens, setPolicy, sign } from '../../test/tokens.js'
import { stage, until } from './people.js'

const { address, enter } = stage(clusterWithTokens)
const as = (user: string, role = 'guest') => enter({ token: sign(user, role) })

test('end closes the room for everybody, after the earlier writes of the host', async () => {
  const [[host], [guest]] = [await as('eve', 'host'), await as('ada')]
  const results: unknown[] = []
  guest.onEvent(e => e.type === 'put' && results.push(e.value))
  await Promise.all([host.set('result', 5), host.end()])
  expect([host.status, host.error?.code]).toEqual(['closed', 'session_ended'])
  await until(() => guest.status === 'closed')
  expect([guest.error?.code, results]).toEqual(['session_ended', [5]])
  const [next] = await as('eve', 'host')
  expect(next.get('result')).toBeUndefined()
})

test('an end whose response is lost succeeds, and starts no new session', async () => {
  const [host, proxy] = await as('eve', 'host')
  const [observer] = await enter({ token: sign('bot', 'viewer'), observe: true })
  proxy.writeFaults.push('lose response')
  await host.end()
  expect([host.status, host.error?.code]).toEqual(['closed', 'session_ended'])
  expect(proxy.sent.filter(frame => frame.do === 'hello' && !frame.resume)).toHaveLength(1)
  await until(() => observer.session === null)
})

test('removePeer bans the user, unless bar is false', async () => {
  const [[host], [ada]] = [await as('eve', 'host'), await as('ada')]
  await host.removePeer(ada.self!.peer, { bar: false })
  expect(host.others).toEqual([])
  await until(() => ada.status === 'closed')
  const [again] = await as('ada')
  await host.removePeer(again.self!.peer)
  await expect(as('ada')).rejects.toMatchObject({ code: 'forbidden', details: { reason: 'barred' } })
  await expect(host.removePeer('pnobody')).rejects.toMatchObject({ code: 'not_found' })
})

test('setRole and removePeer apply in call order with writes and messages', async () => {
  const [[host, proxy], [ada], [bob]] = [await as('eve', 'host'), await as('ada'), await as('bob')]
  const seen: string[] = []
  const heard: unknown[] = []
  host.onEvent(e => seen.push(e.type === 'put' ? e.key : e.type))
  ada.onMessage('staff', n => heard.push(n))
  proxy.writeFaults.push('rate_limited', 'lose response') // the first write is retried, and then repeated
  await Promise.all([
    host.change('a', (n = 0) => n + 1),
    host.send('staff', 1, { to: { roles: ['host'] } }),
    host.setRole(ada.self!.peer, 'host'),
    host.send('staff', 2, { to: { roles: ['host'] } }),
    host.set('b', 1),
    host.removePeer(bob.self!.peer),
    host.set('c', 1),
  ])
  await until(() => ada.get('c'))
  expect([heard, ada.get('a')]).toEqual([[2], 1])
  expect(seen.slice(seen.indexOf('b'))).toEqual(['b', 'peer', 'c'])
})

test('a write after end is not applied, and a write after a refused call is', async () => {
  const [[host], [guest]] = [await as('eve', 'host'), await as('ada')]
  const keys: string[] = []
  guest.onEvent(e => e.type === 'put' && keys.push(e.key))
  const calls = [host.removePeer('pnobody'), host.set('early', 1), host.end(), host.set('late', 1)]
  const codes = await Promise.all(calls.map(call => call.catch(e => e.code)))
  expect(codes).toEqual(['not_found', undefined, undefined, 'session_ended'])
  await until(() => guest.status === 'closed')
  expect(keys).toEqual(['early'])
})

test('the error for a misspelled option of removePeer names bar', async () => {
  const [[host], [ada]] = [await as('eve', 'host'), await as('ada')]
  await expect(host.removePeer(ada.self!.peer, { ban: false } as object)).rejects.toThrow(/"ban".*: bar$/)
})

test('a client that counts peers is told when it lacks the right to', async () => {
  await setPolicy(address(), address().name, { roles: { host: { all: true }, muted: { join: true } } })
  const [host] = await as('eve', 'host')
  const [ada] = await enter({ token: sign('ada', 'host'), watch: { peers: 'count' } })
  const errors: string[] = []
  ada.onError(e => errors.push(`${e.code}: ${e.message}`))
  await until(() => ada.peerCount === 2)
  await host.setRole(ada.self!.peer, 'muted')
  await until(() => ada.peerCount === 1)
  expect(errors).toEqual(['forbidden: peerCount needs the right peers'])
})

test('a guest can do none of this until setRole makes it a host', async () => {
  const [[host], [ada]] = [await as('eve', 'host'), await as('ada')]
  const [eve, own] = [host.self!.peer, ada.self!.peer]
  for (const call of [() => ada.end(), () => ada.removePeer(eve), () => ada.setRole(own, 'host')]) {
    await expect(call()).rejects.toMatchObject({ code: 'forbidden' })
  }
  expect(ada.status).toBe('connected')
  await host.setRole(own, 'host')
  await until(() => ada.self?.role === 'host')
  await ada.setRole(eve, 'guest')
  await expect(host.end()).rejects.toMatchObject({ code: 'forbidden' })
  await expect(ada.setRole(eve, 'hots')).rejects.toThrow(/role/)
  await ada.end()
})

test('a peer that loses the right to a tally while it is disconnected does not keep the old counts', async () => {
  const roles = { host: { all: true }, muted: { join: true } }
  await setPolicy(address(), address().name, { roles })
  const [[host], [ada, proxy]] = [await as('eve', 'host'), await as('ada', 'host')]
  const totals: (number | undefined)[] = []
  const errors: string[] = []
  await host.set('vote/eve', 'soup')
  ada.onError(e => errors.push(e.code))
  ada.onTally('vote/', tally => totals.push(tally?.total))
  await until(() => totals.length)
  proxy.down = true
  proxy.cut()
  await host.setRole(ada.self!.peer, 'muted')
  proxy.down = false
  await until(() => errors.length)
  expect([errors[0], totals.at(-1)]).toEqual(['forbidden', undefined])
  await host.setRole(ada.self!.peer, 'host')
  await until(() => totals.at(-1) === 1)
})
