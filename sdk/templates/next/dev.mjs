// Runs three Conclave nodes and Next.js together. Production does not use this file.
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { createRequire } from 'node:module'
import { parseArgs } from 'node:util'
import { startConclave } from '@conclave/testing'

const { PORT = '3000', CONCLAVE_HTTP_PORT = '7410', CONCLAVE_PEER_PORT = '7510' } = process.env
const options = { port: { type: 'string', short: 'p', default: PORT }, lan: { type: 'boolean', default: false } }
const { values, positionals } = parseArgs({ options, allowPositionals: true })
const root = import.meta.dirname
const secret = `whsec_${randomBytes(33).toString('base64')}`
const ports = ['--http-port', CONCLAVE_HTTP_PORT, '--peer-port', CONCLAVE_PEER_PORT]

const conclave = await startConclave({
  root,
  nodes: 3,
  policy: 'policy.yaml',
  webhook: { file: 'webhook.yaml', url: `http://127.0.0.1:${values.port}/api/webhook`, secret },
  flags: ['--data', '.conclave/data', `--lan=${values.lan}`, ...ports],
  log: console.log,
}).catch(error => {
  console.error(error.message)
  process.exit(1)
})
for (const { id, url, pid } of conclave.nodes) console.log(`Conclave node ${id}: ${url}, pid ${pid}`)
const operator = conclave.tokenFor('developer', 'operator')
console.log(`Conclave's console, signed in for 12 hours: ${conclave.servers[0]}/console/#/?token=${operator}`)
console.log(`For the command line:\nexport CONCLAVE_SERVER=${conclave.servers} CONCLAVE_TOKEN=${operator}`)
if (values.lan) console.log(`On a phone, open http://${new URL(conclave.servers[0]).hostname}:${values.port}`)

// In production, `conclave init` writes the same variables to app.env.
const env = {
  ...process.env,
  CONCLAVE_SERVER: conclave.servers.join(),
  CONCLAVE_KEY: conclave.key.id,
  CONCLAVE_SECRET: conclave.key.secret,
  CONCLAVE_WEBHOOK_SECRET: secret,
}
const next = createRequire(import.meta.url).resolve('next/dist/bin/next')
const args = [...positionals, '--port', values.port, '--hostname', values.lan ? '0.0.0.0' : '127.0.0.1']
const app = spawn(process.execPath, [next, ...args], { cwd: root, env, stdio: 'inherit' })
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => app.kill(signal))
app.on('exit', code => conclave.stop().then(() => process.exit(code ?? 0)))
