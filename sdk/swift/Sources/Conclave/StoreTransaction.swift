import Foundation

/// What the closure of ``ConclaveStore/transact(timeout:isolation:_:)`` reads and writes. Reads include the closure's
/// own earlier writes.
public struct StoreTransaction {
  private let store: String
  private let batch: Batch
  private let fences: [Place: Int]
  private let options: ConclaveRoom.Options
  private var read: Set<Name> = []
  private var listed: Set<Name> = []
  private var cleared: Set<Name> = []
  /// The last operation on each key, and the keys in the order of their first write.
  private var written: [Name: JSONValue] = [:]
  private var order: [Name] = []
  private var moves: Moves
  /// The atomic operations, which follow all other writes.
  private var atomics: [(key: Name, request: JSONValue)] = []
  /// The error of a call that cannot throw.
  private var misuse: ConclaveError?

  init(store: String, batch: Batch, fences: [Place: Int], options: ConclaveRoom.Options) {
    (self.store, self.batch, self.fences, self.options) = (store, batch, fences, options)
    moves = Moves(coders: options.coders)
  }

  /// Creates a transaction on these keys and values, for a fake store in tests. Read its outcome with `entries("")`.
  public init(contents: [String: JSONValue]) {
    var replica = Replica()
    for (key, value) in contents {
      replica.apply(event: ["value": value], type: "put", at: Place(store: "", key: Name(key)))
    }
    self.init(store: "", batch: Batch(on: replica), fences: [:], options: ConclaveRoom.Options())
  }

  /// Returns a key's value, or `nil` if the key is absent.
  public mutating func value<Value: Decodable>(_ key: String, as type: Value.Type = Value.self) throws -> Value? {
    if let error = refusal(where: { $0 == Name(key) }) { throw error }
    if !isOverwritten(Name(key)) {
      try options.watch.check(place(Name(key)))
      read.insert(Name(key))
      if let stored = try current(Name(key)) { moves.read(Name(key), as: type, stored: stored) }
    }
    return try options.coders.decode(current(Name(key)), key: key)
  }

  /// Returns the values under a prefix, oldest first. The closure runs again if any key under the prefix changes.
  public mutating func entries<Value: Decodable>(
    _ prefix: String, as type: Value.Type = JSONValue.self
  ) throws -> [(key: String, value: Value)] {
    if let error = Self.refusal(ofPattern: prefix) { throw error }
    try options.watch.check(place(Name(prefix + "*")))
    if let error = refusal(where: { $0.starts(with: Name(prefix)) }) { throw error }
    listed.insert(Name(prefix))
    try batch.checkUnwritten(place(Name(prefix)))
    let stored = entries(under: Name(prefix)).sorted { ($0.value.createdRev, $0.key) < ($1.value.createdRev, $1.key) }
    for (key, entry) in stored where !isOverwritten(key) { moves.read(key, as: type, stored: entry.value) }
    let created = order.filter { $0.starts(with: Name(prefix)) && batch.replica[place($0)] == nil }
    return try (stored.map(\.key) + created).compactMap { key in
      try current(key).map { (key.text, try options.coders.require($0, key: key.text)) }
    }
  }

  /// Sets a key, which is deleted after `ttl` seconds. If the closure has read the key, what the value's type cannot
  /// see is kept, as in `change`.
  public mutating func set(_ key: String, _ value: some Encodable, ttl: TimeInterval? = nil) throws {
    let name = Name(key)
    if let error = refusal(where: { $0 == name }) { throw error }
    let stored = try read.contains(name) || listed.contains(where: name.starts) ? current(name) : nil
    let new = try options.coders.encode(value, replacing: stored, key: key)
    write("put", name, [("value", new), ("ttl_ms", try JSONValue(ttl: ttl))])
    try moves.set(name, to: value, old: stored)
  }

  /// Deletes a key. It is no error if the key is absent.
  public mutating func delete(_ key: String) {
    if let error = refusal(where: { $0 == Name(key) }) { misuse = error }
    write("delete", Name(key), [])
    moves.delete { $0 == Name(key) }
  }

  /// Deletes all keys under a prefix. Keys that the closure sets afterwards are kept.
  public mutating func deletePrefix(_ prefix: String) {
    if let error = Self.refusal(ofPattern: prefix) { misuse = error }
    if let error = refusal(where: { $0.starts(with: Name(prefix)) }) { misuse = error }
    order.removeAll { $0.starts(with: Name(prefix)) }
    written = written.filter { !$0.key.starts(with: Name(prefix)) }
    moves.delete { $0.starts(with: Name(prefix)) }
    cleared.insert(Name(prefix))
  }

  /// Returns the conditions under which all that the closure has read is right.
  func reads() throws -> [JSONValue] {
    let lists: [JSONValue] = try listed.map { prefix in
      try batch.checkUnwritten(place(prefix))  // The closure may have caught that error.
      let revs = entries(under: prefix).map(\.value.rev)
      return [
        "store": JSONValue(store), "prefix": JSONValue(prefix.text), "count": JSONValue(revs.count),
        "max_rev": JSONValue(revs.max() ?? 0),
      ]
    }
    let keys = try read.filter { !listed.contains(where: $0.starts) }.map(place)
      .map { try $0.condition(batch.condition(at: $0)) }
    return lists + keys
  }

  /// Returns the request, or `nil` if the closure has neither read nor written.
  mutating func finish() throws -> JSONValue? {
    if let misuse { throw misuse }
    for (key, value) in try moves.restore(order: order, isOverwritten: isOverwritten) {
      write("put", key, [("value", value), ("ttl_ms", written[key]?["ttl_ms"])])
    }
    let deletions = cleared.map { prefix in
      let held = fences.filter { $0.key.store == store && $0.key.key.starts(with: prefix) }
      let list = held.isEmpty ? nil : JSONValue(fields: held.map { ($0.key.key.text, JSONValue($0.value)) })
      return JSONValue(fields: [
        ("do", "delete"), ("store", JSONValue(store)), ("prefix", JSONValue(prefix.text)), ("fences", list),
      ])
    }
    let writes: [JSONValue] = order.compactMap { written[$0] } + atomics.map(\.request)
    let (conditions, operations) = try (reads(), deletions + writes)
    return conditions.isEmpty && operations.isEmpty ? nil : .transaction(if: conditions, then: operations)
  }

  mutating func compute(
    _ verb: String, _ key: String, _ field: String, _ operand: some Encodable, _ more: AtomicOptions
  ) throws {
    let at = place(Name(key))
    let encoded = try options.coders.encode(operand)
    let fields: [(String, JSONValue?)] = [
      (field, verb == "update" ? try encoded.asUpdate(of: key) : encoded), ("fence", fences[at].map { JSONValue($0) }),
    ]
    atomics.append((at.key, at.request(verb, fields + more.fields)))
  }

  /// No key contains a `*`, so a pattern would silently match nothing.
  private static func refusal(ofPattern prefix: String) -> ConclaveError? {
    guard prefix.utf8.contains(UInt8(ascii: "*")) else { return nil }
    return ConclaveError(.badRequest, "\"\(prefix)\" is a pattern: pass a prefix, without \"*\"")
  }

  /// Returns an error if one of these keys has had an atomic operation.
  private func refusal(where matches: (Name) -> Bool) -> ConclaveError? {
    guard let key = atomics.map(\.key).first(where: matches) else { return nil }
    return ConclaveError(.badRequest, "key \(key.text) cannot be used after an atomic operation on it")
  }

  private mutating func write(_ verb: String, _ key: Name, _ fields: [(String, JSONValue?)]) {
    let request = place(key).request(verb, fields + [("fence", fences[place(key)].map { JSONValue($0) })])
    if written.updateValue(request, forKey: key) == nil { order.append(key) }
  }

  private func place(_ key: Name) -> Place { Place(store: store, key: key) }

  private func entries(under prefix: Name) -> [SortedEntries.Element] {
    batch.replica.stores[store]?.under(prefix) ?? []
  }

  private func isOverwritten(_ key: Name) -> Bool { written[key] != nil || cleared.contains(where: key.starts) }

  private func current(_ key: Name) throws -> JSONValue? {
    try isOverwritten(key) ? written[key]?["value"] : batch.value(at: place(key))
  }
}

extension JSONValue {
  /// Converts a time to live from seconds to the protocol's milliseconds.
  init?(ttl: TimeInterval?) throws {
    guard let ttl else { return nil }
    guard (0.001...1e9).contains(ttl) else { throw ConclaveError(.badRequest, "ttl is out of range: \(ttl) seconds") }
    self.init(Int((ttl * 1000).rounded()))
  }
}
