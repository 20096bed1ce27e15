import Foundation

/// The keys and values of one store in a room.
///
/// Reads use the local copy and never wait. A write returns when the servers have applied it, and by then the local
/// copy includes it. Writes take effect in the order of the calls, even if they come from several tasks of one actor.
///
/// A write that times out throws a ``ConclaveError`` whose `retry` says whether it may have been applied. If its task
/// is cancelled, it throws `CancellationError` if it was not sent, and `unknownOutcome` otherwise.
public class ConclaveStore: @unchecked Sendable {
  // The class is unchecked only because ConclaveRoom inherits from it. It has no mutable state of its own.
  let core: Core
  let storeName: String

  init(core: Core, storeName: String) {
    self.core = core
    self.storeName = storeName
  }

  func place(_ key: String) -> Place { Place(store: storeName, key: Name(key)) }

  /// Returns the place of a key, or throws if the local copy cannot answer for it.
  func watched(_ key: String) throws -> Place {
    try core.options.watch.check(place(key))
    return place(key)
  }

  /// Like `watched`, for reads that cannot throw. Any result would make the key appear to be absent.
  func requireWatched(_ key: String) -> Place {
    do { return try watched(key) } catch { fatalError("Conclave: \(error)") }
  }

  /// Whether the local copy has this key if it exists. That is always so unless you have set ``ConclaveRoom/Watch``.
  public func isWatched(_ key: String) -> Bool { (try? watched(key)) != nil }

  /// The key's value, or `nil` if the key is absent.
  ///
  /// - Precondition: The key is watched. ``value(_:as:)`` throws instead.
  public subscript(key: String) -> JSONValue? { core.sync { core.replica[requireWatched(key)]?.value } }

  /// Returns the key's value as your own type, or `nil` if the key is absent. Throws `wrongType` if it does not fit,
  /// and `badRequest` if the key is not watched.
  public func value<Value: Decodable>(_ key: String, as type: Value.Type = Value.self) throws -> Value? {
    let place = try watched(key)
    return try Self.decode(core.sync { core.replica[place]?.value }, key: key)
  }

  /// Reads a key's value from the servers. The read is linearizable, and also works for a key that is not watched.
  public func fetch<Value: Decodable>(
    _ key: String, as type: Value.Type = JSONValue.self, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws -> Value? {
    let request = place(key).request("get")
    let response = try await write(timeout: timeout, isolation: isolation) { request }
    return try Self.decode(response["entry"]?["value"], key: key)
  }

  /// All watched keys with their values, as an object that is sorted by key.
  public var contents: JSONValue {
    guard core.passes({ try $0.check(store: storeName) }) else { return [:] }
    let entries = core.sync { core.replica.stores[storeName] ?? [:] }
    let sorted = entries.sorted { $0.key.text.utf8.lexicographicallyPrecedes($1.key.text.utf8) }
    return JSONValue(fields: sorted.map { ($0.key.text, $0.value.value) })
  }

  /// Returns the key's current value, and then each change. The value is `nil` while the key is absent.
  ///
  /// A consumer that falls behind skips to the newest value. A value of another type is skipped, and reported to
  /// ``ConclaveRoom/errors()``. So is a key that is not watched, and its stream ends at once.
  public func values<Value: Decodable & Sendable>(
    _ key: String, as type: Value.Type = JSONValue.self
  ) -> AsyncStream<Value?> {
    let place = place(key)
    guard core.passes({ try $0.check(place) }) else { return .ended }
    return core.states(
      of: [.key(place)], read: { $0.replica[place]?.value }, convert: { try Self.decode($0, key: key) })
  }

  /// Returns the current ``contents``, and then each change.
  public func contentUpdates() -> AsyncStream<JSONValue> {
    guard core.passes({ try $0.check(store: storeName) }) else { return .ended }
    return core.states(of: [.store(storeName)], read: { _ in self.contents }, convert: { $0 })
  }

  /// Sets a key, whatever its value is. Of several `set`s of one key that wait in a row, only the last is sent.
  public func set(
    _ key: String, _ value: some Encodable, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    try await write("put", key, [("value", JSONValue(encoding: value))], timeout, isolation)
  }

  /// Deletes a key. It is no error if the key is absent.
  public func delete(
    _ key: String, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation
  ) async throws {
    try await write("delete", key, [], timeout, isolation)
  }

  /// Merges fields into an object, or appends an array to an array. Any other value is replaced.
  /// The servers compute the result, so concurrent updates lose nothing.
  public func update(
    _ key: String, _ value: some Encodable, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    try await write("update", key, [("value", JSONValue(encoding: value))], timeout, isolation)
  }

  /// Appends items to an array. With `unique`, it appends only those that the array does not have.
  public func append(
    _ key: String, _ items: [some Encodable], unique: Bool = false, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    let values = JSONValue(try items.map { try JSONValue(encoding: $0) })
    try await write("append", key, [("values", values), ("unique", unique ? true : nil)], timeout, isolation)
  }

  /// Removes all items that equal one of these from an array.
  public func remove(
    _ key: String, _ items: [some Encodable], timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    let values = JSONValue(try items.map { try JSONValue(encoding: $0) })
    try await write("remove", key, [("values", values)], timeout, isolation)
  }

  /// Adds to a number, and returns the sum. An absent key counts as 0.
  @discardableResult
  public func add<Number: Numeric & Codable>(
    _ key: String, _ amount: Number, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation
  ) async throws -> JSONValue {
    try await write("add", key, [("by", JSONValue(encoding: amount))], timeout, isolation)["value"] ?? .null
  }

  /// Computes a key's new value from its current one, and returns the value that was written.
  ///
  /// This is a compare-and-set: if somebody else writes the key first, `transform` runs again with their value. So it
  /// must be quick and have no side effects. If it throws, nothing is written.
  ///
  /// Fields that `Value` does not have are dropped; use ``JSONValue`` to keep them. If `Value` would round a stored
  /// number, the call throws `wrongType`.
  @discardableResult
  public func change<Value: Codable & Sendable>(
    _ key: String, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation,
    _ transform: @escaping @Sendable (Value?) throws -> Value
  ) async throws -> Value {
    let place = try watched(key)
    return try await core.perform(isolation: isolation) { [core] (call: Call<Value>) in
      let fence = core.locks.fences[place].map { JSONValue($0) }
      var written: Value?
      let inner = Call<JSONValue> { result in
        if case .failure(let error) = result { call.fail(error) } else if let written { call.succeed(written) }
      }
      call.onCancel = { inner.onCancel?() }
      let write = Writer.Write(inner, timeout: timeout ?? core.options.writeTimeout) {
        let entry = core.replica[place]
        let old: Value? = try Self.decode(entry?.value, key: key)
        if let entry, let old, Value.self != JSONValue.self, entry.value.isAltered(in: try JSONValue(encoding: old)) {
          throw ConclaveError(.wrongType, "key \(key): \(Value.self) cannot hold the value exactly; use JSONValue")
        }
        let new = try transform(old)
        written = .some(new)
        let condition: JSONValue = entry.map { ["rev": JSONValue($0.rev)] } ?? ["absent": true]
        return place.request("put", [("value", try JSONValue(encoding: new)), ("if", condition), ("fence", fence)])
      }
      write.retriesConflicts = true
      core.writer.add(write)
    }
  }

  private static func decode<Value: Decodable>(_ value: JSONValue?, key: String) throws -> Value? {
    guard let value else { return nil }
    do {
      return .some(try value.decode(as: Value.self))
    } catch let error as ConclaveError {
      throw ConclaveError(error.code, "key \(key): \(error.message)", details: ["key": JSONValue(key)])
    }
  }

  @discardableResult
  private func write(
    _ verb: String, _ key: String, _ fields: [(String, JSONValue?)], _ timeout: TimeInterval?,
    _ isolation: isolated (any Actor)?
  ) async throws -> JSONValue {
    try await core.perform(isolation: isolation) { enqueue(verb, key, fields, timeout: timeout, call: $0) }
  }

  /// Queues a write of one key, with the fence that the key has now. The caller holds the monitor's lock.
  func enqueue(
    _ verb: String, _ key: String, _ fields: [(String, JSONValue?)], timeout: TimeInterval?, call: Call<JSONValue>
  ) {
    let place = place(key)
    let fence = core.locks.fences[place]
    let request = place.request(verb, fields + [("fence", fence.map { JSONValue($0) })])
    let write = Writer.Write(call, timeout: timeout ?? core.options.writeTimeout) { request }
    if verb == "put" { write.overwrites = (place, fence) }
    core.writer.add(write)
  }

  /// Queues a request that is built when it is its turn.
  @discardableResult
  func write(
    timeout: TimeInterval?, retriesConflicts: Bool = false, isolation: isolated (any Actor)?,
    request: @escaping @Sendable () -> JSONValue?
  ) async throws -> JSONValue {
    try await core.perform(isolation: isolation) { (call: Call<JSONValue>) in
      let write = Writer.Write(call, timeout: timeout ?? core.options.writeTimeout, request: request)
      write.retriesConflicts = retriesConflicts
      core.writer.add(write)
    }
  }
}
