import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { startConclave } from '@conclave/testing'
import { build } from 'esbuild'
import { expect, onTestFinished, test } from 'vitest'
import { binary, deadServer, freePorts } from '../../test/cluster.js'

const workerConfig = (port: number) => `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [
    (name = "main", worker = (
      modules = [(name = "main.mjs", esModule = embed "main.mjs")], compatibilityDate = "2025-06-01")),
    (name = "internet", network = (allow = ["local"])),
  ],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "main")],
);`

/** For each runtime: the line that serves `serve` at `port`, and the arguments of its binary. */
const runtimes: Record<string, { main: string; args: string[] }> = {
  node: {
    main: `(await import('node:http')).createServer(async (body, out) => {
      const { method, headers, url } = body
      const response = await serve(new Request('http://127.0.0.1' + url, { method, headers, body, duplex: 'half' }))
      out.end(await response.text())
    }).listen(port, '127.0.0.1')`,
    args: ['main.mjs'],
  },
  bun: { main: "Bun.serve({ hostname: '127.0.0.1', port, fetch: serve })", args: ['main.mjs'] },
  deno: {
    main: "Deno.serve({ hostname: '127.0.0.1', port }, serve)",
    args: ['run', '--allow-net=127.0.0.1', 'main.mjs'],
  },
  workerd: { main: 'export default { fetch: serve }', args: ['serve', 'config.capnp'] },
}

// The other runtimes are large downloads. To run them too, put them in the PATH and set RUNTIMES=bun,deno,workerd.
test.each(process.env.RUNTIMES?.split(',') ?? ['node'])('a backend works on %s', async name => {
  const [port, hookPort] = (await freePorts(2)) as [number, number]
  const post = (path: string, init?: RequestInit) =>
    fetch(`http://127.0.0.1:${port}${path}`, { method: 'POST', ...init }).then(response => response.text())
  const received: string[] = []
  const relay = createServer(async (request, response) => {
    const headers = Object.entries(request.headers).filter(([header]) => header.startsWith('webhook-'))
    received.push(await post('/hook', { body: await text(request), headers: headers as [string, string][] }))
    response.end()
  }).listen(hookPort, '127.0.0.1')
  onTestFinished(() => void relay.close())
  const secret = `whsec_${Buffer.alloc(33, 7).toString('base64')}`
  const conclave = await startConclave({ binary: binary(), webhook: { url: `http://127.0.0.1:${hookPort}`, secret } })
  onTestFinished(conclave.stop)

  const cwd = mkdtempSync(join(tmpdir(), 'runtime-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const setup = { servers: [deadServer, ...conclave.servers], key: conclave.key, secret }
  const contents = `import { handle } from './everywhere.js'
    const port = ${port}, serve = request => handle(request, ${JSON.stringify(setup)});
    ${runtimes[name]!.main}`
  // With the neutral platform, the build fails if the package imports a module of Node.
  const options = { bundle: true, format: 'esm', platform: 'neutral', outfile: join(cwd, 'main.mjs') } as const
  await build({ ...options, stdin: { contents, resolveDir: import.meta.dirname }, external: ['node:http'] })
  writeFileSync(join(cwd, 'config.capnp'), workerConfig(port))
  const child = spawn(name, runtimes[name]!.args, { cwd, stdio: ['ignore', 'ignore', 'inherit'] })
  const ended = once(child, 'close')
  onTestFinished(async () => void (child.kill('SIGKILL') && (await ended)))

  const patience = { timeout: 120_000, interval: 200 }
  await expect.poll(() => post('/play'), patience).toBe('[3,true]')
  await expect.poll(() => received, patience).toContain('3')
})
