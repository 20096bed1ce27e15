import { expect } from 'vitest'
import { freePorts } from '../../../sdk/test/cluster.js'
import { button, confirm, expectAccessible, open, part, press, sees, stage, switchToAct, test, type } from './shared.js'

test('a node is added, promoted, demoted and removed, and leadership moves, after the effect is said', async () => {
  const [port, peerPort] = await freePorts(2)
  const address = `127.0.0.1:${peerPort}`
  const n4 = stage.cluster.add(port!, address, stage.flags)
  const page = await open('cluster')
  const dialog = page.getByRole('dialog')
  const member = async (id: string) => (await stage.status()).members.find(member => member.id === id)
  await sees(page.getByRole('status'), /n\d leads, and 1 more voter may fail/)
  await sees(part(page, 'Connections'), /n1 \d+n2 \d+n3 \d+limit [\d,]+/)
  await switchToAct(page)
  await expectAccessible(page)

  const next = (await stage.status()).members.find(({ leader }) => !leader)!.id
  await press(button(page, `Hand over: ${next}`))
  await sees(dialog, 'The majority stays as it is')
  await confirm(page, `Transfer to ${next}`, { action: 'transfer_leadership', member: next })
  await expect.poll(async () => (await stage.status()).leader).toBe(next)

  await expect.poll(() => stage.cluster.log(n4)).toContain('listening')
  await press(button(page, 'Add a node'))
  await type(dialog.getByLabel('Id', { exact: true }), 'n4')
  await type(dialog.getByLabel('Peer address'), address)
  await sees(dialog, /Voters34Needed for a majority23/)
  await press(dialog.getByRole('checkbox'), 'Space')
  await sees(dialog, 'The majority stays as it is')
  await confirm(page, 'Add', { action: 'add_member', member: 'n4' })
  await expect.poll(() => member('n4')).toMatchObject({ voter: false, healthy: true, reach: 'reachable' })

  await press(button(page, 'Promote: n4'))
  await sees(dialog, /Voters34/)
  await expectAccessible(page)
  await confirm(page, 'Promote n4', { action: 'promote_member', member: 'n4' })
  await expect.poll(() => member('n4')).toMatchObject({ voter: true })
  await press(button(page, 'Demote: n4'))
  await confirm(page, 'Demote n4', { action: 'demote_member', member: 'n4' })
  await button(page, 'Promote: n4').waitFor()

  await press(button(page, 'Remove: n2'))
  await sees(dialog, /Remove n2 from the cluster\?.*the next failure stops all writes/)
  await stage.api('POST', '/v1/cluster/members/n4/promote') // so what the dialog has begun with is no longer true
  await press(button(dialog, 'Remove n2'))
  await sees(dialog.getByRole('alert'), 'The members have changed meanwhile')
  await page.keyboard.press('Escape')
  await button(page, 'Demote: n4').waitFor()
  await press(button(page, 'Remove: n4'))
  await confirm(page, 'Remove n4', { action: 'remove_member', member: 'n4' })
  await expect.poll(async () => (await stage.status()).members.map(({ id }) => id).sort()).toEqual(['n1', 'n2', 'n3'])
})
