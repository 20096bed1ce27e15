import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'

/** Extracts the built client of a commit, and returns its file. */
function clientOf(commit: string): string {
  const dir = join(import.meta.dirname, 'node_modules', '.cache')
  mkdirSync(dir, { recursive: true })
  writeFileSync(join(dir, 'client.mjs'), execFileSync('git', ['show', `${commit}:sdk/built/packages/client/index.js`]))
  return join(dir, 'client.mjs')
}

// CLIENT_FROM=bc2f171 runs the tests of the public API against the client of that commit.
const from = process.env.CLIENT_FROM

export default defineConfig({
  resolve: { alias: from ? [{ find: /^(\.\.\/)+src\/index\.js$/, replacement: clientOf(from) }] : [] },
  test: { include: ['test/**/*.test.ts?(x)'], testTimeout: 180_000, hookTimeout: 180_000, fileParallelism: false },
})
