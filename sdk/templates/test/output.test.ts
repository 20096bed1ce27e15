// A new user takes any warning or stack trace for a failure. Unlike the other tests of the apps, these run in CI.
import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { workbench } from './apps.js'

const { run, write } = workbench()
const apps = { react: '', livekit: '', next: '' }

beforeAll(async () => {
  for (const template of ['react', 'livekit', 'next'] as const) apps[template] = await write(template)
  await Promise.all([apps.react, apps.livekit].map(app => run(app, 'npm', 'install', '--no-audit', '--prefer-offline')))
  // Next.js is slow to install, and the app's tests use only packages that the React app has too.
  symlinkSync(join(apps.react, 'node_modules'), join(apps.next, 'node_modules'))
})

test.concurrent.each([
  ['react', 'build', 'built in'],
  ['react', 'test', 'passed'],
  ['livekit', 'build', 'built in'],
  ['next', 'test', 'passed'],
] as const)('%s: npm run %s prints no warning and no stack trace', async (template, script, success) => {
  const { stdout, stderr } = await run(apps[template], 'npm', 'run', script)
  expect(stderr).toBe('')
  expect(stdout).not.toMatch(/\(!\)|warning|^\s+at /im)
  expect(stdout).toContain(success)
})
