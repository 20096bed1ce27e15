import Foundation

/// The queue of a room's writes. One request is in flight at a time, so no write overtakes another.
final class Writer {
  final class Write {
    /// Receives the server's result.
    let call: Call<JSONValue>
    let deadline: TimeInterval
    /// Builds the request from the current local copy. With `nil`, the write succeeds without a request.
    let request: () throws -> JSONValue?
    /// The request is a compare-and-set, which is built again after a conflict.
    var retriesConflicts = false
    /// Set for a plain `set`. Of neighbours for which it is equal, only the last is sent.
    var overwrites: (place: Place, fence: Int?)?
    /// The write is the client's own, so `leave` does not wait for it.
    var isInternal = false
    fileprivate let hasValidTimeout: Bool
    fileprivate var attempts = 0
    fileprivate var lastRefusal: ConclaveError?

    init(_ call: Call<JSONValue>, timeout: TimeInterval, request: @escaping () throws -> JSONValue?) {
      self.call = call
      self.request = request
      hasValidTimeout = timeout >= 0
      deadline = now() + (timeout > 0 ? timeout : 0)
    }
  }

  private unowned let core: Core
  private var waiting: ArraySlice<Write> = []
  /// The writes that the request in flight stands for. It stays in flight even if their callers have given up.
  private var inFlight: [Write] = []
  /// The result of the request in flight, while it waits for the snapshot that includes it.
  private var heldResult: JSONValue?
  private var pause: Monitor.Timer?
  private var expiry: (at: TimeInterval, timer: Monitor.Timer)?
  private var isSending = false
  private var onDrained: (() -> Void)?
  private var refusal: ConclaveError?

  init(_ core: Core) { self.core = core }

  func add(_ write: Write) {
    if let refusal { return write.call.fail(refusal) }
    guard write.hasValidTimeout else {
      return write.call.fail(ConclaveError(.badRequest, "timeout must not be negative or NaN"))
    }
    write.call.onCancel = { [self] in
      giveUp(write, because: "the task was cancelled", unsent: CancellationError())
      advance()
    }
    waiting.append(write)
    watch(deadline: write.deadline)
    advance()
  }

  /// Queues a request of the client's own, or with `nil` only waits for the earlier writes.
  func addInternal(_ request: JSONValue?, completion: @escaping (Result<JSONValue, any Error>) -> Void) {
    let write = Write(Call(onFinish: completion), timeout: .infinity) { request }
    write.isInternal = true
    add(write)
  }

  /// Refuses further writes, and calls back when those of the app have ended.
  func drain(then completion: @escaping () -> Void) {
    refusal = .roomLeft
    onDrained = completion
    advance()
  }

  /// Fails all waiting writes, and with `forGood` also all later ones.
  func fail(with error: ConclaveError, forGood: Bool) {
    if forGood { (refusal, expiry) = (error, nil) }
    let failed = waiting
    (waiting, pause) = ([], nil)
    releaseHeldResult()
    for write in failed { write.call.fail(error) }
  }

  /// Sends the next write, if it can be sent.
  func advance() {
    guard !isSending else { return }
    isSending = true
    if core.rev != nil { releaseHeldResult() }
    while inFlight.isEmpty, pause == nil, core.isConnected, core.rev != nil, let first = waiting.popFirst() {
      if !first.call.isFinished { send(first) }
    }
    isSending = false
    if waiting.isEmpty { waiting = [] }  // A slice keeps its dropped elements alive.
    if let completion = onDrained, (inFlight + waiting).allSatisfy({ $0.isInternal || $0.call.isFinished }) {
      onDrained = nil
      completion()
    }
  }

  private func send(_ first: Write) {
    var (writes, last) = ([first], first)
    while let target = first.overwrites, let next = waiting.first, !next.call.isFinished,
      let nextTarget = next.overwrites, target == nextTarget
    {
      last = waiting.removeFirst()
      writes.append(last)
    }
    do {
      guard let request = try last.request() else { return last.call.succeed([:]) }
      inFlight = writes
      let sentAt = now()
      core.requests.send(request, .write) { [self] result in
        switch result {
        case .success(let result):
          core.lease.confirm(sentAt: sentAt)
          heldResult = result
        case .failure(let error): refused(error)
        }
        advance()
      }
    } catch {
      last.call.fail(error)
    }
  }

  private func releaseHeldResult() {
    guard let result = heldResult else { return }
    let writes = inFlight
    (inFlight, heldResult) = ([], nil)
    for write in writes { write.call.succeed(result) }
  }

  private func refused(_ error: ConclaveError) {
    let writes = inFlight
    inFlight = []
    guard let last = writes.last else { return }
    if error.retry == .unknown || error.code == .unknownOutcome {
      for write in writes { write.call.fail(error) }
      return
    }
    if error.retry == .safe || error.code == .conflict && last.retriesConflicts {
      last.attempts += 1
      last.lastRefusal = error
      let minimum = error.retry == .safe ? max(0.05, error.retryAfter) : 0
      if minimum > 0 || last.attempts > 3 {
        pause = core.after(minimum + .random(in: 0...min(1, 0.005 * pow(2, Double(last.attempts))))) { [self] in
          pause = nil
          advance()
        }
      }
    } else {
      last.call.fail(error)  // The values that it would have overwritten are sent after all.
    }
    waiting.insert(contentsOf: writes.filter { !$0.call.isFinished }, at: waiting.startIndex)
  }

  private func giveUp(_ write: Write, because reason: String, unsent: any Error) {
    guard inFlight.contains(where: { $0 === write }) else { return write.call.fail(unsent) }
    write.call.fail(ConclaveError(.unknownOutcome, "\(reason); the write may have been applied", retry: .unknown))
  }

  /// One timer serves all writes: it is set for the earliest deadline.
  private func watch(deadline: TimeInterval) {
    guard deadline < expiry?.at ?? .infinity else { return }
    expiry = (deadline, core.after(deadline - now()) { [self] in expire() })
  }

  private func expire() {
    expiry = nil
    let time = now()
    for write in inFlight + waiting where write.deadline <= time {
      let cause = write.lastRefusal ?? core.connection.lastError ?? .unavailable("earlier writes took too long")
      let message = "the write timed out and was not applied: \(cause.message)"
      giveUp(write, because: "no server responded in time", unsent: ConclaveError(cause.code, message, retry: .safe))
    }
    waiting.removeAll { $0.call.isFinished }
    watch(deadline: (inFlight + waiting).filter { !$0.call.isFinished }.map(\.deadline).min() ?? .infinity)
    advance()
  }
}
