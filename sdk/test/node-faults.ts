import { type Cluster, sleep } from './cluster.js'
import type { Random } from './random.js'

/**
 * Kills and freezes nodes at random while `goesOn` says so, and leaves them all running. It never touches the node
 * `spared`, so that a witness there sees every event. Returns the faults, for the report of a failed run.
 */
export async function failNodes(cluster: Cluster, random: Random, spared: number, goesOn: () => boolean) {
  const others = cluster.servers.map((_, i) => i).filter(i => i !== spared)
  const faults: string[] = []
  for (await sleep(500 + random.below(1500)); goesOn(); await sleep(1000 + random.below(2000))) {
    const kills = random.chance(0.6)
    // Without both, there is no quorum.
    const victims = !kills && random.chance(0.3) ? others : [random.pick(others)]
    const ms = 300 + random.below(1500)
    faults.push(`${kills ? 'kill' : 'freeze'} ${victims.map(i => `n${i + 1}`)} for ${ms} ms`)
    await Promise.all(victims.map(i => (kills ? cluster.crash(i) : cluster.pause(i))))
    await sleep(ms)
    for (const i of victims) kills ? cluster.revive(i) : cluster.pause(i, false)
    await cluster.ready()
  }
  return faults
}
