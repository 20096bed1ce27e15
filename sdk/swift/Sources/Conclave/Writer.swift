import Foundation

/// The queue of a room's writes. One request is in flight at a time, so no write overtakes another. The writes that
/// wait meanwhile go together as the next request.
final class Writer {
  struct Traits: Sendable {
    /// The locks that must be held when the write is applied.
    var guards: [Locks.Guard] = []
    /// It may go in one transaction with its neighbours.
    var mayShare = false
    /// It is a plain `set`. Of such neighbours with the same key, only the last is sent.
    var overwrites = false
    /// The key whose value the request must know.
    var reads: Place?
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
    fileprivate var goesAlone: Bool
    fileprivate var lastRefusal: ConclaveError?

    init(
      _ call: Call<JSONValue>, _ traits: Traits = Traits(), timeout: TimeInterval,
      request: @escaping (Batch) throws -> JSONValue?
    ) {
      (self.call, self.traits, self.timeout, self.request) = (call, traits, timeout, request)
      goesAlone = !traits.mayShare
    }

    fileprivate var deadline: TimeInterval { begun + timeout }

    /// It gives up before its deadline, at which a request would be in flight and its outcome unknown.
    fileprivate var isOutOfAttempts: Bool {
      traits.maxConflicts.map { conflicts >= $0 || now() - begun > 0.75 * timeout } ?? false
    }
  }

  /// For how long a write may be held back so that keys are listed in the order of their creation. See `Batch`.
  private static let orderPatience: TimeInterval = 0.25
  private static let maxCandidates = 1000
  /// After a refusal, only so many writes are tried together, so that later refusals do not hold up all of them.
  private static let waryCompany = 32

  private unowned let core: Core
  private var waiting: ArraySlice<Write> = []
  /// The writes that the request in flight stands for. It stays in flight even if their callers have given up.
  private var inFlight: [Write] = []
  /// The results of the request in flight, while they wait for the snapshot that includes it.
  private var heldResults: [(Write, JSONValue)]?
  /// Another thread is building the next batch. Its writes are still waiting, and can be withdrawn.
  private var isBuilding = false
  /// How many operations the next batch may have.
  private var company = Batch.maxOperations
  private var pause: Monitor.Timer?
  private var expiry: (at: TimeInterval, timer: Monitor.Timer)?
  private var isSending = false
  private var onDrained: (() -> Void)?
  private var refusal: ConclaveError?

  init(_ core: Core) { self.core = core }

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
    // After a conflict, a write begins a batch, so that earlier writes do not wait for its next one.
    let others = waiting.dropFirst().prefix(first.goesAlone ? 0 : Self.maxCandidates)
      .filter { !$0.call.isFinished }
      .prefix { !$0.goesAlone && $0.conflicts == 0 && $0.traits.guards.last?.turn === first.traits.guards.last?.turn }
    let (writes, keepsOrder) = ([first] + others, now() - first.begun < Self.orderPatience)
    guard writes.contains(where: \.traits.runsAppCode) else {
      let batch = Result { try Batch(writes, on: core.replica, keepsOrder: keepsOrder, maxSteps: company) }
      return send(batch, first: first)
    }
    isBuilding = true
    DispatchQueue.global().async { [core, company, replica = core.replica] in
      let batch = Result { try Batch(writes, on: replica, keepsOrder: keepsOrder, maxSteps: company) }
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
    weak var sent: Requests.Request?
    let request = Requests.Request(batch.request, .write) { [self] result in
      switch result {
      case .success(let response):
        core.lease.confirm(sentAt: sentAt)
        answered(batch, response, wasRepeated: sent?.repeats != 0)
      case .failure(let error): refused(batch, error)
      }
      advance()
    }
    sent = request
    core.requests.send(request)
  }

  private func answered(_ batch: Batch, _ response: JSONValue, wasRepeated: Bool) {
    if response["applied"] == false {
      let guards = batch.isOwnTransaction ? [] : inFlight[0].traits.guards
      let lost = (guards.first(where: \.isLost) ?? guards.last)?.error
      return refused(batch, lost ?? ConclaveError(.conflict, "others have changed what this transaction has read"))
    }
    company = Batch.maxOperations
    let results = response["results"]?.array ?? [response]
    heldResults = batch.steps.enumerated().flatMap { index, step in
      var result = index < results.count ? results[index] : [:]
      result["repeated"] = JSONValue(wasRepeated)
      return step.writes.map { ($0, result) }
    }
  }

  private func releaseHeldResults() {
    guard let results = heldResults else { return }
    (inFlight, heldResults) = ([], nil)
    for (write, result) in results { write.call.succeed(result) }
  }

  private func refused(_ batch: Batch, _ error: ConclaveError) {
    let writes = inFlight
    inFlight = []
    guard let last = writes.last else { return }
    if error.retry == .unknown || error.code == .unknownOutcome {
      for write in writes { write.call.fail(error) }
      return
    }
    let index = batch.steps.count == 1 ? 0 : error.details["index"]?.int ?? -1
    let cause = batch.steps.indices.contains(index) ? batch.steps[index].writes.last : nil
    let condemned = writes.count > 1 ? batch.condemned(by: error, at: index) : []
    if error.retry == .safe {
      for write in writes { write.lastRefusal = error }
      backOff(writes[0], atLeast: max(0.05, error.retryAfter))
    } else if error.code == .conflict, let cause, cause.traits.retriesConflicts {
      cause.lastRefusal = error
      cause.conflicts += 1
      if cause.isOutOfAttempts {
        cause.call.fail(ConclaveError(.conflict, error.message, retry: .safe))
      } else {
        backOff(cause, atLeast: 0)
      }
    } else if !condemned.isEmpty {
      var details = error.details
      details["index"] = nil
      for write in condemned { write.call.fail(ConclaveError(error.code, error.message, details: details)) }
      let others = batch.steps.filter { !$0.writes.allSatisfy(\.call.isFinished) }
      company = max(1, min(others.count, Self.waryCompany))
    } else if batch.steps.count > 1 {
      // Nothing was applied. Only a request of its own tells how a write would have ended alone.
      for write in cause.map({ [$0] }) ?? writes { write.goesAlone = true }
    } else {
      company = Batch.maxOperations
      last.call.fail(error)  // The values that it would have overwritten are sent after all.
    }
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
