import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { startConclave } from '@conclave/testing'
import { expect, onTestFinished, test } from 'vitest'
import { binary } from '../../test/cluster.js'

const puts = Number(process.env.PUTS ?? 2_000)
// In CI, other tests may starve the process for longer than the default TTL.
const ttl = process.env.PUTS ? 15_000 : 120_000

test.each(['nodeFetch', 'fetch'])('many puts at once succeed with %s and 1,024 files', async client => {
  const { servers, key, stop } = await startConclave({ binary: binary(), nodes: process.env.PUTS ? 3 : 1 })
  onTestFinished(stop)
  const env = { CONCLAVE_SERVER: servers.join(), CONCLAVE_KEY: key.id, CONCLAVE_SECRET: key.secret }
  const command = [process.execPath, join(import.meta.dirname, 'many-puts.mjs'), client, `${puts}`, `${ttl}`]
  const { stdout } = await promisify(execFile)('/bin/sh', ['-c', 'ulimit -n 1024 && exec "$@"', 'sh', ...command], {
    env,
    timeout: 170_000,
  })
  console.log(`${puts} puts with ${client}: ${stdout}`)
  const { opened, once } = JSON.parse(stdout)
  expect(once).toBe(puts)
  expect(opened).toBeGreaterThan(0)
  expect(opened).toBeLessThan(puts / 3)
})
