// The console as operators reach it in production, in Chromium and in Firefox: over TLS, at the admin port, and below
// the prefix of the nginx configuration that the manual prints.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { binary, freePorts } from '../../sdk/test/cluster.js'
import { type Engine, engines, type Tab } from '../../sdk/test/engines.js'

const nginx = '/usr/sbin/nginx'
if (!existsSync(nginx)) console.warn('The tests of the console behind a proxy are skipped: apt-get install nginx')

const folder = mkdtempSync(join(tmpdir(), 'console-deployed-'))
const children: ChildProcess[] = []
const [plain, plainPeer, split, splitPeer, admin, proxy] = (await freePorts(6)).map(
  port => `127.0.0.1:${port}`,
) as string[]

const conclave = (...args: string[]): string =>
  execFileSync(binary(), args, { cwd: folder, encoding: 'utf8', stdio: 'pipe' }).trim()
const operator = ['--keys', 'keys.yaml', '--key', 'ops', '--private-key', 'ops.key', '--user', 'eve']

async function run(address: string, program: string, ...args: string[]): Promise<void> {
  children.push(spawn(program, args, { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] }))
  const listens = async () => {
    const socket = connect(Number(address.split(':')[1]), '127.0.0.1')
    return once(socket, 'connect').finally(() => socket.destroy())
  }
  await vi.waitFor(listens, { timeout: 60_000 })
}

/** Starts a cluster of one node, with TLS and tokens. */
function serve(id: string, http: string, peer: string, ...flags: string[]): Promise<void> {
  const own = [
    '--id',
    id,
    '--data',
    id,
    '--http',
    http,
    '--peer',
    peer,
    '--cert',
    `${id}.pem`,
    '--bootstrap-expect',
    '1',
  ]
  const access = ['--auth', 'jwt', '--keys', 'keys.yaml', '--policy', 'policy.yaml', '--log-level', 'error']
  return run(http, binary(), 'serve', ...own, ...access, ...flags)
}

function startProxy(): Promise<void> {
  const site = readFileSync(join(import.meta.dirname, '../../deploy/proxies/nginx.conf'), 'utf8')
    .replaceAll(/n\d\.internal:7400/g, plain!)
    .replace('listen 443', `listen ${proxy}`)
    .replaceAll(/\/etc\/ssl\/rooms\.\w+/g, 'n1.pem')
    .replace('/etc/conclave/ca.crt', 'ca.crt')
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(kind => `${kind}_temp_path ${kind};`)
  const main = `daemon off; master_process off; pid nginx.pid; events {}`
  writeFileSync(join(folder, 'nginx.conf'), `${main} http { access_log off; ${temporary.join(' ')} ${site} }`)
  return run(proxy!, nginx, '-p', folder, '-c', 'nginx.conf', '-e', 'stderr')
}

beforeAll(async () => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519')
  writeFileSync(join(folder, 'ops.key'), privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 })
  writeFileSync(join(folder, 'ops.pem'), publicKey.export({ type: 'spki', format: 'pem' }))
  writeFileSync(join(folder, 'keys.yaml'), 'keys: [{id: ops, public_file: ops.pem, roles: [operator]}]')
  writeFileSync(join(folder, 'policy.yaml'), 'roles: {host: {all: true}}')
  conclave('cert', 'new', '--nodes', 'n1,n2', '--hosts', '127.0.0.1')
  await Promise.all([
    serve('n1', plain!, plainPeer!, '--cors-origin', `https://${proxy}`, '--trusted-proxies', '127.0.0.1/32'),
    serve('n2', split!, splitPeer!, '--admin', admin!),
  ])
  if (existsSync(nginx)) await startProxy()
  for (const server of [plain, split]) {
    await vi.waitFor(() => conclave('health', '--server', `https://${server}`, '--ca', 'ca.crt'), { timeout: 60_000 })
  }
})
afterAll(async () => {
  await Promise.all(children.map(child => child.kill() && once(child, 'exit')))
  rmSync(folder, { recursive: true })
})

/** Drives a page with the little that all browsers' drivers share. */
function userOf(tab: Tab) {
  const soon = (expression: string) => expect.poll(() => tab.run(expression), { message: expression })
  const find = (selector: string, text: string) =>
    `[...document.querySelectorAll('${selector}')].find(e => e.textContent.startsWith(${JSON.stringify(text)}))`
  return {
    sees: (text: string | RegExp) => soon('document.body.textContent').toMatch(text),
    clicks: (selector: string, text: string) =>
      soon(`(e => !!e && (e.click(), true))(${find(selector, text)})`).toBe(true),
    types: (name: string, text: string) =>
      soon(`(e => !!e && (e.value = ${JSON.stringify(text)}, e.dispatchEvent(new Event('input', { bubbles: true }))))
        (document.querySelector('dialog [name=${name}]'))`).toBe(true),
  }
}

describe.for(engines.filter(({ name }) => name !== 'webkit'))('in $name', ({ name, isInstalled, start }) => {
  let engine: Engine
  beforeAll(async () => {
    if (isInstalled) engine = await start({ trustsAll: true })
  })
  afterAll(() => engine?.stop())

  test.for([
    { way: 'over TLS', server: `https://${plain}`, possible: true },
    {
      way: 'below the prefix of a proxy',
      server: `https://${proxy}/conclave`,
      possible: existsSync(nginx),
    },
    { way: 'at the admin port', server: `http://${admin}`, possible: true },
  ])('the console watches, changes and links to the manual $way', async ({ way, server, possible }, { skip }) => {
    if (!isInstalled || !possible) skip()
    const room = `${name}/${way}`
    const trust = server.startsWith('https') ? ['--ca', 'ca.crt'] : []
    const token = conclave('token', 'new', ...operator, '--role', 'operator')
    const command = (...args: string[]) => conclave(...args, '--server', server, ...trust, '--token', token)
    command('room', 'open', room)
    const tab = await engine.open(conclave('console', room, '--print', '--server', server, ...trust, ...operator))
    const { sees, clicks, types } = userOf(tab)
    await sees('Live on')
    command('put', room, 'a/b', '"from outside"')
    await sees(/created a\/b.*from outside/)

    await clicks('button', 'Allow changes')
    await clicks('button', 'Add a key')
    await types('key', 'c/d')
    await types('value', '12345678901234567891')
    await clicks('dialog button', 'Add')
    await sees(/c\/d is added.*12345678901234567891/)
    expect(command('get', room, 'c/d')).toContain('12345678901234567891')

    await clicks('nav a', 'Cluster')
    await sees(/leads, and no voter may fail now.*Memory/)
    await clicks('nav a', 'Policies')
    await sees(/set at revision.*Nothing is revoked/)
    await clicks('nav a', 'Webhooks')
    await sees('There are no webhooks')
    await sees('Manual')
    const manual = `fetch(document.querySelector('nav a[target]').href).then(r => \`\${r.status} \${r.url}\`)`
    expect(await tab.run(manual)).toBe(`200 ${server}/docs/`)
    await tab.close()
  })

  test.skipIf(!isInstalled)('the port for clients names the admin port instead of serving the console', async () => {
    const tab = await engine.open(`https://${split}/docs/`)
    expect(await tab.run(`fetch('/console/').then(r => r.text())`)).toContain('at its --admin address')
    await tab.close()
  })
})
