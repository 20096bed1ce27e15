import type { By, MessageOf, PeerOf, RoleOf, SendOptions, TopicOf } from '@conclave/client'
import type { RoomApi } from './api.js'
import { badRequest, copy, hasCode, segment } from './input.js'
import { type Checked, checkOptions } from './options.js'
import { ServerStore } from './store.js'

/** The settings of a new session. Durations are in milliseconds. */
export interface OpenOptions<S> {
  /** The first content of the default store. It is ignored if the room already has a session. */
  state?: Partial<S>
  /**
   * Makes the room persistent: it keeps its data when everybody has left. This also applies to a live session. Default:
   * the handle's `lasting`. A handle that has it refuses `false`, `linger` and `idleTimeout`.
   */
  lasting?: boolean
  /** With `lasting`: the inactivity that ends the session; 0 means never. Default: the profile's, or never. */
  silence?: number
  /** How long the data stays after the last peer has left. Default: 5 minutes. */
  linger?: number
  /** How long a peer without a connection stays in the room. Default: 15 seconds. */
  grace?: number
  /** Until the first peer joins, the session ends after this long without a write. Default: 5 minutes. */
  idleTimeout?: number
  /** The name of the limits profile. */
  profile?: string
  /** How many messages each topic keeps for late joiners, unless the policy says so. */
  keep?: Record<string, number | { messages: number; bytes?: number }>
}

/** A room's live session. */
export interface RoomInfo {
  room: string
  session: string
  started_at: string
  rev: number
  profile: string
  lasting?: boolean
  limits: Record<string, number>
  counts: { peers: number; stores: number; keys: number; bytes: number; locks: number }
}

const roomOf = (api: RoomApi) => new ServerRoom(api)

/** A room, with its default store. It holds no connection, so it is cheap to create one for each request. */
export class ServerRoom<S extends object = Record<string, any>> extends ServerStore<S> {
  readonly name: string
  readonly #api: RoomApi

  /** @internal */
  constructor(api: RoomApi) {
    super(api, 'default', roomOf)
    this.name = api.room
    this.#api = api
  }

  /** Returns another store of the room. */
  store<T extends object = Record<string, any>>(name: string): ServerStore<T> {
    segment('store', name)
    return new ServerStore<T>(this.#api, name, roomOf)
  }

  /** Starts a session unless the room has one, and returns its id. Writes to a room without one fail (`no_session`). */
  async open(options: OpenOptions<S> = {}): Promise<{ session: string }> {
    checkOptions('open', options, ['state', 'lasting', 'silence', 'linger', 'grace', 'idleTimeout', 'profile', 'keep'])
    const { state, silence, linger, grace, idleTimeout, ...rest } = options
    const times = { silence_ms: silence, linger_ms: linger, grace_ms: grace, idle_timeout_ms: idleTimeout }
    if (this.#api.options.lasting && (rest.lasting === false || linger !== undefined || idleTimeout !== undefined)) {
      throw badRequest(
        'open: the handle declares the room persistent, but lasting: false, linger and idleTimeout are for a temporary ' +
          'one; leave them out, or use a handle without lasting',
      )
    }
    const lasting = rest.lasting ?? this.#api.options.lasting
    const body = { ...rest, ...times, lasting, stores: state && { default: state } }
    const { session } = await this.#api.change<RoomInfo>({ method: 'PUT', body, returns: 'session' })
    return { session }
  }

  /** Describes the live session, or returns `undefined` if there is none. */
  info(): Promise<RoomInfo | undefined> {
    return this.#api.read('', 'session')
  }

  /**
   * Ends the session, which disconnects its peers and deletes its data. Reports whether there was one. With `session`,
   * it ends only that session and never a later one.
   */
  async end<O = unknown>(options?: Checked<{ session?: string }, O>): Promise<boolean> {
    checkOptions('end', options, ['session'])
    try {
      await this.#api.change({ method: 'DELETE', session: options?.session })
      for (const grant of this.#api.transport.grants) grant.endedHere ||= grant.room === this.name
      return true
    } catch (error) {
      if (hasCode(error, 'no_session', 'session_ended')) return false
      throw error
    }
  }

  /**
   * Sends a message to everybody in the room, or with `to` to some of them. An `ephemeral` one bypasses the log, opens
   * no room, and is never repeated after an unknown outcome. Those of one topic are sent one at a time, in order.
   */
  async send<T extends TopicOf<S>>(
    topic: T,
    data: MessageOf<S, T>,
    options: Pick<SendOptions, 'to' | 'ephemeral'> = {},
  ): Promise<void> {
    checkOptions('send', options, ['to', 'ephemeral'])
    const message = { topic, data: copy(data), to: structuredClone(options.to) }
    await (options.ephemeral ? this.#api.sendEphemeral(message) : this.#api.write({ do: 'send', ...message }))
  }

  /** Lists the messages that a topic keeps, oldest first. */
  async messages<T extends TopicOf<S>>(
    topic: T,
  ): Promise<{ id: string; data: MessageOf<S, T>; from: By & { name?: string }; at: string }[]> {
    type Stored = { id: string; data: MessageOf<S, T>; from: By; name?: string; at: string }
    const items = await this.#api.list<Stored>(`/messages/${segment('topic', topic)}`, 'messages')
    return items.map(message => ({ ...message, from: { ...message.from, name: message.name } }))
  }

  /** Deletes a kept message, if it still exists. */
  async deleteMessage(topic: TopicOf<S>, id: string): Promise<void> {
    await this.#api.write({ do: 'delete_message', topic, message: id })
  }

  /** Lists everybody in the room. */
  async peers(): Promise<PeerOf<S>[]> {
    return this.#api.list<PeerOf<S>>('/peers', 'peers')
  }

  /** Changes what others see of a peer. Fields that you leave out stay as they are. */
  async setPeer(peer: string, fields: Partial<Pick<PeerOf<S>, 'name' | 'ref' | 'data'>>): Promise<void> {
    checkOptions('setPeer', fields, ['name', 'ref', 'data'])
    await this.#api.change({ method: 'PATCH', path: `/peers/${segment('peer', peer)}`, body: copy(fields) })
  }

  /** Gives a peer's user another role until the session ends. */
  async setRole(peer: string, role: RoleOf<S>): Promise<void> {
    await this.#api.change({ method: 'PATCH', path: `/peers/${segment('peer', peer)}`, body: { role } })
  }

  /** Removes a peer, and bans its user unless `bar` is false. */
  async removePeer(peer: string, options: { bar?: boolean } = {}): Promise<void> {
    checkOptions('removePeer', options, ['bar'])
    await this.#api.change({ method: 'DELETE', path: `/peers/${segment('peer', peer)}`, query: options })
  }

  /**
   * Bans a user, who need not be in the room, and removes the user's peers. The ban lasts until the session ends, or for
   * 24 hours in a persistent room.
   */
  async ban(user: string): Promise<void> {
    await this.#api.change({ method: 'PUT', path: `/barred/${segment('user', user)}` })
  }

  /** Lets a user who was banned or removed come back. */
  async unban(user: string): Promise<void> {
    await this.#api.change({ method: 'DELETE', path: `/barred/${segment('user', user)}` })
  }
}
