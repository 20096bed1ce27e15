import { ask } from './ask.js'
import type { Core } from './core.js'
import { keptMessage, type Older } from './replica.js'
import type { MessageEvent } from './wire.js'

/** Puts the previous page of a topic before its list of kept messages. Calls that overlap share one request. */
export async function loadOlder(core: Core, topic: string, limit = core.watch.chosen.messages): Promise<void> {
  const older = core.replica.older.get(topic)
  if (older) await (older.loading ??= loadPage(core, topic, older, limit))
}

async function loadPage(core: Core, topic: string, older: Older, limit = 50): Promise<void> {
  // A response is not ordered with the events, so it may have a message whose deletion has already arrived.
  const deleted = (older.deleted = new Set())
  const request = { do: 'messages', topic, before: older.before, limit: Math.min(limit, 1000) } as const
  const { messages, next } = await ask(core, request).catch(e => {
    older.loading = older.deleted = undefined
    throw e
  })
  older.loading = older.deleted = undefined
  const { replica } = core
  // A snapshot has replaced the list, so this page may not connect to it.
  if (replica.older.get(topic) !== older) return loadOlder(core, topic, limit)
  const page = (messages as MessageEvent[]).map(keptMessage).filter(m => !deleted.has(m.id))
  replica.keptByTopic.set(topic, [...page, ...replica.keptOf(topic)])
  if (next) older.before = next
  else replica.older.delete(topic)
  core.emit(`kept ${topic}`)
}
