import type { ConclaveError, Room } from '@conclave/client'
import { useEffect, useLayoutEffect, useMemo } from 'react'
import { createRoomHooks } from '../../src/index.js'

export interface State {
  /** The name of the room, as its pages believe. */
  home?: string
  /** The IDs of the writes that were applied. */
  log: string[]
  [note: `note/${number}`]: string | undefined
}

export const { RoomProvider, ...hooks } = createRoomHooks<State>()

/** What all tabs of a run have done and seen. */
export class History {
  readonly violations = new Set<string>()
  readonly steps: string[] = []
  readonly writes: { id: string; room: string; outcome: 'applied' | 'not applied' | 'unknown' }[] = []
  /** Every room that a page was given. */
  readonly rooms = new Set<Room<State>>()
  /** For each room, how many pages show that they hold its lock. */
  readonly holders = new Map<string, number>()
  notes = 0
}

/** What a mounted page shows and can do. */
export interface View {
  room: Room<State>
  self: ReturnType<typeof hooks.useSelf>[0]
  applied: ReadonlySet<string>
  note: { key: `note/${number}`; typed?: string }
  append(): void
  type(text: string): void
  lock: ReturnType<typeof hooks.useLock>
}

interface PageProps {
  history: History
  /** The room and the user that the provider was given in this render. */
  roomName: string
  user: string | undefined
  onView(view: View | undefined): void
}

/** A page that uses the hooks as an app does, and notes each broken promise that it can see. */
export function Page({ history, roomName, user, onView }: PageProps) {
  const room = hooks.useRoom()
  const [self] = hooks.useSelf()
  const [home, setHome] = hooks.useValue('home')
  const [, setLog] = hooks.useValue('log')
  const applied = hooks.useSelect(state => new Set(state.log))
  const lock = hooks.useLock('stage')
  // Nobody else edits this key, so no text may be rejected or lost.
  // biome-ignore lint/correctness/useExhaustiveDependencies: each room gets a new note
  const note = useMemo<View['note']>(() => ({ key: `note/${history.notes++}` }), [history, room])
  const { field, rejected } = hooks.useEditLock(note.key)

  const { violations } = history
  history.rooms.add(room)
  if (room.name !== roomName) violations.add('a page was rendered with the room of earlier props')
  if (home && home !== roomName) violations.add("a page has shown another room's data")
  if (self && self.user !== user) violations.add('a page was rendered as the user of an earlier token')
  if (rejected !== undefined) violations.add('text was rejected although nobody else edits')

  useEffect(() => {
    if (room.status === 'closed') violations.add('an effect ran with a closed room')
    setHome(roomName).catch(() => undefined)
  }, [room, roomName, setHome, violations])

  useLayoutEffect(() => {
    if (!lock.mine) return
    const count = (by: number) => history.holders.set(room.name, (history.holders.get(room.name) ?? 0) + by)
    if (count(1).get(room.name)! > 1) violations.add('two pages have shown the lock as theirs')
    return () => void count(-1)
  }, [lock.mine, room, history, violations])

  useLayoutEffect(() => {
    const append = () => {
      const write: History['writes'][0] = { id: `w${history.writes.length}`, room: roomName, outcome: 'unknown' }
      history.writes.push(write)
      setLog(log => void log.push(write.id)).then(
        () => (write.outcome = 'applied'),
        (e: ConclaveError) => e.retry === 'safe' && (write.outcome = 'not applied'),
      )
    }
    const type = (value: string) => {
      note.typed = value
      field.onFocus()
      field.onChange({ target: { value } } as Parameters<typeof field.onChange>[0])
      field.onBlur()
    }
    onView({ room, self, applied, note, append, type, lock })
    return () => onView(undefined)
  })
  return null
}
