import { ConclaveError, type MessageOf, type TopicOf } from '@conclave/client'
import { RoomApi } from './api.js'
import { hasCode } from './input.js'
import { lockLost, sessionOver } from './lease.js'
import { type ListenOptions, listen, type RoomMessage } from './listen.js'
import type { LockOptions } from './lock.js'
import { ServerRoom } from './room.js'
import type { RoomHandler } from './serve-rooms.js'
import type { AcquiredLock, HeldLock } from './store.js'
import { atMost } from './time.js'
import type { Transport } from './transport.js'

/** The handle of a handler of `serveRooms`. */
export interface ServedRoom<S extends object = Record<string, any>> extends HeldLock<S> {
  /**
   * Yields the messages of a topic, once each and in order, over a connection of its own. It begins with those that
   * the topic keeps. Without kept messages, whatever was sent before the call is missed. Ephemeral ones are left out.
   *
   * It throws the signal's reason when the handler must stop, and ends if the handler has ended its room.
   */
  listen<T extends TopicOf<S>>(
    topic: T,
    options?: ListenOptions,
  ): AsyncGenerator<RoomMessage<MessageOf<S, T>>, void, undefined>
}

/** When a room without a handler goes first, and when an obstacle is logged, in milliseconds. */
export const overdueAfter = 10_000
/** How long a handler may go on after it has ended its room. */
const afterOwnEnd = 30_000
/** Bounds the read that tells an ended room from a lost lock. */
const longestLookup = 1_000

export const saysRoomEnded = (error: unknown): boolean => hasCode(error, 'no_session', 'session_ended')

/** Returns the errors that one stands for. Node's own functions wrap a signal's reason in an `AbortError`. */
const leavesOf = (error: unknown): unknown[] =>
  error instanceof AggregateError && error.errors.length
    ? error.errors.flatMap(leavesOf)
    : [Object(error).name === 'AbortError' ? (Object(error).cause ?? error) : error]

/**
 * A replica's turn in one room, from the request for its lock to the release. It decides when the handler must stop
 * (O2 of writing-a-client.md).
 */
export class Tenure {
  private readonly stopped = new AbortController()
  readonly signal = this.stopped.signal
  /** The room's session, for reads. */
  readonly room: ServerRoom
  private readonly api: RoomApi
  private key = ''
  private lock?: AcquiredLock<any>
  private state: 'held' | 'lost' | 'room ended' | 'ended by handler' = 'held'
  /** The handler's own requests to end the room that are in flight, and whether the room has ended meanwhile. */
  private ending = 0
  private sawEnd = false
  private isRunning = false
  /** From now on, a change that the handler has left behind gets `stale_fence` without any loss. */
  private isReleasing = false
  private timer?: ReturnType<typeof setTimeout>
  private failure?: { error: unknown }

  constructor(
    private readonly transport: Transport,
    private readonly name: string,
    private readonly session: string,
  ) {
    this.api = new RoomApi(transport, name, { session })
    this.room = new ServerRoom(this.api)
  }

  get isGranted(): boolean {
    return !!this.lock
  }

  get hasRoomEnded(): boolean {
    return this.state === 'room ended' || this.state === 'ended by handler'
  }

  async acquire(key: string, terms: LockOptions): Promise<void> {
    const around = <T>(send: () => Promise<T>, ends?: string) => this.change(send, ends === this.name)
    const room = new ServerRoom(this.api.holding({ owner: crypto.randomUUID(), grants: [], guards: [], around }))
    this.key = key
    this.lock = await room.acquire(key, { ...terms, passive: true, wait: 0, signal: this.signal })
    const { signal } = this.lock
    const onLoss = () => (saysRoomEnded(signal.reason.cause) ? this.roomEnded() : this.lose(signal.reason))
    if (signal.aborted) onLoss()
    else signal.addEventListener('abort', onLoss)
  }

  /** Calls the handler. It never rejects. */
  async run(handler: RoomHandler<any>): Promise<void> {
    const { signal } = this
    const { fence, store, room } = this.lock!
    const returned = new AbortController()
    const onEnd = () => this.roomEnded()
    const listener = { room: this.name, session: this.session, signal, returned: returned.signal, onEnd }
    const held: ServedRoom<any> = {
      fence,
      store,
      room,
      signal,
      listen: (topic, options) => listen(this.transport, listener, topic, options),
    }
    this.isRunning = true
    try {
      await handler(this.name, held, signal)
    } catch (error) {
      const isReason = (leaf: unknown) => signal.aborted && [leaf, Object(leaf).cause].includes(signal.reason)
      if (!leavesOf(error).every(isReason)) this.failure = { error }
    }
    this.isRunning = false
    clearTimeout(this.timer)
    returned.abort()
  }

  /**
   * Releases the lock, and logs the handler's failure. Only the release may show that a read has failed because the
   * room had ended.
   */
  async finish(): Promise<void> {
    this.isReleasing = true
    await this.lock?.release().catch(() => undefined) // it only repeats the loss
    if (!this.failure) return
    const { error } = this.failure
    const isGone = this.state === 'lost' || this.state === 'room ended'
    const reportsStop = (leaf: unknown) => hasCode(leaf, 'stale_fence', 'not_holder') || saysRoomEnded(leaf)
    if (isGone && leavesOf(error).every(reportsStop)) return
    console.error('conclave: the handler of the room %s has failed:', JSON.stringify(this.name), error)
  }

  stop(reason: unknown): void {
    if (this.signal.aborted) return
    this.setTimer(overdueAfter, () => this.warn('its handler still runs 10 s after its stop, and keeps its place'))
    this.stopped.abort(reason)
  }

  /** Stops the handler, unless the end may be its own. */
  roomEnded(): void {
    this.sawEnd = true
    if (this.ending || this.state !== 'held') return
    this.state = 'room ended'
    this.stop(new ConclaveError('session_ended', sessionOver))
  }

  private lose(loss: ConclaveError): void {
    if (this.state !== 'held') return
    this.state = 'lost'
    console.warn('conclave: lost the room %s: %s', JSON.stringify(this.name), loss.message)
    this.stop(loss)
  }

  /** Sends a change of the handler. If it shows that the lock is gone, the handler is told before the change rejects. */
  private async change<T>(send: () => Promise<T>, endsRoom: boolean): Promise<T> {
    try {
      return await (endsRoom ? this.endRoom(send) : send())
    } catch (error) {
      const isNews = this.state === 'held' && !this.ending && !this.isReleasing
      if (isNews && hasCode(error, 'stale_fence')) await this.noteStaleFence(error)
      throw error
    }
  }

  private async endRoom<T>(send: () => Promise<T>): Promise<T> {
    this.ending++
    try {
      const result = await send()
      if (this.state === 'held') {
        this.state = 'ended by handler'
        if (!this.signal.aborted) this.setTimer(afterOwnEnd, () => this.stopAfterOwnEnd())
      }
      return result
    } finally {
      this.ending--
      if (this.sawEnd) this.roomEnded()
    }
  }

  private stopAfterOwnEnd(): void {
    this.warn('stopping its handler, which still runs 30 s after it has ended the room')
    this.stop(new ConclaveError('session_ended', sessionOver))
  }

  private async noteStaleFence({ details, message }: ConclaveError): Promise<void> {
    if (details.room !== this.name || details.store !== 'default' || details.key !== this.key) return
    const hasEnded = this.room.info().then(info => !info, saysRoomEnded)
    if (await atMost(longestLookup, hasEnded)) this.roomEnded()
    else this.lose(lockLost(this.key, message))
  }

  /** Replaces the timer of a handler that is running. */
  private setTimer(ms: number, ring: () => void): void {
    clearTimeout(this.timer)
    if (this.isRunning) this.timer = setTimeout(ring, ms)
  }

  private warn(text: string): void {
    console.warn('conclave: the room %s: %s', JSON.stringify(this.name), text)
  }
}
