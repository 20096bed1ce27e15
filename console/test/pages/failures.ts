import { expect } from 'vitest'
import { expectAccessible, open, part, press, sees, stage, switchToAct, test, type } from './shared.js'

test('a node that replays its log shows no writes', async () => {
  const { cluster } = stage
  await stage.api('PUT', '/v1/rooms/replayed/stores/default/keys/k?open_ms=600000', 0)
  await Promise.all(
    Array.from({ length: 300 }, (_, n) => stage.api('PUT', '/v1/rooms/replayed/stores/default/keys/k', n)),
  )
  await Promise.all([0, 1, 2].map(node => cluster.crash(node)))
  for (const node of [0, 1, 2]) cluster.revive(node)
  const commands = async () => {
    const headers = { Authorization: `Bearer ${stage.monitorSecret}` }
    const metrics = await (await fetch(`${cluster.servers[0]}/metrics`, { headers })).text()
    return Number(/^conclave_commands_total (.*)/m.exec(metrics)![1])
  }
  for (const server of cluster.servers.slice(0, 3)) {
    await expect.poll(async () => (await fetch(`${server}/readyz`)).status).toBe(200)
  }
  expect(await commands()).toBe(0)
  await sees(part(await open('cluster'), 'Writes'), /all nodes 0$/)
  await stage.api('DELETE', '/v1/rooms/replayed')
  expect(await commands()).toBe(1)
})

test('a room misses nothing when the leader is killed, and leads to another node when its own one is', async () => {
  const { cluster } = stage
  await expect.poll(async () => (await stage.status()).failure_tolerance).toBe(1)
  const leader = Number((await stage.status()).leader!.slice(1)) - 1
  const [own, third] = [(leader + 1) % 3, (leader + 2) % 3]
  const ada = await stage.join('storm', 'Ada', 'host', { servers: cluster.servers[third] })
  const page = await open('rooms/storm', { node: own })
  const timeline = part(page, 'Timeline')
  await sees(timeline, 'Ada joined')

  const writes = 30
  for (let n = 1; n <= writes; n++) {
    const written = ada.set('count', n)
    if (n === 10) cluster.kill(leader)
    await written
  }
  await sees(part(page, 'State'), new RegExp(`version ${writes}Ada.*${writes}$`))
  await sees(timeline, `${writes - 1}→${writes}`)
  const changes = new Set<string>()
  const list = timeline.getByRole('group')
  await expect
    .poll(async () => {
      for (const change of await timeline.locator('.changes').allTextContents()) changes.add(change)
      await list.evaluate(box => box.scrollTo(0, box.scrollTop < box.scrollHeight - 500 ? box.scrollTop + 400 : 0))
      return changes
    })
    .toEqual(new Set(Array.from({ length: writes }, (_, i) => (i ? `${i}→${i + 1}` : '1'))))

  await press(page.getByRole('link', { name: 'Cluster' }))
  await sees(page.getByRole('main'), `n${leader + 1}: nothing listens at`)
  await sees(page.getByRole('article', { name: `n${leader + 1}` }), 'not running')
  await sees(page.getByRole('main'), 'silent for at least') // the new leader has never heard from it
  await sees(page.getByRole('status'), 'no voter may fail now')
  await page.emulateMedia({ colorScheme: 'dark' })
  await expectAccessible(page)
  await page.goBack()
  await press(page.getByRole('link', { name: 'Policies' }))
  await switchToAct(page)
  const editor = page.getByLabel('The policy in YAML')
  await expect.poll(() => editor.isEditable()).toBe(true)
  await type(editor, 'roles: {} # mine')
  await page.goBack()
  await sees(page.getByRole('status'), /^Live on/)

  cluster.kill(own)
  await sees(page.getByRole('alert'), `n${own + 1} does not respond`)
  const way = page.getByRole('link', { name: `Continue on n${third + 1}` })
  expect(await way.getAttribute('href')).toBe(`${cluster.servers[third]}/console/#/rooms/storm`)
  expect(await page.getByRole('link', { name: /^Continue on/ }).count()).toBe(1)
  await expectAccessible(page)
  stage.leavesUnsaved = false
  const question = page.waitForEvent('dialog').then(dialog => dialog.dismiss().then(() => dialog.message()))
  await press(way)
  expect(await question).toBe(`Continue on n${third + 1}, and discard 1 policy draft?`)
  expect(page.url()).toContain(cluster.servers[own])
  stage.leavesUnsaved = true
  await press(way)
  await sees(page.getByRole('alert'), `n${third + 1} has no leader`)
  await sees(page.getByRole('main'), new RegExp(`own copy.*version ${writes}Ada.*${writes - 1}→${writes}`))
  await press(page.getByRole('link', { name: 'See why' }))
  await sees(page.getByRole('main'), 'No leader: 2 of 3 voters are needed, 1 responds.')

  cluster.revive(own)
  await page.goBack()
  await sees(page.getByRole('status'), /^Live on/)
  await sees(part(page, 'State'), `version ${writes}`)

  // The socket stays open for ten seconds without a leader. Only the node's probe can say this while it does.
  cluster.kill(own)
  await sees(page.getByRole('status'), `Not live. Waiting for n${third + 1}`)

  // With a majority back, the cluster's page has good news. It must not keep that when its own node dies.
  cluster.revive(own)
  await press(page.getByRole('link', { name: 'Cluster' }))
  await sees(page.getByRole('status'), 'leads, and')
  cluster.kill(third)
  await sees(page.getByRole('status'), 'health is unknown')
  expect(await page.getByRole('main').textContent()).not.toMatch(/leads|healthy|in step/)
})
