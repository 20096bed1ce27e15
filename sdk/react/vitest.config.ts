import { execFileSync } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'

/** Extracts the built packages of a commit, and returns the entry point of this one. */
function hooksOf(commit: string): string {
  const dir = join(import.meta.dirname, 'node_modules', '.cache', commit)
  mkdirSync(dir, { recursive: true })
  const archive = execFileSync('git', ['archive', commit, 'built/packages'], { cwd: join(import.meta.dirname, '..') })
  execFileSync('tar', ['-x', '-C', dir], { input: archive })
  return join(dir, 'built/packages/react/index.js')
}

// CLIENT_FROM=COMMIT runs the tests against the hooks and the client of that commit.
const from = process.env.CLIENT_FROM

export default defineConfig({
  resolve: { alias: from ? [{ find: /^(\.\.\/)+src\/index\.js$/, replacement: hooksOf(from) }] : [] },
  test: { include: ['test/**/*.test.ts?(x)'], testTimeout: 180_000, hookTimeout: 180_000, fileParallelism: false },
})
