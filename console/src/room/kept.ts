import type { KeptMessage, Room } from '@conclave/client'

export interface Kept {
  topic: string
  message: KeptMessage
}

/** Follows the kept messages of all topics. `read` returns them newest first, and the same list until they change. */
export function followKept(room: Room, changed: () => void): { read(): readonly Kept[]; stop(): void } {
  const topics = new Map<string, () => void>()
  let list: Kept[] | undefined
  const forget = () => {
    list = undefined
    changed()
  }
  const stops = [
    room.onSnapshot(forget),
    room.onEvent(event => (event.type === 'session' || (event.type === 'message' && event.id)) && forget()),
  ]
  const collect = () => {
    for (const stop of topics.values()) stop()
    topics.clear()
    for (const topic of room.keptTopics()) topics.set(topic, room.onMessages(topic, forget))
    return [...topics.keys()]
      .flatMap(topic => room.messages(topic).map(message => ({ topic, message })))
      .sort((a, b) => Date.parse(a.message.at) - Date.parse(b.message.at))
      .reverse()
  }
  return {
    read: () => (list ??= collect()),
    stop() {
      for (const stop of [...stops, ...topics.values()]) stop()
    },
  }
}
