// This client against the nodes of the release bc2f171, as during an upgrade.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { Cluster } from '../../test/cluster.js'
import { stage, until } from './people.js'

/** The first build of a release takes minutes, and Vitest fails a run whose worker is blocked for one. */
async function oldBinary(): Promise<string> {
  const { stdout } = await promisify(execFile)(join(import.meta.dirname, '../../../.ci/released'), ['0.3.0'])
  return join(stdout.trim(), 'conclave')
}

const program = await oldBinary()
const { enter } = stage(() => Cluster.start([], program))

test('what only shortens the stream works without the node knowing it', async () => {
  const watch = { keys: ['n', 'vote/*'], topics: ['chat'], peers: 'count', locks: 'own', interval: 100 } as const
  const [[ada], [bob]] = [await enter({ watch }), await enter()]
  const errors: unknown[] = []
  for (const room of [ada, bob]) room.onError(e => errors.push(e))
  await Promise.all([ada, bob].map(room => room.change('n', (n = 0) => n + 1)))
  await Promise.all([bob.set('vote/bob', 1), bob.set('other', 1)])
  await ada.transact((_, tx) => tx.deletePrefix('vote/'))
  expect([ada.get('n'), ada.entries('vote/'), ada.peerCount, await ada.read('other')]).toEqual([2, [], 2, 1])
  await ada.removePeer(bob.self!.peer)
  expect([ada.peerCount, errors]).toEqual([1, []])
})

test('a feature that the node lacks gives an error that says so, and fails no other write', async () => {
  const [ada] = await enter()
  const calls = [
    ada.transact((state, tx) => (state.count = tx.entries('vote/').length)),
    ada.transact(state => Object.keys(state)),
    ada.deleteMessage('chat', 'm1'),
    ada.setRole(ada.self!.peer, 'host'),
    ada.end(),
  ]
  await Promise.all([ada.set('n', 1), ...calls.map(call => expect(call).rejects.toThrow(/too old.*upgrade/))])
  expect([ada.status, ada.getState()]).toEqual(['connected', { n: 1 }])

  const errors: string[] = []
  ada.onError(e => errors.push(e.message))
  ada.onMessages('chat', () => undefined)
  ada.onTally('vote/', () => undefined)
  await until(() => errors.length === 2)
  expect(errors).toEqual([expect.stringMatching(/too old for kept_messages/), expect.stringMatching(/too old.*tally/)])
})
