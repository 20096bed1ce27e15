import { ManagedRoom } from './managed-room.js'
import { awaitsToken, type RoomRequest, sameRoom, sameSettings } from './request.js'

/** How long a room stays open without a provider. React may mount one again, or the next page may have its own. */
const leaveDelay = 1_000
/** How long a room that a render has created waits for React to commit that render. */
const commitTimeout = 10_000

/** Open rooms that no mounted provider uses, each with a function that cancels its leave. */
const idle = new Map<ManagedRoom, () => void>()
/** The provider that has acquired each room last. */
const owners = new WeakMap<ManagedRoom, RoomSlot>()

function keep(managed: ManagedRoom) {
  idle.get(managed)?.()
  idle.delete(managed)
}

function leaveAfter(delay: number, managed: ManagedRoom) {
  keep(managed)
  const leave = () => {
    idle.delete(managed)
    managed.leave()
  }
  const timer = setTimeout(leave, delay)
  idle.set(managed, () => clearTimeout(timer))
}

/** Leaves a room after the usual delay, or when its waiting writes have ended, if that is later. */
function leaveWhenSaved(managed: ManagedRoom) {
  keep(managed)
  const { room } = managed
  let isDue = false
  const leaveIfSaved = () => {
    if (!isDue || room.saving) return
    keep(managed)
    managed.leave()
  }
  const timer = setTimeout(() => {
    isDue = true
    managed.justReleased = false
    leaveIfSaved()
  }, leaveDelay)
  const stopListening = room.onSaving(leaveIfSaved)
  idle.set(managed, () => {
    clearTimeout(timer)
    stopListening()
  })
}

/** Reports whether a provider can go on as the peer of an idle room. */
function canTakeOver(managed: ManagedRoom, request: RoomRequest): boolean {
  const [before, now] = [managed.request.options, request.options]
  // Without a token or a ref, only the name tells two people apart.
  const samePerson = !!now.token || !!now.ref || now.name === before.name
  const open = (managed.ready || managed.room.saving) && managed.room.status !== 'closed'
  return open && samePerson && managed.serves(request) && sameSettings(managed.request, request)
}

/** The room of one provider, through changes of its props and through mounts and unmounts of its effects. */
export class RoomSlot {
  private current?: ManagedRoom
  /** A room that a render has created, and that has not connected yet. */
  private prepared?: ManagedRoom
  /** The rooms that this provider had before, and that may still have waiting writes. */
  private readonly earlier = new Set<ManagedRoom>()
  private stopWatching?: () => void
  /** The provider has had a room, so with `optional` its children are mounted. */
  used = false
  /** True from the provider's first commit until it is unmounted, also while it is hidden. */
  private inTree = false

  constructor(private readonly forceUpdate: () => void) {}

  /** Returns the cleanup function of an effect. */
  enterTree(): () => void {
    this.inTree = true
    return () => void (this.inTree = false)
  }

  // A room outlives its provider. By then, a test environment may have removed the window that React needs.
  private readonly rerender = () => void (this.inTree && this.forceUpdate())

  /** Returns the room for a request, if this provider has it. A render may call this. */
  find(request: RoomRequest): ManagedRoom | undefined {
    const sameLogin = (old: ManagedRoom) => old.knowsUser || Object.is(old.request.tokenKey, request.tokenKey)
    const own = [this.current, this.prepared].filter(managed => managed?.serves(request))
    const earlier = [...this.earlier].filter(old => sameLogin(old) && canTakeOver(old, request))
    // Children may write before `acquire`. Such a write would go ahead of the successor's older ones.
    return [...own, ...earlier].find(managed => !managed?.hasSuccessor)
  }

  /** Creates a room for children that cannot wait for an effect. It connects when `acquire` is called. */
  prepare(request: RoomRequest): ManagedRoom {
    const managed = (this.prepared = new ManagedRoom(request))
    managed.onChange = this.rerender
    leaveAfter(commitTimeout, managed)
    return managed
  }

  /** Keeps a prepared room while a committed render uses it: inside a hidden `Activity`, no `acquire` follows. */
  retain(managed: ManagedRoom | undefined): (() => void) | undefined {
    if (!managed || owners.has(managed)) return undefined
    keep(managed)
    return () => void (owners.has(managed) || leaveAfter(leaveDelay, managed))
  }

  /** Called when a render becomes visible. Its effects, and so `acquire`, may run only after the room's time is up. */
  cancelLeave(managed: ManagedRoom | undefined) {
    if (managed) keep(managed)
  }

  /** Makes sure that the requested room is open. It is called after each commit. */
  acquire(request: RoomRequest) {
    const before = this.current
    // If the room changes too, a missing token may only mean that the new room's own token is loading.
    const isLogout = before?.request.room === request.room && awaitsToken(request) && !awaitsToken(before.request)
    const managed = this.find(request) ?? this.takeOver(request) ?? new ManagedRoom(request)
    const isNew = managed !== this.current
    if (isNew) {
      this.release()
      if (before) this.earlier.add(before)
      this.earlier.delete(managed)
      this.current = managed
      const kept = [...idle.keys()].filter(old => old !== managed && old.released)
      managed.replace(kept.filter(old => sameRoom(old.request, request)))
      if (managed === this.prepared) this.prepared = undefined
    }
    this.stopWatching?.()
    this.used = true
    keep(managed)
    managed.onChange = this.rerender
    owners.set(managed, this)
    managed.update(request)
    for (const old of idle.keys()) old.justReleased &&= Object.is(old.request.tokenKey, request.tokenKey)
    for (const old of this.earlier) {
      if (old.request.user !== request.user) old.logOut()
      old.orphaned = !Object.is(old.request.tokenKey, request.tokenKey)
      if (!old.left && !isLogout && !old.hasOtherUserThan(managed)) continue
      this.earlier.delete(old)
      old.orphaned = true
      if (!old.left) leaveAfter(leaveDelay, old)
    }
    if (isNew) this.rerender()
  }

  /** Called when the provider is unmounted or hidden. From then on, it notices no change of user. */
  unmount() {
    for (const managed of [this.current, ...this.earlier]) if (managed) managed.orphaned = true
    this.release()
  }

  /** Lets go of the room. It is left once its writes have ended, unless this provider or another one acquires it. */
  private release() {
    const managed = this.current
    if (!managed || managed.left) return
    managed.released = managed.justReleased = true
    // Without a token, the room could never send its writes.
    if (managed.waitsForToken || managed.isLoggedOut) leaveAfter(leaveDelay, managed)
    else leaveWhenSaved(managed)
    // A provider that is shown again joins anew if its room has closed. Its children must not see the closed one.
    const leaveIfClosed = () => managed.room.status === 'closed' && !managed.refusal && managed.leave()
    this.stopWatching = managed.room.onStatus(leaveIfClosed)
    leaveIfClosed()
  }

  private takeOver(request: RoomRequest): ManagedRoom | undefined {
    const managed = [...idle.keys()].find(managed => !managed.lacksUser && canTakeOver(managed, request))
    if (!managed) return undefined
    owners.get(managed)?.lose(managed)
    managed.takeOver(request)
    return managed
  }

  /** This provider may only be hidden. If it is shown again, its children must not share the other one's peer. */
  private lose(managed: ManagedRoom) {
    this.earlier.delete(managed)
    if (this.current !== managed) return
    this.current = undefined
    this.stopWatching?.()
    this.rerender()
  }
}
