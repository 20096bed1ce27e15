import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { startConclave } from '@conclave/testing'
import { describe, expect, onTestFinished, test } from 'vitest'
import { binary } from '../../test/cluster.js'

const puts = Number(process.env.PUTS ?? 2_000)
// In CI, other tests may starve the process for longer than the default TTL.
const ttl = process.env.PUTS ? 15_000 : 120_000

describe.each(['nodeFetch', 'fetch'])('with %s and 1,024 files', client => {
  async function run(program: string, calls: number, ...flags: string[]) {
    const { servers, key, stop } = await startConclave({ binary: binary(), nodes: process.env.PUTS ? 3 : 1 })
    onTestFinished(stop)
    const env = { CONCLAVE_SERVER: servers.join(), CONCLAVE_KEY: key.id, CONCLAVE_SECRET: key.secret }
    const command = [process.execPath, join(import.meta.dirname, program), client, `${calls}`, `${ttl}`, ...flags]
    const { stdout } = await promisify(execFile)('/bin/sh', ['-c', 'ulimit -n 1024 && exec "$@"', 'sh', ...command], {
      env,
      timeout: 170_000,
    })
    console.log(`${program} ${calls} with ${client}: ${stdout}`)
    const { opened, once } = JSON.parse(stdout)
    expect(once).toBe(calls)
    return opened
  }

  test('many puts at once succeed', async () => {
    expect(await run('many-puts.mjs', puts)).toBeLessThan(puts / 3)
  })

  test('4,000 locks at once succeed', async () => {
    expect(await run('many-locks.mjs', 4_000)).toBeLessThan(256)
  })

  test('more locks than files succeed without batches too', async () => {
    const opened = await run('many-locks.mjs', 1_200, 'singly')
    expect(opened).toBeGreaterThan(64)
  })
})
