import { execFile, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freePorts } from '../../test/cluster.js'

const run = promisify(execFile)
const dist = join(import.meta.dirname, '../dist')
const folder = mkdtempSync(join(tmpdir(), 'conclave-npm-'))
const env = { ...process.env, PATH: [join(folder, 'none'), process.env.PATH].join(delimiter) }
const conclave = join(folder, 'node_modules/.bin/conclave')

beforeAll(async () => {
  for (const name of readdirSync(dist)) {
    await run('npm', ['pack', '--pack-destination', folder], { cwd: join(dist, name) })
  }
  const packages = readdirSync(folder).map(name => join(folder, name))
  expect(packages).toHaveLength(2)
  mkdirSync(join(folder, 'none')) // as if there were no Go
  writeFileSync(join(folder, 'none/go'), '#!/bin/sh\nexit 127', { mode: 0o755 })
  await run('npm', ['install', '--offline', '--no-audit', '--prefix', folder, ...packages], { cwd: folder, env })
})
afterAll(() => rmSync(folder, { recursive: true }))

test('the packages run without Go', async () => {
  await expect(run('go', ['version'], { env })).rejects.toMatchObject({ code: 127 })
  const { stdout } = await run('npx', ['--no', 'conclave', 'version'], { cwd: folder, env })
  expect(stdout).toContain(`conclave ${readFileSync(join(dist, '../../../VERSION'), 'utf8').trim()},`)
  await expect(run(conclave, ['serve'], { env })).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--id'),
  })
})

test('dev serves, and a signal ends it with its nodes', async () => {
  const [http, peer] = await freePorts(2, 4)
  const dev = spawn(conclave, ['dev', '--http-port', `${http}`, '--peer-port', `${peer}`], { env, stdio: 'pipe' })
  const ended = new Promise(done => dev.on('exit', done))
  let output = ''
  const up = new Promise<void>(done => dev.stdout.on('data', d => (output += d).includes('Ctrl-C stops') && done()))
  await Promise.race([up, ended])
  expect(output).toContain('Three nodes are up')
  expect((await fetch(`http://127.0.0.1:${http}/readyz`)).ok).toBe(true)
  dev.kill('SIGINT')
  expect(await ended).toBe(0)
  await expect(fetch(`http://127.0.0.1:${http}/readyz`)).rejects.toThrow()
})

test('without the package of the platform, it says what is missing', async () => {
  const [platform] = readdirSync(join(folder, 'node_modules/@conclave'))
  rmSync(join(folder, 'node_modules/@conclave'), { recursive: true })
  await expect(run(conclave, ['version'], { env })).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`@conclave/${platform} is not installed`),
  })
})
