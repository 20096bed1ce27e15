// The other tests use the package `ws`.
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { stage } from './people.js'

const { address } = stage()

test("with Node's own WebSocket, a write outlasts a short outage", async () => {
  const { name, servers } = address()
  const script = join(import.meta.dirname, 'outage.mjs')
  const { stdout } = await promisify(execFile)(process.execPath, [script, name, new URL(servers[0]!).port])
  expect(stdout).toBe('written\n')
})
