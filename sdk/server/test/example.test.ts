import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { startConclave } from '@conclave/testing'
import { build } from 'esbuild'
import { expect, onTestFinished, test } from 'vitest'
import { binary } from '../../test/cluster.js'
import { createBackend } from '../src/index.js'

test('the example service elects one leader, lists its instances, limits a rate and follows a flag', async () => {
  const { servers, key, stop } = await startConclave({ binary: binary() })
  onTestFinished(stop)
  const entryPoints = [join(import.meta.dirname, '../examples/service.ts')]
  const { outputFiles } = await build({ entryPoints, bundle: true, format: 'esm', platform: 'node', write: false })
  const start = () => {
    const env = { CONCLAVE_SERVER: servers.join(), CONCLAVE_KEY: key.id, CONCLAVE_SECRET: key.secret }
    const child = spawn(process.execPath, ['--input-type=module'], { env, stdio: ['pipe', 'pipe', 'inherit'] })
    child.stdin.end(outputFiles[0]!.text)
    const ended = once(child, 'close')
    onTestFinished(async () => void (child.kill('SIGKILL') && (await ended)))
    const lines: string[] = []
    createInterface(child.stdout).on('line', line => lines.push(line))
    return { child, lines, name: `process ${child.pid}`, fence: () => Number(lines[0]?.split(' ').at(-1)) }
  }
  const backend = createBackend({ servers, key, timeout: 120_000 })
  const patience = { timeout: 60_000 }

  const first = start()
  await expect.poll(() => first.lines.join(), patience).toContain(`["${first.name}"],"checkout":false,"allowed":true`)
  const second = start()
  await backend.room('flags').set('checkout', true)
  const report = JSON.stringify({ instances: [first.name, second.name], checkout: true, allowed: false })
  await expect.poll(() => first.lines, patience).toContain(report)
  expect(second.lines).toEqual([])
  const [count] = await backend.room('limits').entries('ada/')
  expect(count).toHaveProperty('expires_at')

  first.child.kill('SIGKILL')
  await backend.room('services').breakLock('leader') // instead of waiting for its TTL and its delay
  await expect.poll(second.fence, patience).toBeGreaterThan(first.fence())
  expect(await backend.room('services').lockHolders('leader')).toMatchObject([{ data: second.name }])

  await backend.room('flags').end() // as a restore does
  await expect.poll(() => second.child.exitCode, patience).toBe(1)
})
