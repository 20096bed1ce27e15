import type { By } from '@conclave/client'
import { badRequest, segment } from './input.js'
import { checkOptions } from './options.js'
import type { Transport } from './transport.js'
import { EventWatch, type FrameReader } from './watch-rooms.js'

/** The settings of `listen`. */
export interface ListenOptions {
  /** Skips the kept messages up to the one with this id, such as the last one that an earlier handler has answered. */
  after?: string
}

/** A message that `listen` yields. */
export interface RoomMessage<T = unknown> {
  /** Only kept messages have one. */
  id?: string
  data: T
  from: By & { name?: string }
  at: string
}

interface Listener {
  room: string
  session: string
  /** Aborts when the handler must stop. */
  signal: AbortSignal
  /** Aborts when the handler has returned. */
  returned: AbortSignal
  onEnd(): void
}

type Event = RoomMessage<any> & { type: string; state?: string; name?: string }

/** A frame of `GET /v1/rooms/{room}/events`. */
interface Frame {
  snapshot?: { session: string | null; messages?: Event[] }
  events?: Event[]
}

/** Ids are numbers in base 36. */
const isLater = (id: string, than: string) => (id.length === than.length ? id > than : id.length > than.length)

/** Checks the arguments at once, and connects when the loop begins (O7 of writing-a-client.md). */
export function listen(transport: Transport, listener: Listener, topic: string, options?: ListenOptions) {
  checkOptions('listen', options, ['after'])
  const after = options?.after ?? ''
  if (segment('topic', topic).includes('*')) throw badRequest('topic: must not have a "*"')
  if (typeof after !== 'string' || !/^(m[0-9a-z]+)?$/.test(after)) {
    throw badRequest(`after: ${JSON.stringify(after)} is not the id of a message`)
  }
  const { room, session, signal, returned } = listener
  const path = `/v1/rooms/${segment('room', room)}/events?type=message&topic=${segment('topic', topic)}&kept=true`
  const watch = new EventWatch(transport, room, path, messagesOf(session, after), AbortSignal.any([signal, returned]))
  return untilEnd(watch.updates(), listener)
}

async function* untilEnd(messages: AsyncIterable<RoomMessage<any> | 'ended'>, { signal, returned, onEnd }: Listener) {
  try {
    for await (const message of messages) {
      if (message === 'ended') break
      yield message
    }
  } catch (error) {
    if (error === returned.reason) return // a loop beside the handler must not end the process
    throw error
  }
  onEnd()
  signal.throwIfAborted()
}

/** A reset sends the kept messages again, so it remembers the last id. */
function messagesOf(session: string, after: string): FrameReader<Frame, RoomMessage<any> | 'ended'> {
  return {
    forgetPages() {},
    *receive({ snapshot, events }) {
      if (snapshot && snapshot.session !== session) yield 'ended'
      for (const { type, state, id, data, from, name, at } of snapshot?.messages ?? events ?? []) {
        if (type === 'session' && state === 'ended') yield 'ended'
        if (type !== 'message' || (id && !isLater(id, after))) continue
        after = id ?? after
        yield { id, data, from: { ...from, name }, at }
      }
    },
  }
}
