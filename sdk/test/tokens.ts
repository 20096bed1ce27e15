import { createHmac } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { WebSocketClass } from '../client/src/connection.js'
import { Cluster } from './cluster.js'

export const secret = 'a secret of the test, 32 bytes or more'

/** Starts a cluster that checks the tokens of `sign`. */
export async function clusterWithTokens(flags: string[] = []): Promise<Cluster> {
  const dir = mkdtempSync(join(tmpdir(), 'conclave-keys-'))
  writeFileSync(join(dir, 'secret'), secret)
  const roles = '[host, guest, viewer, server, operator]'
  writeFileSync(join(dir, 'keys.yaml'), `keys: [{id: app, secret_file: secret, roles: ${roles}}]`)
  const cluster = await Cluster.start(['--auth', 'jwt', '--keys', join(dir, 'keys.yaml'), ...flags])
  const stop = cluster.stop.bind(cluster)
  cluster.stop = () => stop().finally(() => rmSync(dir, { recursive: true, force: true }))
  return cluster
}

let issued = 0

/** Each call returns another token, as a backend does. */
export function sign(sub: string, role = 'guest', room = '*', seconds = 3600): string {
  const claims = { sub, role, room, jti: String(issued++), exp: Math.floor(Date.now() / 1000) + seconds }
  const parts = [{ alg: 'HS256', kid: 'app' }, claims]
  const text = parts.map(part => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
  return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`
}

/** Returns a socket class that replaces a token with an expired one, once `expire` has been called with it. */
export function expiring(Socket: WebSocketClass) {
  let old: string | undefined
  const WebSocket = class extends Socket {
    override send(text: string) {
      super.send(old ? text.replace(old, sign('anybody', 'guest', '*', -3600)) : text)
    }
  }
  const expire = (token: string) => {
    old = token
  }
  return { WebSocket, expire }
}

/** Sets the policy of some rooms, as an operator. */
export async function setPolicy(cluster: { servers: string[] }, rooms: string, policy: object) {
  const response = await fetch(`${cluster.servers[0]}/v1/policy?rooms=${rooms}`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${sign('ops', 'operator')}` },
    body: JSON.stringify(policy),
  })
  if (!response.ok) throw new Error(await response.text())
}
