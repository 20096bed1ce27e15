import Foundation

/// The queue of a room's writes. One request is in flight at a time, so no write overtakes another. The writes that
/// wait meanwhile go together as the next request.
final class Writer {
  struct Traits: Sendable {
    /// The locks that must be held when the write is applied.
    var guards: [Locks.Guard] = []
    /// It may go in one request with its neighbours.
    var mayShare = false
    /// The request is a compare-and-set, which is built again after a conflict.
    var retriesConflicts = false
    var maxConflicts: Int?
    /// Building the request runs the app's code, so it must happen without the monitor's lock.
    var runsAppCode = false
    /// The write is the client's own, so `leave` does not wait for it.
    var isInternal = false
  }

  /// The monitor's lock guards its variables. A batch reads only its constants.
  final class Write: @unchecked Sendable {
    /// Receives the server's result.
    let call: Call<JSONValue>
    let traits: Traits
    /// Builds the request from the local copy and the batch so far. With `nil`, the write succeeds without a request.
    let request: (Batch) throws -> JSONValue?
    fileprivate let begun = now()
    fileprivate let timeout: TimeInterval
    fileprivate var attempts = 0
    fileprivate var conflicts = 0
    /// Its timeout has passed during the attempt in flight.
    fileprivate var isOverdue = false
    fileprivate var goesAlone: Bool
    fileprivate var lastRefusal: ConclaveError?
    /// Why the queue was emptied while this write was in flight. It must not return to the queue then.
    fileprivate var dropped: ConclaveError?

    init(
      _ call: Call<JSONValue>, _ traits: Traits = Traits(), timeout: TimeInterval,
      request: @escaping (Batch) throws -> JSONValue?
    ) {
      (self.call, self.traits, self.timeout, self.request) = (call, traits, timeout, request)
      goesAlone = !traits.mayShare
    }

    fileprivate var deadline: TimeInterval { begun + timeout + (isOverdue ? Writer.overtime : 0) }

    /// What it means if its transaction is not applied.
    fileprivate var failedCondition: ConclaveError {
      let lost = traits.guards.first(where: \.isLost) ?? (traits.retriesConflicts ? nil : traits.guards.last)
      return lost?.error ?? ConclaveError(.conflict, "others have changed what this transaction has read")
    }

    /// It gives up before its deadline, at which a request would be in flight and its outcome unknown. But one
    /// conflict is no contention, however long the closure has taken (W15).
    fileprivate var isOutOfAttempts: Bool {
      traits.maxConflicts.map { conflicts >= $0 || (conflicts > 1 && now() - begun > 0.75 * timeout) } ?? false
    }
  }

  /// How long after its timeout a write that conflicts have held up waits for the response to its last attempt.
  private static let overtime: TimeInterval = 2
  private static let remedies = "use an atomic operation such as add, or a lock, whose queue is fair"

  /// How many writes the server takes in one request.
  var maxWrites = 1

  private unowned let core: Core
  private var waiting: ArraySlice<Write> = []
  /// The writes that the request in flight stands for. It stays in flight even if their callers have given up.
  private var inFlight: [Write] = []
  /// The results of the request in flight, while they wait for the snapshot that includes it.
  private var heldResults: [(Write, JSONValue)]?
  /// Another thread is building the next batch. Its writes are still waiting, and can be withdrawn.
  private var isBuilding = false
  private var pause: Monitor.Timer?
  private var expiry: (at: TimeInterval, timer: Monitor.Timer)?
  private var isSending = false
  private var conflictAt = -TimeInterval.infinity
  private var lastSentAt = -TimeInterval.infinity
  /// When the request with the last conflict was sent. All earlier events arrive before a conflict's response.
  private var currentAsOf = -TimeInterval.infinity
  private var onDrained: (() -> Void)?
  private var refusal: ConclaveError?

  init(_ core: Core) { self.core = core }

  var waits: Bool { !waiting.isEmpty }

  func add(_ write: Write) {
    if let refusal { return write.call.fail(refusal) }
    if let lost = write.traits.guards.first(where: \.isLost) { return write.call.fail(lost.error) }
    guard write.timeout >= 0 else {
      return write.call.fail(ConclaveError(.badRequest, "timeout must not be negative or NaN"))
    }
    write.call.onCancel = { [self] in
      giveUp(write, because: "the task was cancelled", unsent: CancellationError())
      advance()
    }
    waiting.append(write)
    core.connection.endDelay()
    watch(deadline: write.deadline)
    advance()
  }

  /// Queues a request of the client's own, or with `nil` only waits for the earlier writes.
  func addInternal(_ request: JSONValue?, completion: @escaping (Result<JSONValue, any Error>) -> Void) {
    add(Write(Call(onFinish: completion), Traits(isInternal: true), timeout: .infinity) { _ in request })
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
    releaseHeldResults()
    for write in inFlight { write.dropped = error }
    for write in failed { write.call.fail(error) }
  }

  /// Sends the next writes, if they can be sent.
  func advance() {
    guard !isSending else { return }
    isSending = true
    if core.rev != nil { releaseHeldResults() }
    while canSend, let first = waiting.first {
      if first.call.isFinished { waiting.removeFirst() } else { build(from: first) }
    }
    isSending = false
    if waiting.isEmpty { waiting = [] }  // A slice keeps its dropped elements alive.
    if let completion = onDrained, (inFlight + waiting).allSatisfy({ $0.traits.isInternal || $0.call.isFinished }) {
      onDrained = nil
      completion()
    }
  }

  private var canSend: Bool { inFlight.isEmpty && !isBuilding && pause == nil && core.isConnected && core.rev != nil }

  private func build(from first: Write) {
    if let lost = first.traits.guards.first(where: \.isLost) { return first.call.fail(lost.error) }
    let others = waiting.dropFirst().prefix(first.goesAlone ? 0 : maxWrites - 1)
      .filter { !$0.call.isFinished }
      .prefix { !$0.goesAlone && !$0.traits.guards.contains(where: \.isLost) }
    let (writes, maxBytes) = ([first] + others, core.requests.uplink.frameBytes)
    let isCaughtUp = first.conflicts > 0 || first.begun < currentAsOf
    let session = core.connection.observedSession
    guard writes.contains(where: \.traits.runsAppCode) else {
      let batch = Result {
        try Batch(writes, on: core.replica, session: session, maxBytes: maxBytes, isCaughtUp: isCaughtUp)
      }
      return send(batch, first: first)
    }
    isBuilding = true
    DispatchQueue.global().async { [core, replica = core.replica] in
      let batch = Result {
        try Batch(writes, on: replica, session: session, maxBytes: maxBytes, isCaughtUp: isCaughtUp)
      }
      core.sync { core.writer.built(batch, first: first) }
    }
  }

  private func built(_ batch: Result<Batch, any Error>, first: Write) {
    isBuilding = false
    // Otherwise it is built again, without the writes whose callers were told that they are not applied.
    if canSend && (try? batch.get())?.writes.contains(where: \.call.isFinished) != true { send(batch, first: first) }
    advance()
  }

  private func send(_ built: Result<Batch, any Error>, first: Write) {
    let batch: Batch
    do { batch = try built.get() } catch { return first.call.fail(error) }
    let writes = batch.writes
    guard let end = waiting.firstIndex(where: { $0 === writes.last }) else { return first.call.succeed([:]) }
    inFlight = writes
    waiting = waiting[(end + 1)...]
    let sentAt = now()
    lastSentAt = sentAt
    weak var sent: Requests.Request?
    let request = Requests.Request(batch.request(), .write) { [self] result in
      switch result {
      case .success(let response):
        core.lease.confirm(sentAt: sentAt)
        answered(response, wasRepeated: sent?.repeats != 0)
      case .failure(let error): refused(error)
      }
      advance()
    }
    request.ids = writes.count
    sent = request
    core.requests.send(request)
  }

  private func answered(_ response: JSONValue, wasRepeated: Bool) {
    let outcomes: [JSONValue] = response["outcomes"]?.array ?? [["ok": response]]
    var results: [(Write, JSONValue)] = []
    var again: [Write] = []
    for (write, outcome) in zip(inFlight, outcomes) {
      if let ok = outcome["ok"], ok["applied"] != false {
        var result = ok["results"]?.array?.first ?? ok
        result["repeated"] = JSONValue(wasRepeated)
        results.append((write, result))
      } else {
        refuse(write, outcome["error"].map(ConclaveError.init(wire:)) ?? write.dropped ?? write.failedCondition)
        again.append(write)
      }
    }
    requeue(again + inFlight.dropFirst(outcomes.count))
    (inFlight, heldResults) = (results.map(\.0), results)
  }

  private func releaseHeldResults() {
    guard let results = heldResults else { return }
    (inFlight, heldResults) = ([], nil)
    for (write, result) in results { write.call.succeed(result) }
  }

  private func refused(_ error: ConclaveError) {
    // A value that is nested too deeply makes the whole frame unreadable.
    let isUnreadable = error.code == .badRequest && error.retry == .never && inFlight.count > 1
    for write in inFlight { if isUnreadable { write.goesAlone = true } else { refuse(write, error) } }
    if error.retry == .safe, let first = inFlight.first { backOff(first, atLeast: max(0.05, error.retryAfter)) }
    requeue(inFlight)
    inFlight = []
  }

  /// Fails a write, unless it is to be tried again.
  private func refuse(_ write: Write, _ error: ConclaveError) {
    write.lastRefusal = error
    let isStale = error.code == .conflict && error.retry == .never && error.reason != "bound"
    if isStale && write.traits.retriesConflicts && !error.isHiddenConflict {
      let contention = ConclaveError(.conflict, "\(error.message); \(Self.remedies)", retry: .safe)
      write.lastRefusal = contention
      conflictAt = now()
      currentAsOf = lastSentAt
      write.conflicts += 1
      guard write.isOutOfAttempts else { return backOff(write, atLeast: 0) }
      write.call.fail(contention)
    } else if error.retry != .safe {
      write.call.fail(error)
    }
  }

  private func requeue(_ writes: [Write]) {
    for write in writes { if let error = write.dropped { write.call.fail(error) } }
    for write in writes where write.isOverdue { write.call.fail(timedOut(write)) }
    waiting.insert(contentsOf: writes.filter { !$0.call.isFinished }, at: waiting.startIndex)
  }

  private func backOff(_ write: Write, atLeast minimum: TimeInterval) {
    write.attempts += 1
    guard minimum > 0 || write.attempts > 3 else { return }
    pause = core.after(minimum + .random(in: 0...min(1, 0.005 * pow(2, Double(write.attempts))))) { [self] in
      pause = nil
      advance()
    }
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

  private func timedOut(_ write: Write) -> ConclaveError {
    let cause = write.lastRefusal ?? core.connection.lastError ?? .unavailable("earlier writes took too long")
    return ConclaveError(cause.code, "the write timed out and was not applied: \(cause.message)", retry: .safe)
  }

  private func expire() {
    expiry = nil
    let time = now()
    for write in inFlight + waiting where write.deadline <= time {
      let mayWait = !write.isOverdue && conflictAt >= write.begun && core.isConnected
      if mayWait && inFlight.contains(where: { $0 === write }) {
        write.isOverdue = true
      } else {
        giveUp(write, because: "no server responded in time", unsent: timedOut(write))
      }
    }
    waiting.removeAll { $0.call.isFinished }
    watch(deadline: (inFlight + waiting).filter { !$0.call.isFinished }.map(\.deadline).min() ?? .infinity)
    advance()
  }
}
