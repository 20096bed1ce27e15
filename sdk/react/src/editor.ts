import type { ConclaveError, HeldLock, Room, Store } from '@conclave/client'
import { authorsOf } from './authors.js'
import { internals } from './internals.js'
import { predecessorsDone } from './predecessors.js'

/** The lock is released after this long without input. */
const idleTimeout = 60_000
/** How long to wait for the lock. The previous editor may be leaving the field just now. */
const lockWait = 500
const retryDelay = 200

export interface EditorState {
  /** `waiting`: the lock is requested, or there is no connection to request it over. */
  phase: 'idle' | 'waiting' | 'editing'
  /** What was typed and is not confirmed by the servers yet. */
  draft?: string
  /** What was typed and cannot be saved. */
  rejected?: string
}

/** How a text field shows a shared value. */
export const asText = (value: unknown) =>
  value && typeof value === 'object' ? JSON.stringify(value) : String(value ?? '')

/**
 * Edits the text of one key under its lock. A draft outlives the focus, the component and outages. It ends in one of
 * two ways: the servers confirm it, or it becomes `rejected`.
 */
export class Editor {
  private state: EditorState = { phase: 'idle' }
  private readonly listeners = new Set<() => void>()
  /** The person is in the field, so the lock is kept also without a draft. */
  private active = false
  private idleTimer?: ReturnType<typeof setTimeout>
  /** The texts that the draft may overwrite: the one it started from, and those that this editor has sent since. */
  private replaceable = new Set<string>()
  /** While the lock is held: sends a text, and releases the lock if nothing is left to do. */
  private held?: { write(text: string): void; releaseIfDone(): void }
  private lastWrite?: Promise<void>
  /** When the lock was granted, the entry had a deadline or a binding, which `set` would clear. */
  private isTemporary = false

  constructor(
    private readonly room: Room<any>,
    private readonly key: string,
    private readonly store: Store<any> = room,
    private readonly storeName = 'default',
  ) {}

  getState = () => this.state

  subscribe = (listener: () => void) => {
    this.listeners.add(listener)
    return () => void this.listeners.delete(listener)
  }

  focus = () => {
    this.active = true
    clearTimeout(this.idleTimer)
    this.idleTimer = setTimeout(this.blur, idleTimeout)
    if (this.state.phase === 'idle') void this.run()
  }

  type(text: string) {
    const { refusal } = authorsOf(this.room)
    if (refusal) {
      // Such a room never connects, and a login replaces this editor along with its state.
      if (this.state.rejected === undefined) console.error(`${lossMessage(this.key)}: ${refusal.message}`)
      return this.set({ rejected: text })
    }
    if (this.state.draft === undefined) this.replaceable = new Set([asText(this.store.get(this.key))])
    authorsOf(this.room).addDraft(this.reject)
    this.set({ draft: text })
    this.held?.write(text)
    this.focus()
  }

  blur = () => {
    this.active = false
    clearTimeout(this.idleTimer)
    this.held?.releaseIfDone()
  }

  dismiss = () => this.set({ rejected: undefined })

  private set(change: Partial<EditorState>) {
    const hadDraft = this.state.draft !== undefined
    this.state = { ...this.state, ...change }
    const hasDraft = this.state.draft !== undefined
    // A draft that waits for the lock is no write yet, but closing the page would lose it.
    if (hasDraft !== hadDraft) internals(this.room).countDraft(hasDraft ? 1 : -1)
    if (!hasDraft) authorsOf(this.room).removeDraft(this.reject)
    for (const listener of this.listeners) listener()
  }

  /** If the field has gone, or goes with its room, nobody sees `rejected`. The console then reports the loss. */
  private readonly reject = () => {
    const mayBeUnseen = !this.listeners.size || (this.room.status === 'closed' && !this.room.error)
    const { draft, rejected } = this.state
    if (draft !== undefined && mayBeUnseen) console.error(lossMessage(this.key))
    this.set({ draft: undefined, rejected: draft ?? rejected })
  }

  private get hasWork() {
    return this.active || this.state.draft !== undefined
  }

  /** Acquires the lock, again after each outage, until the person has left the field and the draft is settled. */
  private async run() {
    this.set({ phase: 'waiting' })
    while (this.hasWork) {
      await this.lastWrite // the local copy shows a pending write, which would hide somebody else's text
      await connectedOrClosed(this.room)
      await predecessorsDone(this.room) // one of them may need the lock for its own draft
      if (!this.hasWork) break
      try {
        await this.store.lock(this.key, lock => this.edit(lock), { wait: lockWait })
      } catch (e) {
        if ((e as ConclaveError).code === 'stale_fence') continue // the lock was lost, and the draft needs it again
        if (this.isFinal(e as ConclaveError)) {
          this.active = false
          this.reject()
        } else await new Promise(resolve => setTimeout(resolve, retryDelay))
      }
    }
    this.set({ phase: 'idle' })
  }

  /** A wait for the lock also ends when the connection is slow or lost. That is no reason to give up the draft. */
  private isFinal({ code, retry }: ConclaveError): boolean {
    const { room } = this
    if (room.status === 'closed') return true
    if (code !== 'locked' && code !== 'lock_timeout') return retry === 'never'
    const holders = this.store.lockOf(this.key)?.holders
    return room.status === 'connected' && !!holders?.some(h => h.owner !== room.self?.peer)
  }

  /** Runs while the lock is held. The lock is released when the promise resolves. */
  private edit(lock: HeldLock): Promise<void> {
    return new Promise(resolve => {
      const release = () => {
        if (this.held !== held) return
        this.held = undefined
        this.set({ phase: 'waiting' })
        resolve()
      }
      const lost = () => {
        if (this.held === held) this.active = false // only a draft or new input is worth another acquire
        release()
      }
      const held = (this.held = {
        write: (text: string) => this.write(text, lost),
        releaseIfDone: () => void (this.hasWork || release()),
      })
      if (lock.signal.aborted) return lost()
      lock.signal.addEventListener('abort', lost, { once: true })
      const entry = this.room.allEntries().find(e => e.store === this.storeName && e.key === this.key)
      this.isTemporary = !!(entry?.expires_at || entry?.bound_to)
      this.set({ phase: 'editing' })
      const { draft } = this.state
      if (draft !== undefined) {
        const shared = asText(this.store.get(this.key))
        if (shared === draft || this.replaceable.has(shared)) held.write(draft)
        else this.reject() // somebody else has changed the text in the meantime
      }
      held.releaseIfDone()
    })
  }

  private write(text: string, lost: () => void) {
    this.replaceable.add(text)
    const settle = (error?: ConclaveError) => {
      if (this.lastWrite !== write) return
      if (error && this.room.status !== 'closed' && canRetry(error)) return lost()
      if (error) this.reject()
      else if (this.state.draft === text) this.set({ draft: undefined })
      this.held?.releaseIfDone()
    }
    const { store, key } = this
    const options = { deadline: Infinity }
    const sent = authorsOf(this.room).writeDraft(this.reject, () =>
      this.isTemporary
        ? store.transact(state => void Object.assign(state, { [key]: text }), options)
        : store.set(key, text, options),
    )
    const write: Promise<void> = sent.then(() => settle(), settle)
    this.lastWrite = write
  }
}

const lossMessage = (key: string): string =>
  `Conclave: what was typed for the key ${JSON.stringify(key)} could not be saved`

const canRetry = ({ code, retry }: ConclaveError) =>
  retry !== 'never' || code === 'stale_fence' || code === 'locked' || code === 'unknown_outcome'

function connectedOrClosed(room: Room<any>): Promise<void> {
  return new Promise(resolve => {
    const check = () => {
      if (room.status !== 'connected' && room.status !== 'closed') return
      stop()
      resolve()
    }
    const stop = room.onStatus(check)
    check()
  })
}
