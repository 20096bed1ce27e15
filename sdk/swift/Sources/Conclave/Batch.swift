/// The writes that go to the servers in one request. Several go as one transaction, in the order of their calls.
///
/// A batch has its own copy of the replica, so that it can be built without the monitor's lock.
struct Batch {
  /// An operation, with the writes that it stands for. It is that of the last of them.
  struct Step {
    var writes: [Writer.Write]
    var body: JSONValue
  }

  static let maxOperations = 100
  private static let maxBytes = 256 << 10
  private static let verbs: Set<String> = ["put", "delete", "update", "append", "remove", "add", "send"]
  private static let limitsOfOneWrite: Set<String> = [
    "value_bytes", "message_bytes", "keys_per_store", "session_bytes",
  ]

  private(set) var replica: Replica
  private(set) var steps: [Step] = []
  private var lastOperations: [Place: JSONValue] = [:]
  private var lastCreated: [String: Name] = [:]
  private var bytes = 0
  private let maxSteps: Int

  /// Takes as many of the writes as can go together. There are no steps if the first needs no request.
  ///
  /// With `keepsOrder`, it ends before it would create keys out of alphabetical order, which is how other clients list
  /// the entries of one revision.
  init(_ writes: [Writer.Write], on replica: Replica, keepsOrder: Bool, maxSteps: Int) throws {
    (self.replica, self.maxSteps) = (replica, maxSteps)
    if let first = writes.first, let body = try first.request(self) {
      append(first, body)
      for write in writes.dropFirst() {
        guard offer(write, keepsOrder: keepsOrder) else { break }
      }
    }
    self.replica = Replica()  // Otherwise the next event would copy a whole store.
  }

  var writes: [Writer.Write] { steps.flatMap(\.writes) }

  /// Returns a key's value after the writes so far, unless the servers compute it. Then it is the stored one.
  func value(at place: Place) -> JSONValue? {
    guard let last = lastOperations[place], !Self.computes(last) else { return replica[place]?.value }
    return last["value"]
  }

  /// Returns the condition under which `value(at:)` is right. An earlier write of this batch makes it needless.
  func condition(at place: Place) -> JSONValue? { lastOperations[place] == nil ? replica.unchanged(place) : nil }

  /// Returns the request. A lock's fence is a condition of it, unless an operation carries that fence.
  var request: JSONValue {
    let bodies = steps.map(\.body)
    let own = isOwnTransaction ? bodies[0] : nil
    let operations = own?["then"]?.array ?? bodies
    let guards = steps[0].writes[0].traits.guards.filter { held in
      !operations.contains { Place(wire: $0) == held.turn.place && $0["fence"]?.int == held.fence }
    }
    if bodies.count == 1 && guards.isEmpty { return bodies[0] }
    let fences = guards.map { $0.turn.place.condition(["fence": JSONValue($0.fence)]) }
    return .transaction(if: (own?["if"]?.array ?? []) + fences, then: operations)
  }

  /// Whether the only write is a transaction with conditions of its own.
  var isOwnTransaction: Bool { steps[0].body["do"] == "txn" }

  /// Returns the writes that would certainly have had this refusal of a step alone. The servers run the operations in
  /// order, so most refusals of one are what it gets after the writes before it.
  func condemned(by error: ConclaveError, at index: Int) -> [Writer.Write] {
    let isOfOneWrite =
      switch error.code {
      case .limitExceeded: Self.limitsOfOneWrite.contains(error.details["limit"]?.string ?? "")
      // The servers may judge a condition without computing the values before it.
      case .forbidden: error.details["reason"] != "condition" && error.details["reason"] != "exists"
      default: [.locked, .staleFence, .wrongType, .badRequest].contains(error.code)
      }
    guard isOfOneWrite, steps.indices.contains(index), let cause = steps[index].writes.last else { return [] }
    guard error.code == .locked, let place = Place(wire: steps[index].body) else { return [cause] }
    let alike = steps.filter { Place(wire: $0.body) == place && $0.body["fence"] == nil }.flatMap(\.writes)
    return alike.filter { $0.traits.reads == nil && !$0.traits.retriesConflicts } + [cause]
  }

  private mutating func offer(_ write: Writer.Write, keepsOrder: Bool) -> Bool {
    guard let last = steps.indices.last, Self.isOperation(steps[last].body) else { return false }
    if let place = write.traits.reads, lastOperations[place].map(Self.computes) == true { return false }
    // A closure that throws or declines may have seen a write that will be refused, so it gets another run.
    guard let body = try? write.request(self), Self.isOperation(body) else { return false }
    let size = body.description.utf8.count
    guard bytes + size <= Self.maxBytes else { return false }
    if write.traits.overwrites, steps[last].writes[0].traits.overwrites, let place = Place(wire: body),
      place == Place(wire: steps[last].body), ["fence", "ttl_ms"].allSatisfy({ body[$0] == steps[last].body[$0] })
    {
      bytes += size - steps[last].body.description.utf8.count
      steps[last].writes.append(write)
      steps[last].body = body
      lastOperations[place] = body
      return true
    }
    if keepsOrder, let place = created(by: body), let before = lastCreated[place.store], place.key < before {
      return false
    }
    guard steps.count < maxSteps else { return false }
    append(write, body)
    return true
  }

  private mutating func append(_ write: Writer.Write, _ body: JSONValue) {
    steps.append(Step(writes: [write], body: body))
    bytes += body.description.utf8.count
    if let place = created(by: body) { lastCreated[place.store] = place.key }
    if let place = Place(wire: body) { lastOperations[place] = body }
  }

  private func created(by body: JSONValue) -> Place? {
    guard let place = Place(wire: body), body["do"] != "delete" else { return nil }
    let isAbsent = lastOperations[place].map { $0["do"] == "delete" } ?? (replica[place] == nil)
    return isAbsent ? place : nil
  }

  private static func isOperation(_ body: JSONValue) -> Bool { verbs.contains(body["do"]?.string ?? "") }
  private static func computes(_ body: JSONValue) -> Bool { body["do"] != "put" && body["do"] != "delete" }
}

extension JSONValue {
  static func transaction(if conditions: [JSONValue], then operations: [JSONValue]) -> JSONValue {
    JSONValue(fields: [
      ("do", "txn"), ("if", conditions.isEmpty ? nil : JSONValue(conditions)), ("then", JSONValue(operations)),
    ])
  }
}
