import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { binary } from '../../test/cluster.js'
import { findBinary, type StartOptions, startConclave, type TestConclave } from '../src/index.js'

const directory = mkdtempSync(join(tmpdir(), 'testing-'))
afterAll(() => rmSync(directory, { recursive: true }))
afterEach(() => void vi.unstubAllEnvs())

async function start(options: StartOptions) {
  const conclave = await startConclave({ binary: binary(), ...options })
  onTestFinished(conclave.stop)
  return conclave
}

async function put({ servers }: TestConclave, key: string, token?: string) {
  const url = `${servers[0]}/v1/rooms/class/stores/default/keys/${encodeURIComponent(key)}?open_ms=60000`
  return (await fetch(url, { method: 'PUT', body: '1', headers: token ? { Authorization: `Bearer ${token}` } : {} }))
    .status
}

const policy = { roles: { teacher: { all: true }, student: { join: true, write: 'answer/$user' } } }
writeFileSync(join(directory, 'policy.yaml'), JSON.stringify(policy))

test.each([
  ['an object', policy],
  ['text', 'roles: {teacher: {all: true}, student: {join: true, write: answer/$user}}'],
  ['a file', 'policy.yaml'],
])('a node enforces a policy with its own roles, given as %s', async (_, policy) => {
  vi.stubEnv('CONCLAVE_DATA', join(directory, 'of another cluster'))
  const conclave = await start({ policy, root: directory })
  const { tokenFor } = conclave
  expect(await put(conclave, 'lesson', tokenFor('tom', 'teacher'))).toBe(201)
  expect(await put(conclave, 'answer/zoë', tokenFor('zoë', 'student'))).toBe(201)
  expect(await put(conclave, 'lesson', tokenFor('zoë', 'student'))).toBe(403)
  expect(await put(conclave, 'lesson', tokenFor('tom', 'teacher', { room: 'other' }))).toBe(403)
  expect(await put(conclave, 'lesson')).toBe(401)
  const headers = { Authorization: `Bearer ${tokenFor('eve', 'operator')}` }
  expect((await fetch(`${conclave.servers[0]}/v1/cluster`, { headers })).status).toBe(200)
  expect(existsSync(join(directory, 'of another cluster'))).toBe(false)
})

test('clusters run side by side, and are gone after stop', async () => {
  const both = await Promise.all([start({ auth: false }), start({ auth: false })])
  for (const conclave of both) expect(await put(conclave, 'k')).toBe(201)
  await both[0].stop()
  expect(() => process.kill(both[0].nodes[0]!.pid, 0)).toThrow('ESRCH')
  expect(await put(both[1], 'k')).toBe(200)
})

test('an error names its cause', async () => {
  await expect(start({ policy: { roles: { guest: { raed: true } } } })).rejects.toThrow('roles.guest.raed')
  await expect(start({ policy: 'missing.yaml' })).rejects.toThrow('missing.yaml')
  await expect(start({ binary: join(directory, 'none') })).rejects.toThrow('could not be started')
})

test('the binary is found above the app or in the PATH, and otherwise the error says how to get it', () => {
  const app = join(directory, 'monorepo/apps/web')
  vi.stubEnv('CONCLAVE', '')
  vi.stubEnv('PATH', join(directory, 'bin'))
  expect(() => findBinary(app)).toThrow(/go install.*apps\/web\/.conclave\/conclave$/s)
  for (const place of ['bin', 'monorepo/.conclave']) {
    const path = join(directory, place, 'conclave')
    mkdirSync(join(directory, place), { recursive: true })
    writeFileSync(path, '')
    chmodSync(path, 0o700)
    expect(findBinary(app)).toBe(path)
  }
  vi.stubEnv('CONCLAVE', directory)
  expect(() => findBinary(app)).toThrow('is not a file')
})

test('a misspelt option is refused', async () => {
  await expect(start({ polcy: 'policy.yaml' } as StartOptions)).rejects.toThrow('there is no option "polcy"')
})
