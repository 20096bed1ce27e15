import { act } from '@testing-library/react'
import { Component, type ReactNode } from 'react'
import { type Cluster, sleep } from '../../test/cluster.js'
import { sign } from '../../test/tokens.js'

export { clusterWithTokens, sign } from '../../test/tokens.js'

/** Requests a room or a path below it, as a backend. */
export async function read(cluster: Cluster, room: string, path: string, method = 'GET'): Promise<any> {
  const headers = { Authorization: `Bearer ${sign('backend', 'server')}` }
  const response = await fetch(`${cluster.servers[0]}/v1/rooms/${room}${path && `/${path}`}`, { method, headers })
  if (!response.ok) throw new Error(`${room}/${path}: ${await response.text()}`)
  return response.json()
}

export const timeout = 60_000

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
