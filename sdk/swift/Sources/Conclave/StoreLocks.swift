import Foundation

/// A lock, for the time that the closure of ``ConclaveStore/withFencedLock(_:wait:isolation:_:)`` runs.
public struct HeldLock: Sendable {
  /// The fencing token. It grows with each grant, so other systems can refuse a smaller one than they have seen.
  public let fence: Int
  /// The store as the lock's holder. Once the lock is lost, its writes to any key throw `staleFence`.
  public let store: any SharedStore
  private let otherStores: @Sendable (String) -> any SharedStore

  /// Creates a lock, for a fake store in tests.
  public init(fence: Int, store: any SharedStore, otherStores: @escaping @Sendable (String) -> any SharedStore) {
    (self.fence, self.store, self.otherStores) = (fence, store, otherStores)
  }

  /// Returns another store of the room, whose writes also carry the fence.
  public func store(named name: String) -> any SharedStore { otherStores(name) }
}

/// A result that stands for work which goes on after its closure has returned.
private protocol UnawaitedWork {}
extension Task: UnawaitedWork {}

extension ConclaveStore {
  /// A lock that is held.
  public struct Lock: Sendable {
    /// The fencing token. It grows with each grant, so other systems can refuse a smaller one than they have seen.
    public let fence: Int
  }

  /// Who has a claim.
  public enum Claim: Equatable, Sendable {
    /// Nobody has the claim, or this client had it and can no longer be sure.
    case free
    /// This client has the claim.
    case mine
    /// Somebody else has the claim. There is no peer id if the key was written without a peer, as by a backend.
    case taken(by: String?)
  }

  /// Runs `body` while it holds the key's lock, and then releases the lock.
  ///
  /// `body` runs on the caller's actor. It gets a store whose writes to any key succeed only while the lock is held.
  /// Nothing else can write the locked key, not even this room. If the lock is lost, `body` is cancelled and the call
  /// throws `staleFence`. Locks are not reentrant: awaiting one inside its own `body` throws. A task that `body`
  /// starts, also a child task, may queue for it, but without `wait`, only for the room's `writeTimeout`. A `body` that
  /// returns a `Task` is refused with `badRequest`, because that would run without the lock.
  ///
  /// `wait` limits the wait for the lock, in seconds. The call then throws `lockTimeout`, or `locked` if `wait` is 0.
  /// Cancelling the task also ends the wait.
  public func withFencedLock<Value: Sendable>(
    _ key: String, wait: TimeInterval = .infinity, isolation: isolated (any Actor)? = #isolation,
    @_inheritActorContext _ body: @escaping @Sendable (HeldLock) async throws -> Value
  ) async throws -> Value {
    let turn = Locks.Turn(try watched(key), lendsFence: false)
    return try await hold(turn, wait: wait, isolation: isolation) { [self] fence in
      let guards = guards + [Locks.Guard(turn: turn, fence: fence)]
      let stores = { @Sendable [core] name in ConclaveStore(core: core, storeName: name, guards: guards) }
      return try await body(HeldLock(fence: fence, store: stores(storeName), otherStores: { stores($0) }))
    }
  }

  /// Like ``withFencedLock(_:wait:isolation:_:)``, which you should prefer. Here, all writes of the locked key through
  /// this room carry the fence, even those of unrelated tasks, and writes of other keys do not. `body` must not await a
  /// task that calls this function for the same key, because that queues without a limit.
  public func withLock<Value: Sendable>(
    _ key: String, wait: TimeInterval = .infinity, isolation: isolated (any Actor)? = #isolation,
    @_inheritActorContext _ body: @escaping @Sendable (Lock) async throws -> Value
  ) async throws -> Value {
    let turn = Locks.Turn(try watched(key), lendsFence: true)
    return try await hold(turn, wait: wait, isolation: isolation) { try await body(Lock(fence: $0)) }
  }

  private func hold<Value: Sendable>(
    _ turn: Locks.Turn, wait: TimeInterval, isolation: isolated (any Actor)?,
    _ body: @escaping @Sendable (Int) async throws -> Value
  ) async throws -> Value {
    guard !core.options.observe else { throw ConclaveError(.badRequest, "an observer cannot hold a lock") }
    if Value.self is any UnawaitedWork.Type {
      throw ConclaveError(.badRequest, "the returned Task would run without the lock; await its value in the closure")
    }
    let nesting = Nesting(turn, in: core)
    var timers: [Monitor.Timer] = []
    let fence = try await core.perform(isolation: isolation) { (grant: Call<Int>) in
      do { timers = try nesting.check(wait: wait) } catch { return grant.fail(error) }
      core.locks.enter(turn, wait: wait, grant: grant)
    }
    withExtendedLifetime(timers) {}
    let work = Task { [core] in
      if let loss = core.sync({ turn.loss }) { throw loss }
      return try await nesting.enter { try await body(fence) }
    }
    core.sync {
      // The app's cancellation handlers must not run under the monitor's lock.
      turn.onLoss = { DispatchQueue.global().async { work.cancel() } }
      if turn.loss != nil { turn.onLoss?() }
    }
    let result = await withTaskCancellationHandler(operation: { await work.result }, onCancel: { work.cancel() })
    try await core.perform(isolation: isolation, cancellable: false) { core.locks.exit(turn, call: $0) }
    if let loss = core.sync({ turn.loss }) { throw loss }
    return try result.get()
  }

  /// Takes a claim, such as a seat, if it is free. Returns whether this client has it: a lost race is not an error.
  ///
  /// A claim is a key that is bound to its holder, so it becomes free when that peer leaves. `value` is stored in it.
  /// With `takeOver`, the call also takes it from another peer of the same user, such as this app before a restart.
  /// Without tokens, `ref` identifies the user. To make a claim permanent, as for a paid seat, `set` the key: `change`
  /// keeps the binding and the deadline.
  @discardableResult
  public func claim(
    _ key: String, value: JSONValue = true, takeOver: Bool = false, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws -> Bool {
    try await claim(key, ttl: nil, value: value, takeOver: takeOver, timeout: timeout, isolation: isolation)
  }

  /// Takes a claim that ends after `ttl` seconds. Taking a claim over keeps a deadline that is not just ending.
  @discardableResult
  public func claim(
    _ key: String, ttl: TimeInterval?, value: JSONValue = true, takeOver: Bool = false, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws -> Bool {
    guard !core.options.observe else { throw ConclaveError(.badRequest, "an observer cannot take a claim") }
    let wanted: Int? = try JSONValue(ttl: ttl)?.int
    let place = try watched(key)
    let fence = fences[place].map { JSONValue($0) }
    try await writeClaim(place, timeout: timeout, isolation: isolation) { [core] in
      if let entry = core.replica[place] {
        let (own, author) = (core.replica.peers[core.peerID], entry.author)
        let holder = entry.boundTo.flatMap { core.replica.peers[$0] }
        // Without the list of peers, only the author tells who the holder is.
        let known = holder.map { Author(user: $0.user, ref: $0.ref) } ?? (author.peerID == entry.boundTo ? author : nil)
        let isSameUser = own?.user.map { $0 == known?.user } ?? (own?.ref != nil && own?.ref == known?.ref)
        let isOwn = entry.boundTo == core.peerID
        guard isOwn ? core.lease.needsWrite(place) : takeOver && isSameUser && entry.boundTo != nil else { return nil }
      }
      let condition = core.replica.unchanged(place)
      let kept: Int? = core.lease.keptTTL(place).map { Int(max(1, $0 * 1000)) }
      let life: JSONValue? = [wanted, kept].compactMap { $0 }.min().map { JSONValue($0) }
      return place.request(
        "put", [("value", value), ("bind", true), ("ttl_ms", life), ("if", condition), ("fence", fence)])
    }
    return claimState(key) == .mine
  }

  /// Gives a claim back, if this client has it. It stops being `mine` when the request is sent.
  public func releaseClaim(
    _ key: String, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation
  ) async throws {
    let place = try watched(key)
    let fence = fences[place].map { JSONValue($0) }
    try await writeClaim(place, timeout: timeout, isolation: isolation) { [core] in
      guard let entry = core.replica[place], entry.boundTo == core.peerID else { return nil }
      return place.request("delete", [("if", ["rev": JSONValue(entry.rev)]), ("fence", fence)])
    }
  }

  private func writeClaim(
    _ place: Place, timeout: TimeInterval?, isolation: isolated (any Actor)?,
    _ build: @escaping @Sendable () -> JSONValue?
  ) async throws {
    let call = UUID()
    do {
      let traits = Writer.Traits(guards: guards, retriesConflicts: true)
      try await write(traits, timeout: timeout, isolation: isolation) { [core] _ in
        guard let request = build() else { return nil }
        let ttl: TimeInterval = request["do"] == "delete" ? 0 : (request["ttl_ms"]?.double ?? .infinity) / 1000
        core.lease.sending(place, ttl: ttl, call: call)
        return request
      }
    } catch {
      let known = error as? ConclaveError
      if known?.retry != .unknown && known?.code != .unknownOutcome {
        core.sync { core.lease.withdraw(place, call: call) }
      }
      if known?.isHiddenConflict != true { throw error }  // Otherwise somebody else has the claim.
    }
  }

  /// Returns who has a claim. During an outage, it stops being `mine` before anybody else can take it.
  ///
  /// - Precondition: The key is watched.
  public func claimState(_ key: String) -> Claim {
    core.sync {
      guard let entry = core.replica[requireWatched(key)] else { return .free }
      guard entry.boundTo == core.peerID else { return .taken(by: entry.boundTo) }
      return core.lease.isOver || (core.lease.timeLeft(place(key)) ?? 1) <= 0 ? .free : .mine
    }
  }

  /// Returns the current ``claimState(_:)``, and then each change.
  public func claimUpdates(_ key: String) -> AsyncStream<Claim> {
    guard core.passes({ try $0.check(place(key)) }) else { return .ended }
    return core.states(of: [.key(place(key)), .lease], read: { _ in self.claimState(key) })
  }
}
