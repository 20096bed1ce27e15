import { ConclaveError, openRoom, type Room, type RoomOptions, tokenUser } from '@conclave/client'
import { authorsOf } from './authors.js'
import { namesUser, sameGrants, sameUser, userOf } from './claims.js'
import { internals } from './internals.js'
import { knownUserOf } from './known-users.js'
import { Predecessors } from './predecessors.js'
import { awaitsToken, type RoomRequest, sameJSON, samePlace } from './request.js'

/** How long the token function may take when it is asked who the user is. */
const tokenTimeout = 10_000
const tokenRetryDelay = 2_000
const nobodyLoggedIn = 'nobody is logged in: tokenUser is empty'

/**
 * A room that follows the props of a provider. It opens no socket before the first `update`, so a render may create
 * it. When it can no longer serve those props, it leaves, and the provider opens another one.
 */
export class ManagedRoom {
  readonly room: Room
  /** The first snapshot has arrived. */
  ready = false
  /** Why the servers have refused the join. */
  refusal?: unknown
  /** `leave` was called. Children must not get this room any more. */
  left = false
  /** The room was taken over from another provider, and the token function has not yet confirmed the user. */
  unverified = false
  /** No provider uses the room now. It may stay open for its waiting writes, but only as the same user. */
  released = false
  /** Its provider has unmounted or has another `tokenKey`, so anybody may be logged in now. */
  orphaned = false
  /** It was released less than a second ago, and no provider has had another `tokenKey` since. */
  justReleased = false
  /** While the token is loading: an observer without a token, which finds out whether the servers need one. */
  probe?: Room
  /** Called when one of the fields above changes. */
  onChange: () => void = () => undefined
  /** Call this when children have been mounted with the loaded room. Until then, it holds messages for them. */
  markRendered: () => void = () => undefined

  private started = false
  private probed = false
  /** Another room of the same name has replaced this one, which only sends its waiting writes. */
  private retired = false
  private readonly predecessors: Predecessors
  /** The rooms of the same name that providers have acquired since this one was released. */
  private readonly successors = new Set<ManagedRoom>()
  /** Children may write, although no token has been returned for their `tokenKey` yet. */
  private keyUnconfirmed = false
  private joinsWithoutToken = false
  /** The newest token of the app, and the newest that the servers were given. */
  private token?: string
  private presented?: string
  /** The token with which the room has last tried to join. */
  private tried?: string
  /** The `name` and `data` props that the servers were given. */
  private self: { name?: string; data?: unknown }
  /** The last error about another user's token that the console has shown. */
  private reportedMismatch?: string
  private syncing = false
  /** The error with which the token function has ended the room. */
  private stop?: ConclaveError
  private tokenCalls = 0
  private tokenChecks = 0
  private checkingToken = false
  /** Resumes the latest call of the room's token function, which waits for `update`. Earlier calls have timed out. */
  private resume?: () => void

  constructor(public request: RoomRequest) {
    // A room without a user never connects. As an observer, it leaves the peer of a reloaded page to the next room.
    const options = request.user === null ? { ...request.options, observe: true } : request.options
    this.self = { name: options.name, data: options.data }
    if (typeof options.token === 'string' && !this.mismatch(options.token)) this.token = options.token || undefined
    this.room = openRoom(request.room, { ...options, token: () => this.nextToken() } as RoomOptions<object>) as Room
    Object.assign(this.room, { rendered: new Promise<void>(resolve => (this.markRendered = resolve)) })
    authorsOf(this.room).setTokenKey(request.tokenKey)
    if (request.user === null) {
      const error = new ConclaveError('unauthenticated', nobodyLoggedIn)
      internals(this.room).endWrites(error)
      authorsOf(this.room).refusal = error
    } else if (request.user !== undefined) internals(this.room).expectUser(request.user)
    internals(this.room).explainMissingToken(() => this.whyNoToken())
    this.predecessors = new Predecessors(this.room)
    internals(this.room).setGate(() => {
      const reason = this.waitForUser() ?? this.predecessors.connectAll()
      return reason ? new ConclaveError('unavailable', reason, 'safe') : undefined
    })
    // A released room may get a late write, as from a debounce timer.
    this.room.onSaving(() => this.successors.forEach(next => next.replace([this])))
    this.room.ready.then(
      () => {
        this.ready = true
        void this.sync()
        this.onChange()
      },
      error => this.refuse(error),
    )
    // The room sees only a token function, and retries if its result is no token. A prop would stay the same.
    this.room.onStatus((_, { error }) => {
      this.leaveIfTokenIsNewer()
      const isNoToken = error?.code === 'unauthenticated' && /^(missing|malformed)$/.test(String(error.details.reason))
      const { token } = this.request.options
      if (!isNoToken || !token || typeof token === 'function' || this.ready) return
      this.refuse(new ConclaveError('unauthenticated', 'token: this is not a JSON Web Token', 'never', error.details))
      void this.room.leave()
    })
  }

  /** Reports whether this is the room that a request asks for, joined as the user that it asks for. */
  serves(request: RoomRequest): boolean {
    if (this.left || this.retired || !samePlace(this.request, request)) return false
    const { token } = request.options
    if (typeof token === 'function' || !this.token) return true
    return !!token && (!!this.mismatch(token) || this.accepts(token))
  }

  /** The provider has the prop `tokenUser`, so nothing is inferred from `tokenKey`. */
  get knowsUser(): boolean {
    return this.request.user !== undefined
  }

  get hasSuccessor(): boolean {
    return this.successors.size > 0
  }

  /** Reports whether this room and the other one are known to belong to different users. */
  hasOtherUserThan(other: ManagedRoom): boolean {
    if (this.knowsUser) return this.request.user !== other.request.user
    if (this.request.options.ref !== other.request.options.ref) return true
    return !!other.token && !this.isOwnUser(other.token)
  }

  /** The room has no token yet, and connects when it gets one. */
  get waitsForToken(): boolean {
    return this.request.user === null || (awaitsToken(this.request) && !this.joinsWithoutToken)
  }

  /** The room needs a token to know its user, and has never had one. */
  get lacksUser(): boolean {
    return !this.knowsUser && !!this.request.options.token && !this.token && !this.ready
  }

  /** The app has cleared its `tokenKey`, and has returned no token since. */
  get isLoggedOut(): boolean {
    return this.keyUnconfirmed && this.request.tokenKey == null
  }

  /** Retires released rooms of the same name as soon as they have waiting writes. Those are sent before this room's. */
  replace(rooms: ManagedRoom[]): void {
    if (this.request.user === null) return
    for (const old of rooms) {
      old.successors.add(this)
      old.onChange() // a hidden provider must take the room from its children
      if (!old.room.saving) continue
      old.retired = true
      this.predecessors.add({ room: old.room, connect: () => old.connectWith(this.request) })
    }
  }

  /** Applies the props of a committed render, which `serves` has accepted. */
  update(request: RoomRequest) {
    const { token } = request.options
    const recheck = this.started && !Object.is(request.tokenKey, this.request.tokenKey)
    const hadMismatch = this.mismatch(this.request.options.token)
    this.request = request
    if (request.user === null) return
    if (this.waitsForToken && !this.probed) this.probeServers()
    this.started = true
    this.released = this.orphaned = false
    this.successors.clear()
    if (typeof token === 'function') {
      this.keyUnconfirmed ||= recheck && !this.knowsUser
      if (recheck) void this.checkToken()
    } else if (!this.reportMismatch(token)) {
      if (hadMismatch) this.room.wake()
      if (this.stop && token) return this.leave()
      if (token && this.keyUnconfirmed) authorsOf(this.room).beforeTokenUse(token, request)
      this.tokenChecks++
      this.unverified = this.checkingToken = this.keyUnconfirmed = false
      this.token = token || undefined
    }
    this.unblock()
    void this.sync()
  }

  /** Applies the props of a provider that takes this room over. Its token function may be for another user. */
  takeOver(request: RoomRequest) {
    this.request = request
    if (typeof request.options.token !== 'function') return
    if (this.knowsUser) {
      if (this.token) void this.checkToken() // the role may have changed
      return
    }
    // Offline, the function cannot confirm the user. Children get the room anyway if `tokenKey` names its user.
    const trustsKey = this.room.status !== 'connected' && this.room.saving && namesUser(request.tokenKey, this.token)
    this.unverified = !trustsKey
    this.keyUnconfirmed ||= trustsKey
    void this.checkToken()
  }

  leave() {
    if (this.left) return
    this.left = true
    void this.probe?.leave()
    void this.room.leave()
    this.onChange()
  }

  /** Leaves because `tokenUser` has changed. A connected room still sends its writes, as the previous user. */
  logOut(): void {
    const error = new ConclaveError('unauthenticated', 'the user has changed')
    if (this.room.status !== 'connected') internals(this.room).failWrites(error, () => true)
    this.leave()
  }

  /** Returns an error message if a token names another user than `tokenUser`. */
  private mismatch(token: unknown): string | undefined {
    const { user } = this.request
    const named = this.knowsUser ? userOf(token) : undefined
    if (named === undefined || named === user) return undefined
    return `the token is for the user ${JSON.stringify(named)}, but tokenUser is ${JSON.stringify(user)}`
  }

  /** Like `mismatch`, and also tells the console, because a page that shows its children has no fallback to do so. */
  private reportMismatch(token: unknown): string | undefined {
    const message = this.mismatch(token)
    if (message && message !== this.reportedMismatch) console.error(`Conclave: ${message}`)
    this.reportedMismatch = message
    return message
  }

  /** Throws if a token is another user's. If no provider waits for this room's user to return, its writes fail. */
  private requireOwnUser(token: unknown): void {
    const message = this.reportMismatch(token)
    if (!message) return
    const isAwaited = [this, ...this.successors].some(room => !room.released && room.request.user === this.request.user)
    if (!isAwaited) this.logOut()
    throw new Error(message)
  }

  /** Returns the reason why `nextToken` waits without calling a token function. */
  private whyNoToken(): ConclaveError | undefined {
    if (this.request.user === null) return new ConclaveError('unauthenticated', nobodyLoggedIn, 'safe')
    return this.waitsForToken ? new ConclaveError('unavailable', 'the token prop is still empty', 'safe') : undefined
  }

  /** Returns a reason not to connect: a peer resumes without a token, so it could send a new user's writes. */
  private waitForUser(): string | undefined {
    if (!this.token || !this.keyUnconfirmed) return undefined
    const keyUser = knownUserOf(this.request.tokenKey)
    const mustWait = this.room.saving || (keyUser && keyUser !== tokenUser(this.token))
    return mustWait ? 'the token function has not yet confirmed the user for this tokenKey' : undefined
  }

  /** Connects now with the `token` prop of a later provider, because the room's own may no longer work. */
  private connectWith({ options: { token } }: RoomRequest) {
    const source = typeof token === 'string' ? () => token : token
    if (token) this.request = { ...this.request, options: { ...this.request.options, token: source } }
    this.room.wake()
  }

  /** Reports whether a token may send the writes that are waiting. */
  private isOwnUser(token: string): boolean {
    return !this.token || sameUser(this.token, token)
  }

  /** The room never had a token, and its user may have logged out, so the next token may be somebody else's. */
  private get mayGetStranger(): boolean {
    return this.orphaned && this.lacksUser
  }

  private refuse(error: unknown) {
    if (this.left) return
    this.refusal ??= error
    this.onChange()
  }

  /** Leaves if the servers have refused a token that the app has since replaced, so that the provider rejoins. */
  private leaveIfTokenIsNewer() {
    const { status, error } = this.room
    const wasRefused = status === 'closed' && error?.code === 'unauthenticated' && !!error.details.reason
    if (wasRefused && this.ready && this.token !== this.tried) this.leave()
  }

  /** A peer can switch to another token of its user. An observer has to connect again to change its rights. */
  private accepts(token: string): boolean {
    return !this.token || (this.request.options.observe ? sameGrants : sameUser)(this.token, token)
  }

  /** The servers may ask for a token after hours, when the first one has expired. */
  private async nextToken(): Promise<string> {
    if (!this.started || this.waitsForToken) await new Promise<void>(resume => (this.resume = resume))
    const { token } = this.request.options
    const checks = this.tokenChecks
    const isFirstCall = !this.tokenCalls++
    const next = typeof token === 'function' ? await this.callTokenFunction(token) : token || undefined
    // The app may have logged out while its function was running.
    if (typeof token === 'function' && typeof this.request.options.token !== 'function') return this.nextToken()
    this.requireOwnUser(next)
    // The room itself rejects a result that is no token.
    if (this.knowsUser && userOf(next) === undefined) return next!
    if (next && typeof next === 'string') {
      // The app may have logged in as somebody else in the meantime. Only a mounted provider's room follows that.
      const isCurrent = checks === this.tokenChecks
      const mayChangeUser = isCurrent && !this.released && !this.checkingToken
      // A page that writes and redirects at once unmounts its provider during the first call.
      const isRedirect = isFirstCall && this.justReleased
      const isUnknown = this.mayGetStranger && !isRedirect && !namesUser(this.request.tokenKey, next)
      if (isUnknown || (!mayChangeUser && !this.isOwnUser(next))) {
        this.leave()
        throw new Error('the token may be that of another user')
      }
      authorsOf(this.room).beforeTokenUse(next, this.request)
      this.tried = next
      // A repeated join gets the peer of the first attempt, whose token may have had other rights.
      this.presented = this.presented && !sameGrants(this.presented, next) ? 'uncertain' : next
      if (isCurrent || !this.token) this.token = next
      else if (!this.accepts(next)) this.leave()
    }
    return next!
  }

  /** Ends the room if the function throws `forbidden`, unless the props have replaced that call meanwhile. */
  private async callTokenFunction(source: () => string | Promise<string>): Promise<string> {
    const checks = this.tokenChecks
    try {
      return await source()
    } catch (error) {
      if (!(error instanceof ConclaveError && error.code === 'forbidden')) throw error
      if (checks !== this.tokenChecks) throw new Error(error.message)
      this.stop = error
      internals(this.room).closeWith(error)
      throw error
    }
  }

  private unblock() {
    if (this.waitsForToken || !this.resume) return
    void this.probe?.leave()
    this.probe = undefined
    this.resume()
    this.resume = undefined
    this.room.wake()
  }

  /** `token={undefined}` also comes from apps whose servers check no tokens. They must not wait for one. */
  private probeServers() {
    this.probed = true
    const { servers, WebSocket } = this.request.options
    const probe = (this.probe = openRoom(this.request.room, { servers, WebSocket, observe: true }))
    const finish = (error?: ConclaveError) => {
      if (this.probe !== probe || this.left) return
      this.probe = undefined
      void probe.leave()
      this.joinsWithoutToken = error?.code !== 'unauthenticated'
      this.unblock()
      this.onChange()
    }
    probe.ready.then(() => finish(), finish)
  }

  /** Calls the token function again, and follows its result as if it were a new `token` prop. */
  private async checkToken() {
    if (this.stop) return this.leave() // the provider joins anew, because another `tokenKey` may get a token
    const check = ++this.tokenChecks
    this.checkingToken = true
    const isCurrent = () => check === this.tokenChecks && !this.left
    let late: string | undefined
    const getToken = async () => {
      const token = await this.callTokenFunction(this.request.options.token as () => string)
      const isUnusable = this.knowsUser && (userOf(token) === undefined || (isCurrent() && this.reportMismatch(token)))
      return isUnusable ? undefined : token
    }
    const call = () => callWithTimeout(getToken, token => (late ??= token))
    while (isCurrent()) {
      const token = late ?? (await call())
      if (!isCurrent()) return
      // Children cannot see an unverified room end. The provider joins anew, and reports why that fails.
      if (this.stop) return this.unverified ? this.leave() : undefined
      // Stop checking, because `nextToken` judges the first token of such a room.
      if (this.mayGetStranger) return void (this.checkingToken = this.keyUnconfirmed = false)
      // Offline, the function fails. That is no reason to give up waiting writes.
      if (token ? !this.accepts(token) : this.unverified && !this.room.saving) return this.leave()
      if (token) {
        authorsOf(this.room).beforeTokenUse(token, this.request)
        this.token = token
        this.unverified = this.checkingToken = this.keyUnconfirmed = false
        if (this.room.status !== 'connected') this.room.wake()
        void this.sync()
        return this.onChange()
      }
      if (this.unverified && this.request.optional && !this.retired) {
        this.retired = true // the children must not wait for the network, so they get another room
        this.onChange()
      }
      await new Promise(resolve => setTimeout(resolve, tokenRetryDelay))
    }
  }

  /** Sends what has changed in the props. The token goes first, because it may determine the name. */
  private async sync() {
    this.leaveIfTokenIsNewer()
    if (this.syncing || !this.ready) return
    this.syncing = true
    while (!this.left && !this.checkingToken && this.room.status !== 'closed') {
      const { token, presented, self } = this
      const { name, data } = this.request.options
      const changes = {
        ...(name !== self.name && { name: name ?? '' }),
        ...(!sameJSON(data, self.data) && { data: data ?? null }),
      }
      if (token && presented && !sameGrants(token, presented) && this.room.self) {
        await this.send(() => this.room.auth(token))
        this.presented = token
      } else if (Object.keys(changes).length && this.room.self) {
        await this.send(() => this.room.setSelf(changes))
        this.self = { name, data }
      } else break
    }
    this.syncing = false
  }

  /** Sends a request until it has a final response. During an outage, each attempt times out. */
  private async send(request: () => Promise<unknown>) {
    for (;;) {
      try {
        return void (await request())
      } catch (e) {
        const error = e as ConclaveError
        if (this.left || this.room.status === 'closed') return
        if (error.retry === 'never') {
          // The token is invalid or another user's, or its role may not be a peer. Do not keep the old token's rights.
          const mustRejoin =
            error.code === 'unauthenticated' ||
            (error.code === 'forbidden' && /^(auth|join)$/.test(String(error.details.action)))
          return mustRejoin ? this.leave() : console.error(error)
        }
      }
    }
  }
}

/**
 * Resolves to `undefined` if the function fails, is too slow, or returns no token. `onToken` receives the token even if
 * it arrives after the timeout.
 */
function callWithTimeout(getToken: () => unknown, onToken: (token: string) => void): Promise<string | undefined> {
  return new Promise(resolve => {
    const timer = setTimeout(finish, tokenTimeout)
    function finish(result?: unknown) {
      clearTimeout(timer)
      const token = typeof result === 'string' && /^\s*[\w.~+/=-]+\s*$/.test(result) ? result : undefined
      if (token) onToken(token)
      resolve(token)
    }
    new Promise(settle => settle(getToken())).then(finish, () => finish())
  })
}
