import Foundation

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

  /// Runs `body` while this client holds the key's lock, and then releases the lock.
  ///
  /// Meanwhile, nobody else can write the key, and this client's writes of it carry the lock's fence. If the lock is
  /// lost, `body` is cancelled, its late writes of the key are refused, and the call throws `staleFence`. Tasks that
  /// share a room take turns, so the lock is not reentrant.
  ///
  /// `wait` limits the wait for the lock, in seconds. The call then throws `lockTimeout`, or `locked` if `wait` is 0.
  /// Cancelling the task also ends the wait.
  public func withLock<Value: Sendable>(
    _ key: String, wait: TimeInterval = .infinity, isolation: isolated (any Actor)? = #isolation,
    _ body: @escaping @Sendable (Lock) async throws -> Value
  ) async throws -> Value {
    let turn = Locks.Turn(try watched(key))
    let fence = try await core.perform(isolation: isolation) { core.locks.enter(turn, wait: wait, grant: $0) }
    let work = Task { [core] in
      if let loss = core.sync({ turn.loss }) { throw loss }
      return try await body(Lock(fence: fence))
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
  @discardableResult
  public func claim(
    _ key: String, value: JSONValue = true, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation
  ) async throws -> Bool {
    let place = try watched(key)
    let fence = core.sync { core.locks.fences[place] }.map { JSONValue($0) }
    try await write(timeout: timeout, retriesConflicts: true, isolation: isolation) { [core] in
      guard core.replica[place] == nil else { return nil }
      return place.request("put", [("value", value), ("bind", true), ("if", ["absent": true]), ("fence", fence)])
    }
    return claimState(key) == .mine
  }

  /// Gives a claim back. It does nothing if this client does not have the claim.
  public func releaseClaim(
    _ key: String, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation
  ) async throws {
    let place = try watched(key)
    let fence = core.sync { core.locks.fences[place] }.map { JSONValue($0) }
    try await write(timeout: timeout, retriesConflicts: true, isolation: isolation) { [core] in
      guard let entry = core.replica[place], entry.boundTo == core.peerID else { return nil }
      return place.request("delete", [("if", ["rev": JSONValue(entry.rev)]), ("fence", fence)])
    }
  }

  /// Returns who has a claim. During an outage, it stops being `mine` before anybody else can take it.
  ///
  /// - Precondition: The key is watched.
  public func claimState(_ key: String) -> Claim {
    core.sync {
      guard let entry = core.replica[requireWatched(key)] else { return .free }
      guard entry.boundTo == core.peerID else { return .taken(by: entry.boundTo) }
      return core.lease.isOver ? .free : .mine
    }
  }

  /// Returns the current ``claimState(_:)``, and then each change.
  public func claimUpdates(_ key: String) -> AsyncStream<Claim> {
    guard core.passes({ try $0.check(place(key)) }) else { return .ended }
    return core.states(of: [.key(place(key)), .lease], read: { _ in self.claimState(key) }, convert: { $0 })
  }
}
