import { isIPv4 } from 'node:net'
import { startConclave, type TestConclave } from '@conclave/testing'
import type { Plugin, PreviewServer, ViteDevServer } from 'vite'
import { sendToken, tokenRoute } from './token.ts'
import { userOf } from './user.ts'

// Vite loads this file again when it restarts. The nodes keep running until its last server closes.
const shared = globalThis as { conclave?: TestConclave; latestServer?: object }

/** Vite must not exit before the nodes have stopped, or the next start would find their ports in use. */
function stopNodesWith(server: ViteDevServer | PreviewServer, stopNodes: () => Promise<void>) {
  if (!shared.latestServer) process.on('SIGINT', () => stopNodes().then(() => process.exit()))
  shared.latestServer = server // a restart sets up the new server before it closes the old one
  const { close } = server
  server.close = async () => {
    await close()
    if (shared.latestServer === server) await stopNodes()
  }
}

/** Runs three nodes and the token route beside Vite. Production needs neither Vite nor this file. */
export function conclave(...flags: string[]): Plugin {
  async function serve(server: ViteDevServer | PreviewServer, host?: string | boolean) {
    const { CONCLAVE_HTTP_PORT = '7410', CONCLAVE_PEER_PORT = '7510' } = process.env
    const ports = ['--http-port', CONCLAVE_HTTP_PORT, '--peer-port', CONCLAVE_PEER_PORT]
    const { servers, key, tokenFor, stop } = (shared.conclave ??= await startConclave({
      root: server.config.root,
      nodes: 3,
      policy: 'policy.yaml',
      flags: ['--data', '.conclave/data', ...ports, ...lanFlags(host), ...flags],
      log: console.log,
    }))
    stopNodesWith(server, stop)
    console.log(`Conclave is ready: ${servers}`)
    const operator = tokenFor('developer', 'operator')
    console.log(`Conclave's console, signed in for 12 hours: ${servers[0]}/console/#/?token=${operator}`)
    console.log(`For the command line:\nexport CONCLAVE_SERVER=${servers} CONCLAVE_TOKEN=${operator}`)
    Object.assign(process.env, { CONCLAVE_SERVER: `${servers}`, CONCLAVE_KEY: key.id, CONCLAVE_SECRET: key.secret })
    server.middlewares.use('/api/token', (request, response, next) => tokenRoute(request, response).catch(next))
  }
  return {
    name: 'conclave',
    apply: () => !process.env.VITEST, // Vitest also reads vite.config.ts. Tests start their own node if they need one
    config: () => ({
      server: {
        watch: { ignored: ['**/.conclave/**'] },
        fs: { deny: ['.env', '.env.*', '*.{crt,pem}', '**/.git/**', '**/.conclave/**'] }, // these have secrets
      },
    }),
    configureServer(server) {
      // Whoever asks becomes a host, so this route must never exist in production.
      server.middlewares.use('/dev/host-token', (request, response, next) => {
        const user = userOf(request)
        sendToken(user && { ...user, role: 'host' }, response).catch(next)
      })
      return serve(server, server.config.server.host)
    },
    configurePreviewServer: server => serve(server, server.config.preview.host),
  }
}

/** If Vite's `--host` lets other devices load the page, they must reach the nodes too. */
export function lanFlags(host: string | boolean = false): string[] {
  if (!host || ['localhost', '127.0.0.1', '::1'].includes(`${host}`)) return []
  return isIPv4(`${host}`) && host !== '0.0.0.0' ? ['--lan-address', `${host}`] : ['--lan']
}
