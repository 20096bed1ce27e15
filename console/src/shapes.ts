// The answers of the API, as far as the console reads them. api/openapi.yaml describes them.
import type { By, RoomEvent } from '@conclave/client'

export interface Caller {
  tokens: boolean
  user?: string
  role?: string
  expires_at?: string
  may: ('monitor' | 'inspect' | 'operate')[]
  /** The names and prefixes of the rooms that the token covers. */
  rooms?: string[]
  /** Users are refused in rooms without a policy. Otherwise the built-in roles apply there. */
  needs_policy?: boolean
  /** The limits of each profile, by its name. */
  profiles?: Record<string, Record<string, number>>
}

export interface Member {
  id: string
  peer_addr: string
  http_addr: string
  voter: boolean
  leader: boolean
  applied: number
  lag: number
  last_contact_ms: number
  disk_ms: number
  slow_ms?: number
  stopping?: boolean
  version: string
  healthy: boolean
  reach: string
  safe_to_stop: boolean | null
}

export interface Cluster {
  id: string
  leader: string | null
  term: number
  rev: number
  config_index: number
  failure_tolerance: number | null
  members: Member[]
  advice?: string[][]
  warnings?: string[]
}

export interface Totals {
  rooms: number
  bytes: number
  peers: number
}

export interface Point {
  at: string
  writes_per_s: number
  write_p99_ms?: number
  sockets: number
  memory_bytes?: number
}

export interface NodeChart {
  node: string
  console?: string
  max_sockets: number
  max_memory_bytes?: number
  points: Point[]
}

export interface Charts {
  nodes: NodeChart[]
  missing: string[]
  limits: Totals & { used: Totals }
}

export interface Load {
  name: string
  key?: string
  writes: number
  bytes: number
  sockets: number
}

export interface Top {
  tenants: Load[]
  rooms: Load[]
  users: Load[]
  addresses: Load[]
}

export interface RoomSummary {
  room: string
  session: string
  started_at: string
  peers: number
  bytes: number
  writes: number
  lasting?: boolean
}

export interface Rooms {
  rooms: RoomSummary[]
  total: number
}

export interface RoomInfo {
  session: string
  started_at: string
  profile: string
  lasting?: boolean
  ends_at?: string
  idle_timeout_ms?: number
  limits: { peers: number; session_bytes: number; keys_per_store: number; locks: number }
  counts: { peers: number; keys: number; bytes: number; locks: number }
}

/** Somebody who holds a lock or waits for it. */
export interface Owner {
  owner: string
  since: string
  name?: string
  user?: string
  peer?: string
  address?: string
  passive?: true
}

export interface Holder extends Owner {
  fence: number
  ttl_ms?: number
  expires_in_ms?: number
  data?: unknown
}

export interface Lock {
  store: string
  key: string
  mode: 'exclusive' | 'shared'
  permits: number
  holders: Holder[]
  queue: Owner[]
  delay_ends_in_ms?: number
}

export interface Locks {
  locks: Lock[]
  next?: string
}

/** An event with what only the history tells. */
type MessageDeleted = { type: 'message_deleted'; rev: number; topic: string; reason: string }

export type PastEvent = (RoomEvent | MessageDeleted) & {
  at?: string
  by?: By
  user?: string
  previous?: unknown
  denied?: 'revoked' | 'barred' | 'policy'
}

export interface History {
  events: PastEvent[]
  whole: boolean
  next?: number
  forgotten?: number
}

export interface Policy {
  rooms: string
  /** 0 for the built-in policy. */
  rev: number
  policy: object
  used?: Totals
}

/** It has either a user or a key. That of a leaked key has no times. */
export interface Revocation {
  user?: string
  key?: string
  at?: string
  until?: string
  leaked?: boolean
}

export interface Ban {
  user: string
  /** Only in a persistent room. */
  until?: string
}

export interface Remark {
  line: number
  text: string
}

export interface Rule {
  role: string
  actions: string[]
  allows: true | string | { store?: string; key?: string; topic?: string; value?: unknown; while?: object }
  path: string
  line: number
}

export interface PolicyCheck {
  problem?: Remark
  warnings?: Remark[]
  policy?: { roles: object }
  yaml?: string
  rules?: Rule[]
  reached?: { limit: keyof Totals; max: number; actual: number }[]
}

export interface PolicyTest {
  allowed: boolean
  line?: string
  reason?: string
}

export interface WebhookAnswer {
  at: string
  ok: boolean
  status?: number
  error?: string
}

export interface Webhook {
  name: string
  url: string
  key: string
  rooms: string
  events: string[]
  stores?: string[]
  paused: boolean
  waiting: number
  /** How many of those that wait have failed at their last attempt. */
  failing?: number
  waiting_since?: string
  bytes: number
  limit_bytes: number
  delivered: number
  dropped: { full: number; too_large: number; expired: number; gone: number; evicted?: number; at?: string }
  last?: WebhookAnswer
  /** The oldest that wait, if one webhook was asked for. */
  next?: { id: string; type: string; room: string; at: string; attempts?: number; last?: WebhookAnswer }[]
}

export interface RefusedWrite {
  at: string
  count: number
  session?: string
  user?: string
  peer?: string
  name?: string
  role?: string
  do: string
  store?: string
  key?: string
  topic?: string
  code: string
  message: string
  why?: string
}

export interface RefusedWrites {
  refusals: RefusedWrite[]
  missing: string[]
}

export interface SessionRecord {
  room: string
  session: string
  started_at: string
  present?: boolean
  ended_at?: string
  reason?: 'ended' | 'empty' | 'idle'
  ended_by?: string
  user_count?: number
  users?: { user: string; name?: string; first_at: string; last_at: string }[]
  more_users?: boolean
  webhooks?: {
    webhook: string
    state: 'waiting' | 'delivered' | 'gone' | 'expired' | 'dropped'
    last?: WebhookAnswer
  }[]
}

export interface Sessions {
  sessions: SessionRecord[]
  more?: boolean
}
