import type { MessageOf, Room, TopicOf } from '@conclave/client'
import { useCallback, useEffect, useRef } from 'react'
import { useWatched } from './watch.js'

/** The hooks for live messages and kept ones. */
export function createMessageHooks<S extends object>(useRoom: () => Room<S>) {
  function useMessage(topic: string, listener: (data: any, from: any) => void) {
    const room = useRoom()
    const latest = useRef(listener)
    useEffect(() => {
      latest.current = listener
    })
    useEffect(() => room.onMessage(topic, (data, from) => latest.current(data, from)), [room, topic])
  }

  function useMessages<T extends TopicOf<S>>(topic: T) {
    const room = useRoom()
    const messages = useWatched(
      room,
      changed => room.onMessages(topic, changed),
      () => room.messages(topic),
      topic,
    )
    const send = useCallback(
      (data: MessageOf<S, T>) => {
        warnUnlessKept(room, topic)
        return room.send(topic, data, { echo: true })
      },
      [room, topic],
    )
    const remove = useCallback((id: string) => room.deleteMessage(topic, id), [room, topic])
    const hasOlder = useWatched(
      room,
      changed => room.onMessages(topic, changed),
      () => room.hasOlder(topic),
      topic,
    )
    const loadOlder = useCallback(() => room.loadOlder(topic), [room, topic])
    return { messages, send, remove, hasOlder, loadOlder }
  }

  return { useMessage, useMessages }
}

/** The topics of each room whose messages are checked. */
const checked = new WeakMap<object, Set<string>>()

/** If a topic keeps nothing, sending succeeds and the list stays empty, which would be hard to understand. */
function warnUnlessKept<S extends object>(room: Room<S>, topic: string) {
  const topics = checked.get(room) ?? new Set()
  if (topics.has(topic)) return
  checked.set(room, topics.add(topic))
  const stop = room.onEvent(e => {
    if (e.type !== 'message' || e.topic !== topic || e.from.peer !== room.self?.peer) return
    stop()
    if (e.id) return
    const option = `keep={{ ${JSON.stringify(topic)}: 100 }}`
    console.warn(`Conclave: useMessages stays empty: the topic is not kept. Set ${option}, or keep in the policy`)
  })
}
