import { createHmac } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { findBinary } from './binary.js'
import { type Link, type LinkOptions, openLink } from './link.js'
import { checkOptions } from './options.js'
import { launch } from './process.js'

/** The options of {@link startConclave}. */
export interface StartOptions {
  /** The policy of all rooms: a file's path, YAML text, or an object. Default: the built-in roles. */
  policy?: string | object
  /** With `false`, clients need no tokens and may do everything. Default: `true`. */
  auth?: boolean
  /** The number of nodes. Three take a few seconds to start, and survive the loss of one. Default: 1. */
  nodes?: 1 | 3
  /** Sends webhooks to `url`, signed with `secret`. `file` is the webhook file of production, for its events. */
  webhook?: { url: string; secret: string; file?: string }
  /** Your app's directory, in which relative paths and the search for the binary begin. Default: the working one. */
  root?: string
  /** The path of the binary. Default: the result of {@link findBinary}. */
  binary?: string
  /** More flags of `conclave dev`, such as `['--data', '.conclave/data']`. */
  flags?: string[]
  /** Receives each line that `conclave dev` prints. */
  log?: (line: string) => void
  /** How long to wait for the nodes, in milliseconds. Default: 60,000. */
  timeout?: number
}

/** The optional claims of a test token. */
export interface TokenOptions {
  /** The rooms that the token is valid for. Default: all. */
  room?: string | string[]
  /** The name that others see. Default: the user's id. */
  name?: string
  /** Variables for the policy, such as `{ group: 'red' }`. */
  vars?: Record<string, string>
}

/** A running cluster. Its functions also work when they are destructured. */
export interface TestConclave {
  /** The URLs of the nodes, for the option `servers` of any client. */
  readonly servers: string[]
  /** The nodes, with the ids of their first processes. */
  readonly nodes: { id: string; url: string; pid: number }[]
  /** The key that signs tokens, for `@conclave/server`. Without `auth`, the nodes ignore tokens. */
  readonly key: { id: string; secret: string }
  /** Returns a token that is valid for 12 hours. The role may also be `server` or `operator`. */
  tokenFor(user: string, role: string, options?: TokenOptions): string
  /** Opens a connection that a test can delay and cut. Give its `servers` to one person's client. */
  link(options?: LinkOptions): Promise<Link>
  /** Stops the nodes and deletes their temporary data. They also stop when this process ends. */
  stop(): Promise<void>
}

/**
 * Starts a real node on a free port, and resolves when it is ready and has the policy. Each call starts a separate,
 * empty cluster, so test files can run in parallel.
 */
export async function startConclave(options: StartOptions = {}): Promise<TestConclave> {
  const known = ['auth', 'policy', 'nodes', 'webhook', 'root', 'binary', 'flags', 'log', 'timeout']
  checkOptions('startConclave', options, known)
  const { auth = true, nodes = 1, policy, webhook, flags = [], timeout = 60_000, log } = options
  const cwd = resolve(options.root ?? '.')
  const binary = options.binary ?? findBinary(cwd)
  const args = ['--nodes', `${nodes}`, '--http-port', '0', '--peer-port', '0', `--auth=${auth}`]
  if (webhook) args.push('--webhook', webhook.url, '--webhook-file', webhook.file ?? '')
  const { path, remove } = policyFile(policy)
  args.push('--policy', path, ...flags)
  // Every flag can also be set by a variable. Those of the user's shell are meant for another cluster.
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('CONCLAVE_'))
  const env = { ...Object.fromEntries(inherited), ...(webhook && { WEBHOOK_SECRET: webhook.secret }) }

  for (let attempt = 1; ; attempt++) {
    try {
      const { ready, stop } = await launch({ binary, args, cwd, env, timeout, log })
      const secret = ready.auth ? readFileSync(ready.auth.secret_file, 'utf8').trim() : 'unused'.repeat(6)
      const key = { id: ready.auth?.key ?? 'app', secret }
      const links: Link[] = []
      return {
        servers: ready.servers,
        nodes: ready.nodes,
        key,
        tokenFor(user, role, claims = {}) {
          checkOptions('tokenFor', claims, ['room', 'name', 'vars'])
          const { room = '*', name = user, vars } = claims
          const id = (role === 'operator' && ready.auth?.operator_key) || key.id
          return sign({ id, secret }, { sub: user, role, room, name, vars })
        },
        async link(options) {
          const link = await openLink(ready.servers, options)
          links.push(link)
          return link
        },
        async stop() {
          await Promise.all([stop().finally(remove), ...links.map(link => link.close())])
        },
      }
    } catch (error) {
      // Another process can take a free port in the moment before the node listens on it.
      if (attempt < 3 && /did not start.*listen/.test(String(error))) continue
      remove()
      throw error
    }
  }
}

/** Returns the path of a policy, which is a temporary file unless the policy was given as a path. */
function policyFile(policy: StartOptions['policy'] = '') {
  if (typeof policy === 'string' && !/\n|roles"?:/.test(policy)) return { path: policy, remove: () => undefined }
  const directory = mkdtempSync(join(tmpdir(), 'conclave-policy-'))
  const path = join(directory, 'policy.yaml')
  writeFileSync(path, typeof policy === 'string' ? policy : JSON.stringify(policy))
  return { path, remove: () => rmSync(directory, { recursive: true, force: true }) }
}

/** Unlike `signToken` of `@conclave/server`, this is synchronous, so that a test can call it in JSX. */
function sign(key: TestConclave['key'], claims: object): string {
  // A test may have replaced `Date`, but the nodes use the real time.
  const iat = Math.floor(realNow() / 1000)
  const signed = [
    { alg: 'HS256', kid: key.id },
    { ...claims, iat, exp: iat + 12 * 3600 },
  ]
    .map(part => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  return `${signed}.${createHmac('sha256', key.secret).update(signed).digest('base64url')}`
}

const realNow = Date.now
