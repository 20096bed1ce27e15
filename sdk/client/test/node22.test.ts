// Node 22 has a WebSocket of its own, which reports a refused connection with `error` and without `close`.
import { execFile } from 'node:child_process'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { stage } from './people.js'

const { address } = stage()

/** `.ci/toolchains node22` installs it. */
const node22 = process.versions.node.startsWith('22.')
  ? process.execPath
  : join(homedir(), '.cache/conclave/node22/bin/node')

test('with the WebSocket of Node 22, a write outlasts a short outage', async () => {
  const { name, servers } = address()
  const script = join(import.meta.dirname, 'outage.mjs')
  const { stdout } = await promisify(execFile)(node22, [script, name, new URL(servers[0]!).port])
  expect(stdout).toBe('22 written\n')
})
