/// Writes that have waited together, as one request. The servers give each its own outcome.
///
/// A batch has its own copy of the replica, so that it can be built without the monitor's lock.
struct Batch {
  /// A write needs the result of an earlier one, so it has to wait for the next batch.
  struct Undecided: Error {}

  /// The servers' limit for one transaction.
  private static let maxConditions = 128

  private(set) var replica: Replica
  private(set) var writes: [Writer.Write] = []
  private var bodies: [JSONValue] = []
  /// An observer's session, if a transaction has no room for it as a condition.
  private var unbound: JSONValue?
  /// `place` is a prefix unless the operation has a key.
  private var operations: [(place: Place, hasKey: Bool, body: JSONValue)] = []

  init(on replica: Replica) { self.replica = replica }

  /// Takes as many of the writes as can go together, or none if the first needs no request.
  /// With `isCaughtUp`, a conflict has brought the replica up to date since the first one was called.
  /// An observer passes the `session` of its replica, outside of which the servers must not apply its writes.
  init(_ candidates: [Writer.Write], on replica: Replica, session: JSONValue?, maxBytes: Int, isCaughtUp: Bool) throws {
    self.replica = replica
    var bytes = 0
    for write in candidates {
      // A closure that throws may have seen a write that will be refused, so it gets another run.
      guard let own = try writes.isEmpty ? write.request(self) : (try? write.request(self)) else { break }
      let then = own["then"]?.array ?? [own]
      // A lock's fence is a condition, unless an operation carries that fence.
      let guards = write.traits.guards.filter { held in
        !then.contains { Place(wire: $0) == held.turn.place && $0["fence"]?.int == held.fence }
      }
      let fences = guards.map { $0.turn.place.condition(["fence": JSONValue($0.fence)]) }
      // The first write of a batch has seen the outcomes of all earlier writes. If the local copy is also up to date,
      // its reads need no confirmation (W13).
      let isFinal = isCaughtUp && writes.isEmpty && then.isEmpty
      if isFinal && fences.isEmpty { break }
      let reads: [JSONValue] = isFinal ? [] : own["if"]?.array ?? []
      if let excess = Self.excess(reads: reads.count, fences: fences.count, writes: then.count) {
        if writes.isEmpty { throw ConclaveError(.badRequest, excess) }
        break
      }
      var added = fences
      if let session, write.traits.mayShare, !then.isEmpty {
        if reads.count < Self.maxConditions { added.append(["session": session]) } else { unbound = session }
      }
      let body = added.isEmpty ? own : .transaction(if: reads + added, then: then)
      bytes += body.description.utf8.count
      guard writes.isEmpty || bytes <= maxBytes else { break }
      writes.append(write)
      bodies.append(body)
      for operation in then {
        guard let store = operation["store"]?.string else { continue }
        let key = operation["key"]?.string
        let place = Place(store: store, key: Name(key ?? operation["prefix"]?.string ?? ""))
        operations.append((place, key != nil, operation))
      }
    }
    self.replica = Replica()  // Otherwise the next event would copy a store's list of blocks.
  }

  /// Says what a transaction's closure has done too often, if anything. Each fence takes the place of a read.
  private static func excess(reads: Int, fences: Int, writes: Int) -> String? {
    if writes > maxConditions { return "the function has made \(writes) writes, but may make at most \(maxConditions)" }
    guard reads + fences > maxConditions else { return nil }
    return "the function has read \(reads) keys or lists, but may read at most \(maxConditions - fences); "
      + "read the keys with a prefix as one list"
  }

  func request() -> JSONValue {
    var request = combinedBodies()
    if let unbound { request["session"] = unbound }
    return request
  }

  private func combinedBodies() -> JSONValue {
    if bodies.count == 1 { return bodies[0] }
    var items = bodies
    for index in items.indices where writes[index].traits.retriesConflicts { items[index]["stop_unless_bound"] = true }
    return ["do": "writes", "writes": JSONValue(items), "sums_only": true]
  }

  /// Returns the operations so far that may write a key.
  func operations(on place: Place) -> [JSONValue] {
    operations.filter {
      $0.hasKey ? $0.place == place : $0.place.store == place.store && place.key.starts(with: $0.place.key)
    }.map(\.body)
  }

  /// Returns the value that a key has if the writes so far are applied.
  func value(at place: Place) throws -> JSONValue? {
    guard let last = operations(on: place).last else { return replica[place]?.value }
    guard ["put", "patch", "delete"].contains(last["do"]?.string ?? "") else { throw Undecided() }
    return last.writtenValue
  }

  /// Reports whether a key may have a deadline or a binding, whichever of the writes so far are applied.
  func mayEnd(_ place: Place) -> Bool {
    if replica[place]?.expiresAt != nil || replica[place]?.boundTo != nil { return true }
    return operations(on: place).contains { $0["ttl_ms"] != nil || $0["bind"] != nil }
  }

  /// Returns the condition under which `value(at:)` is right.
  func condition(at place: Place) throws -> JSONValue {
    if operations(on: place).isEmpty { return replica.unchanged(place) }
    return try value(at: place).map { ["value": $0] } ?? ["absent": true]
  }

  /// Makes sure that the local copy is right about the keys under a prefix.
  func checkUnwritten(_ prefix: Place) throws {
    let isBelow = operations.contains { $0.place.store == prefix.store && $0.place.key.starts(with: prefix.key) }
    if isBelow || !operations(on: prefix).isEmpty { throw Undecided() }
  }
}

extension JSONValue {
  /// The value of an operation. The only `patch` is that of `change`, which replaces the whole value.
  var writtenValue: JSONValue? { (self["ops"]?.array?.first ?? self)["value"] }

  static func transaction(if conditions: [JSONValue], then operations: [JSONValue]) -> JSONValue {
    JSONValue(fields: [
      ("do", "txn"), ("if", conditions.isEmpty ? nil : JSONValue(conditions)), ("then", JSONValue(operations)),
    ])
  }
}
