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
  /// The locks that must be held for this handle's writes to be applied.
  let guards: [Locks.Guard]

  init(core: Core, storeName: String, guards: [Locks.Guard] = []) {
    self.core = core
    self.storeName = storeName
    self.guards = guards
  }

  var coders: ConclaveRoom.Coders { core.options.coders }

  /// The fences that a write of each key carries if it is called now.
  var fences: [Place: Int] {
    core.sync { core.locks.fences }.merging(guards.map { ($0.turn.place, $0.fence) }) { _, own in own }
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

  /// Returns the key's value as your own type, or `nil` if the key is absent or `null`. Throws `wrongType` if it does
  /// not fit, and `badRequest` if the key is not watched.
  public func value<Value: Decodable>(_ key: String, as type: Value.Type = Value.self) throws -> Value? {
    let place = try watched(key)
    return try coders.decode(core.sync { core.replica[place]?.value }, key: key)
  }

  /// Returns the key's value with its author, or `nil` if the key is absent. Throws `badRequest` if it is not watched.
  public func entry(_ key: String) throws -> Entry? {
    let place = try watched(key)
    return core.sync { core.replica[place] }
  }

  /// Reads a key's value from the servers. The read is linearizable, and also works for a key that is not watched.
  public func fetch<Value: Decodable>(
    _ key: String, as type: Value.Type = JSONValue.self, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws -> Value? {
    let request = place(key).request("get")
    let response = try await write(timeout: timeout, isolation: isolation) { _ in request }
    return try coders.decode(response["entry"]?["value"], key: key)
  }

  /// All watched keys with their values, as an object that is sorted by key.
  public var contents: JSONValue {
    guard core.passes({ try $0.check(store: storeName) }) else { return [:] }
    let sorted = core.sync { core.replica.stores[storeName] }?.under(Name("")) ?? []
    return JSONValue(fields: sorted.map { ($0.key.text, $0.value.value) })
  }

  /// Returns the key's current value, and then each change. The value is `nil` while the key is absent or `null`.
  ///
  /// A consumer that falls behind skips to the newest value. A value of another type is skipped, and reported to
  /// ``ConclaveRoom/errors()``. So is a key that is not watched, and its stream ends at once.
  public func values<Value: Decodable & Sendable>(
    _ key: String, as type: Value.Type = JSONValue.self
  ) -> AsyncStream<Value?> {
    let place = place(key)
    guard core.passes({ try $0.check(place) }) else { return .ended }
    let stored = core.states(of: [.key(place)], read: { $0.replica[place]?.value })
    // The consumer's task decodes, because that runs the app's code.
    return AsyncStream { @Sendable [self] () async -> Value?? in
      for await value in stored {
        do { return .some(try coders.decode(value, key: key)) } catch { report(error) }
      }
      return nil
    }
  }

  /// Returns the current ``contents``, and then each change.
  public func contentUpdates() -> AsyncStream<JSONValue> {
    guard core.passes({ try $0.check(store: storeName) }) else { return .ended }
    return core.states(of: [.store(storeName)], read: { _ in self.contents })
  }

  /// Sets a key, whatever its value is. The entry is deleted after `ttl` seconds.
  public func set(
    _ key: String, _ value: some Encodable, ttl: TimeInterval? = nil, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    try await write("put", key, [("value", coders.encode(value)), ("ttl_ms", JSONValue(ttl: ttl))], timeout, isolation)
  }

  /// Deletes a key. It is no error if the key is absent.
  public func delete(
    _ key: String, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation
  ) async throws {
    try await write("delete", key, [], timeout, isolation)
  }

  /// Merges fields into an object, or appends an array to an array. Any other value is replaced.
  /// The servers compute the result, so concurrent updates lose nothing.
  ///
  /// A property that is `nil` is not encoded, so the stored field stays. A value that is `nil` throws `badRequest`.
  public func update(
    _ key: String, _ value: some Encodable, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    try await write("update", key, [("value", coders.encode(value).asUpdate(of: key))], timeout, isolation)
  }

  /// Appends items to an array. With `unique`, it appends only those that the array does not have, as `remove` sees it.
  public func append(
    _ key: String, _ items: [some Encodable], unique: Bool = false, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    if unique { return try await write("append", matching: items, in: key, timeout: timeout, isolation: isolation) }
    try await write("append", key, [("values", JSONValue(items.map(coders.encode)))], timeout, isolation)
  }

  /// Appends items to an array or a field, up to a greatest length.
  public func append(
    _ key: String, _ items: [some Encodable], options: AtomicOptions, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    let values: (String, JSONValue?) = ("values", try JSONValue(items.map(coders.encode)))
    try await write("append", key, [values] + options.fields, timeout, isolation)
  }

  /// Removes all items that equal one of these from an array, as far as their type can see. If the key is not watched,
  /// they must be equal as JSON.
  public func remove(
    _ key: String, _ items: [some Encodable], timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    try await write("remove", matching: items, in: key, timeout: timeout, isolation: isolation)
  }

  /// Adds to a number, and returns the sum, or `null` if this client may not read the key. An absent key counts as 0.
  @discardableResult
  public func add<Number: Numeric & Codable>(
    _ key: String, _ amount: Number, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation
  ) async throws -> JSONValue {
    try await add(key, amount, options: AtomicOptions(), timeout: timeout, isolation: isolation)
  }

  /// Adds to a number or a field within bounds, and returns the sum.
  @discardableResult
  public func add<Number: Numeric & Codable>(
    _ key: String, _ amount: Number, options: AtomicOptions, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws -> JSONValue {
    let by: (String, JSONValue?) = ("by", try JSONValue(encoding: amount))
    let result = try await write("add", key, [by] + options.fields, timeout, isolation)
    guard result["value"] == nil && result["repeated"] == true else { return result["value"] ?? .null }
    let message = "key \(key): the amount was added, but the sum is unknown because the response was lost"
    throw ConclaveError(.unknownResult, message, details: ["key": JSONValue(key)])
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
    let request = place(key).request(verb, fields + [("fence", fences[place(key)].map { JSONValue($0) })])
    let traits = Writer.Traits(guards: guards, mayShare: true)
    core.writer.add(Writer.Write(call, traits, timeout: timeout ?? core.options.writeTimeout) { _ in request })
  }

  /// Queues a request that is built when it is its turn.
  @discardableResult
  func write(
    _ traits: Writer.Traits = Writer.Traits(), timeout: TimeInterval?, isolation: isolated (any Actor)?,
    request: @escaping @Sendable (Batch) throws -> JSONValue?
  ) async throws -> JSONValue {
    try await core.perform(isolation: isolation) { (call: Call<JSONValue>) in
      core.writer.add(Writer.Write(call, traits, timeout: timeout ?? core.options.writeTimeout, request: request))
    }
  }
}
