import Foundation

/// The locks of one room handle. The servers see one owner, so the callers of this handle queue here first.
final class Locks {
  /// One call of `withLock`. It stays first in its queue until the servers have neither its wait nor its grant.
  /// The room's monitor guards it.
  final class Turn: @unchecked Sendable {
    let place: Place
    /// Whether all writes of the key through the room carry the fence.
    let lendsFence: Bool
    /// Why the lock was lost while it was held.
    fileprivate(set) var loss: ConclaveError?
    var onLoss: (() -> Void)?
    fileprivate var grant = Call<Int>()
    fileprivate var waitUntil = TimeInterval.infinity
    /// Only a call without a wait asks for 0 s, because the error is then `locked` instead of `lockTimeout`.
    fileprivate var shortestWait: TimeInterval = 0
    fileprivate var timer: Monitor.Timer?
    fileprivate var acquire: Requests.Request?
    /// The newest grant of the lock that has ended since the acquire was sent.
    fileprivate var endedFence = 0
    fileprivate(set) var isInScope = false
    fileprivate var isReleasing = false
    fileprivate var exit: Call<Void>?

    init(_ place: Place, lendsFence: Bool) { (self.place, self.lendsFence) = (place, lendsFence) }

    /// A wait that has time left continues as the new peer.
    fileprivate func outlasts(_ error: ConclaveError) -> Bool { error == .peerReplaced && now() < waitUntil }
  }

  /// A lock that a write depends on.
  struct Guard: Sendable {
    let turn: Turn
    let fence: Int

    var isLost: Bool { turn.loss != nil || !turn.isInScope }
    var error: ConclaveError {
      turn.loss ?? ConclaveError(.staleFence, "the lock \(turn.place.key.text) is no longer held")
    }
  }

  /// The longest wait that the servers accept. A longer one is made of several.
  private static let longestWait: TimeInterval = 24 * 60 * 60
  private static let timedOut = ConclaveError(.lockTimeout, "the wait for the lock has timed out")

  private unowned let core: Core
  private var queues: [Place: [Turn]] = [:]
  private var snapshotRev = 0
  /// The fences of the grants that are held.
  private(set) var held: [Place: Int] = [:]
  /// The fences that writes carry. A lost lock's fence stays until its scope ends, so that late writes are refused.
  private(set) var fences: [Place: Int] = [:]

  init(_ core: Core) { self.core = core }

  func enter(_ turn: Turn, wait: TimeInterval, grant: Call<Int>) {
    guard wait >= 0 else { return grant.fail(ConclaveError(.badRequest, "wait must not be negative or NaN")) }
    if wait == 0 && queues[turn.place]?.first?.isInScope == true {
      return grant.fail(ConclaveError(.locked, "another task of this client holds the lock"))
    }
    turn.grant = grant
    turn.waitUntil = now() + wait
    turn.shortestWait = min(wait, 0.001)
    grant.onCancel = { [self] in abandon(turn, CancellationError()) }
    queues[turn.place, default: []].append(turn)
    if queues[turn.place]?.count == 1 { start(turn) } else { limit(turn, slack: 0) }
  }

  /// Ends the scope. `call` finishes when the lock is released, or earlier if there is no connection.
  func exit(_ turn: Turn, call: Call<Void>) {
    turn.isInScope = false
    turn.onLoss = nil
    turn.exit = call
    fences[turn.place] = nil
    if let fence = held[turn.place] { release(turn, fence: fence) } else if !turn.isReleasing { end(turn) }
    if !core.isConnected { call.succeed(()) }
  }

  func disconnected() {
    for queue in queues.values { queue.first?.exit?.succeed(()) }
  }

  func lose(_ place: Place, fence: Int, _ reason: String) {
    guard let turn = queues[place]?.first else { return }
    turn.endedFence = max(turn.endedFence, fence)
    guard held[place] == fence else { return }
    turn.loss = ConclaveError(.staleFence, "the lock \(place.key.text) was lost: \(reason)")
    turn.onLoss?()
    release(turn, fence: fence)  // The servers still have it if only the lease has run out.
  }

  func loseAll(_ reason: String) {
    for (place, fence) in held { lose(place, fence: fence, reason) }
  }

  func failWaits(with error: ConclaveError) {
    for queue in queues.values {
      for turn in queue.reversed() { abandon(turn, error) }
    }
  }

  func snapshotArrived(rev: Int) {
    snapshotRev = rev
    for (place, fence) in held where isMissing(place, fence: fence) {
      lose(place, fence: fence, "the servers no longer have this grant")
    }
  }

  /// A fence is the revision of its grant, so an older snapshot cannot have the lock.
  private func isMissing(_ place: Place, fence: Int) -> Bool {
    fence <= snapshotRev && core.replica.holders[place]?[fence] == nil
  }

  private func limit(_ turn: Turn, slack: TimeInterval) {
    guard turn.waitUntil.isFinite else { return }
    turn.timer = core.after(turn.waitUntil + slack - now()) { [self] in abandon(turn, Self.timedOut) }
  }

  private func start(_ turn: Turn) {
    // The servers end the wait. This timer is for the case that none of them responds.
    limit(turn, slack: core.options.writeTimeout)
    core.writer.addInternal(nil) { [self] result in
      if case .failure(let error) = result { turn.grant.fail(error) }
      acquire(turn)
    }
  }

  private func acquire(_ turn: Turn) {
    if turn.grant.isFinished { return end(turn) }
    let sentAt = now()
    let wait = min(Self.longestWait, max(turn.shortestWait, turn.waitUntil - sentAt))
    var hasWaited = false
    turn.endedFence = 0  // After a restore, fences can be smaller.
    let body = turn.place.request("acquire", [("wait_ms", JSONValue(Int(wait * 1000)))])
    let request = Requests.Request(body, .ofPeer) { [self] result in
      let isOldWait = hasWaited && (turn.acquire?.repeats != 0 || !core.lease.isRecent(sentAt: sentAt))
      turn.acquire = nil
      switch result {
      case .success(let result):
        let fence = result["fence"]?.int ?? 0
        let isShown = core.replica.holders[turn.place]?[fence] != nil
        granted(turn, fence: fence, confirmedAt: isShown && !isOldWait ? sentAt : -.infinity)
      case .failure(let error):
        if turn.outlasts(error) { return acquire(turn) }
        // The response was lost, and the grant ended before the request was repeated.
        if error.code == .notHolder { return acquire(turn) }
        if error.code == .lockTimeout && now() - sentAt > Self.longestWait - 60 { return acquire(turn) }
        turn.grant.fail(error)
        // After an unknown outcome, the lock may have been granted all the same.
        let stray = core.replica.holders[turn.place]?.first { $0.value == core.peerID }
        if let stray { release(turn, fence: stray.key) } else { end(turn) }
      }
    }
    request.onWaiting = { hasWaited = true }
    turn.acquire = request
    core.requests.send(request)
  }

  private func granted(_ turn: Turn, fence: Int, confirmedAt: TimeInterval) {
    if turn.grant.isFinished { return release(turn, fence: fence) }
    // The response to a request that was sent long ago does not say how old the grant is.
    guard core.lease.covers(sentAt: confirmedAt) else { return validate(turn, fence: fence) }
    // The end of a grant can arrive before the response that confirms it.
    if turn.endedFence >= fence || isMissing(turn.place, fence: fence) { return acquire(turn) }
    core.lease.confirm(sentAt: confirmedAt)
    turn.timer = nil
    turn.isInScope = true
    held[turn.place] = fence
    if turn.lendsFence { fences[turn.place] = fence }
    core.lease.check()
    turn.grant.succeed(fence)
  }

  private func validate(_ turn: Turn, fence: Int) {
    let sentAt = now()
    core.requests.send(turn.place.request("validate", [("fence", JSONValue(fence))]), .ofPeer) { [self] result in
      switch result {
      case .success(let result): if result["valid"] == false { return acquire(turn) }
      case .failure(let error) where turn.outlasts(error) || error.code == .notHolder: return acquire(turn)
      case .failure(let error): turn.grant.fail(error)
      }
      granted(turn, fence: fence, confirmedAt: sentAt)
    }
  }

  func abandon(_ turn: Turn, _ error: any Error) {
    guard !turn.grant.isFinished else { return }
    turn.grant.fail(error)
    turn.timer = nil
    if queues[turn.place]?.first !== turn { return end(turn) }
    if let request = turn.acquire { core.requests.cancel(request) }
  }

  private func release(_ turn: Turn, fence: Int) {
    held[turn.place] = nil
    turn.isReleasing = true
    core.writer.addInternal(turn.place.request("release", [("fence", JSONValue(fence))])) { [self] result in
      if case .failure(let error as ConclaveError) = result, error.code == .notHolder || core.isShutOut {
        turn.loss = turn.loss ?? ConclaveError(.staleFence, "the lock \(turn.place.key.text) was lost")
      }
      turn.isReleasing = false
      if !turn.isInScope { end(turn) }
    }
  }

  private func end(_ turn: Turn) {
    turn.timer = nil
    turn.exit?.succeed(())
    guard var queue = queues[turn.place], let index = queue.firstIndex(where: { $0 === turn }) else { return }
    queue.remove(at: index)
    queues[turn.place] = queue.isEmpty ? nil : queue
    if index == 0, let next = queue.first { start(next) }
  }
}
