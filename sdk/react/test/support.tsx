import { createHmac } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { act } from '@testing-library/react'
import { Component, type ReactNode } from 'react'
import { Cluster, sleep } from '../../test/cluster.js'

const secret = 'a secret of the test, 32 bytes or more'

/** Starts a cluster that checks the tokens of `sign`. */
export async function clusterWithTokens(): Promise<Cluster> {
  const dir = mkdtempSync(join(tmpdir(), 'conclave-keys-'))
  writeFileSync(join(dir, 'secret'), secret)
  writeFileSync(join(dir, 'keys.yaml'), 'keys: [{id: app, secret_file: secret, roles: [host, guest, viewer, server]}]')
  const cluster = await Cluster.start(['--auth', 'jwt', '--keys', join(dir, 'keys.yaml')])
  const stop = cluster.stop.bind(cluster)
  cluster.stop = () => stop().finally(() => rmSync(dir, { recursive: true, force: true }))
  return cluster
}

let issued = 0

/** Each call returns another token, as a backend does. */
export function sign(sub: string, role = 'guest', room = '*'): string {
  const claims = { sub, role, room, jti: String(issued++), exp: Math.floor(Date.now() / 1000) + 3600 }
  const parts = [{ alg: 'HS256', kid: 'app' }, claims]
  const text = parts.map(part => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.')
  return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`
}

/** Requests a room or a path below it, as a backend. */
export async function read(cluster: Cluster, room: string, path: string, method = 'GET'): Promise<any> {
  const headers = { Authorization: `Bearer ${sign('backend', 'server')}` }
  const response = await fetch(`${cluster.servers[0]}/v1/rooms/${room}${path && `/${path}`}`, { method, headers })
  if (!response.ok) throw new Error(`${room}/${path}: ${await response.text()}`)
  return response.json()
}

export const timeout = Number(process.env.UNTIL_MS ?? 60_000)

/** Waits for a condition, in steps that React sees. */
export async function until(condition: () => unknown) {
  const deadline = Date.now() + timeout
  for (let holds: unknown; ; await act(() => sleep(10))) {
    await act(async () => void (holds = await condition()))
    if (holds) return
    if (Date.now() > deadline) throw new Error(`still false: ${condition}; the page shows ${document.body.textContent}`)
  }
}

export class Boundary extends Component<{ children: ReactNode }, { error?: Error }> {
  override state: { error?: Error } = {}
  static getDerivedStateFromError = (error: Error) => ({ error })
  override render = () => (this.state.error ? `failed: ${this.state.error.message}` : this.props.children)
}
