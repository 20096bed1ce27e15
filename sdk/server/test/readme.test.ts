import { join } from 'node:path'
import { startConclave } from '@conclave/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { binary } from '../../test/cluster.js'
import { compileReadme } from '../../test/readme.js'
import { createBackend } from '../src/index.js'

test('the samples of the README compile and run', async () => {
  const { servers, key, stop } = await startConclave({ binary: binary() })
  onTestFinished(stop)
  Object.assign(process.env, { CONCLAVE_SERVER: servers.join(), CONCLAVE_KEY: key.id, CONCLAVE_SECRET: key.secret })
  const realFetch = fetch
  vi.stubGlobal('fetch', async (url: string, init: RequestInit) =>
    url.startsWith(servers[0]!) ? realFetch(url, init) : new Response(`report on ${init.body}`),
  )
  await import(await compileReadme(join(import.meta.dirname, '..')))
  expect(await createBackend({ servers, key }).room('poll-7').get('report')).toBe('report on 6')
})
