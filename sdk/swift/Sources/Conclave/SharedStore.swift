import Foundation

/// A store, as a protocol that tests can replace with a fake. ``ConclaveStore`` conforms to it, and documents each
/// requirement. Later releases may add requirements.
public protocol SharedStore: Sendable {
  var contents: JSONValue { get }

  func value<Value: Decodable>(_ key: String, as type: Value.Type) throws -> Value?
  func entry(_ key: String) throws -> ConclaveStore.Entry?
  func values<Value: Decodable & Sendable>(_ key: String, as type: Value.Type) -> AsyncStream<Value?>
  func contentUpdates() -> AsyncStream<JSONValue>
  func tally(_ prefix: String) -> AsyncThrowingStream<ConclaveStore.Tally?, any Error>
  func tallyItems(_ prefix: String) -> AsyncThrowingStream<ConclaveStore.Tally?, any Error>
  func claimState(_ key: String) -> ConclaveStore.Claim
  func claimUpdates(_ key: String) -> AsyncStream<ConclaveStore.Claim>
  func fetch<Value: Decodable>(
    _ key: String, as type: Value.Type, timeout: TimeInterval?, isolation: isolated (any Actor)?
  ) async throws -> Value?
  func set(
    _ key: String, _ value: some Encodable, ttl: TimeInterval?, timeout: TimeInterval?, isolation: isolated (any Actor)?
  ) async throws
  func delete(_ key: String, timeout: TimeInterval?, isolation: isolated (any Actor)?) async throws
  func update(_ key: String, _ value: some Encodable, timeout: TimeInterval?, isolation: isolated (any Actor)?)
    async throws
  func append(
    _ key: String, _ items: [some Encodable], unique: Bool, timeout: TimeInterval?, isolation: isolated (any Actor)?)
    async throws
  func remove(_ key: String, _ items: [some Encodable], timeout: TimeInterval?, isolation: isolated (any Actor)?)
    async throws
  func add<Number: Numeric & Codable>(
    _ key: String, _ amount: Number, timeout: TimeInterval?, isolation: isolated (any Actor)?
  ) async throws -> JSONValue
  func change<Value: Codable & Sendable>(
    _ key: String, timeout: TimeInterval?, isolation: isolated (any Actor)?,
    _ transform: @escaping @Sendable (Value?) throws -> Value
  ) async throws -> Value
  func edit<Value: Codable & Sendable>(
    _ key: String, timeout: TimeInterval?, isolation: isolated (any Actor)?,
    _ decide: @escaping @Sendable (Value?) throws -> ConclaveStore.Edit<Value>
  ) async throws -> Value?
  func transact<Value: Sendable>(
    timeout: TimeInterval?, isolation: isolated (any Actor)?,
    _ body: @escaping @Sendable (inout StoreTransaction) throws -> Value
  ) async throws -> Value
  func withFencedLock<Value: Sendable>(
    _ key: String, wait: TimeInterval, isolation: isolated (any Actor)?,
    _ body: @escaping @Sendable (HeldLock) async throws -> Value
  ) async throws -> Value
  func claim(_ key: String, value: JSONValue, takeOver: Bool, timeout: TimeInterval?, isolation: isolated (any Actor)?)
    async throws -> Bool
  func releaseClaim(_ key: String, timeout: TimeInterval?, isolation: isolated (any Actor)?) async throws
}

// The label `caller` keeps these from satisfying the requirements, which would be an endless recursion.
extension SharedStore {
  /// Calls `fetch` with the default arguments of ``ConclaveStore``.
  public func fetch<Value: Decodable>(
    _ key: String, as type: Value.Type = JSONValue.self, timeout: TimeInterval? = nil,
    caller: isolated (any Actor)? = #isolation
  ) async throws -> Value? {
    try await fetch(key, as: type, timeout: timeout, isolation: caller)
  }

  /// Calls `set` with the default arguments of ``ConclaveStore``.
  public func set(
    _ key: String, _ value: some Encodable, ttl: TimeInterval? = nil, timeout: TimeInterval? = nil,
    caller: isolated (any Actor)? = #isolation
  ) async throws {
    try await set(key, value, ttl: ttl, timeout: timeout, isolation: caller)
  }

  /// Calls `delete` with the default arguments of ``ConclaveStore``.
  public func delete(_ key: String, timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation)
    async throws
  {
    try await delete(key, timeout: timeout, isolation: caller)
  }

  /// Calls `update` with the default arguments of ``ConclaveStore``.
  public func update(
    _ key: String, _ value: some Encodable, timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation
  ) async throws {
    try await update(key, value, timeout: timeout, isolation: caller)
  }

  /// Calls `append` with the default arguments of ``ConclaveStore``.
  public func append(
    _ key: String, _ items: [some Encodable], unique: Bool = false, timeout: TimeInterval? = nil,
    caller: isolated (any Actor)? = #isolation
  ) async throws {
    try await append(key, items, unique: unique, timeout: timeout, isolation: caller)
  }

  /// Calls `remove` with the default arguments of ``ConclaveStore``.
  public func remove(
    _ key: String, _ items: [some Encodable], timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation
  ) async throws {
    try await remove(key, items, timeout: timeout, isolation: caller)
  }

  /// Calls `add` with the default arguments of ``ConclaveStore``.
  @discardableResult
  public func add<Number: Numeric & Codable>(
    _ key: String, _ amount: Number, timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation
  ) async throws -> JSONValue {
    try await add(key, amount, timeout: timeout, isolation: caller)
  }

  /// Calls `change` with the default arguments of ``ConclaveStore``.
  @discardableResult
  public func change<Value: Codable & Sendable>(
    _ key: String, timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation,
    _ transform: @escaping @Sendable (Value?) throws -> Value
  ) async throws -> Value {
    try await change(key, timeout: timeout, isolation: caller, transform)
  }

  /// Calls `edit` with the default arguments of ``ConclaveStore``.
  @discardableResult
  public func edit<Value: Codable & Sendable>(
    _ key: String, timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation,
    _ decide: @escaping @Sendable (Value?) throws -> ConclaveStore.Edit<Value>
  ) async throws -> Value? {
    try await edit(key, timeout: timeout, isolation: caller, decide)
  }

  /// Calls `transact` with the default arguments of ``ConclaveStore``.
  @discardableResult
  public func transact<Value: Sendable>(
    timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation,
    _ body: @escaping @Sendable (inout StoreTransaction) throws -> Value
  ) async throws -> Value {
    try await transact(timeout: timeout, isolation: caller, body)
  }

  /// Calls `withFencedLock` with the default arguments of ``ConclaveStore``.
  public func withFencedLock<Value: Sendable>(
    _ key: String, wait: TimeInterval = .infinity, caller: isolated (any Actor)? = #isolation,
    @_inheritActorContext _ body: @escaping @Sendable (HeldLock) async throws -> Value
  ) async throws -> Value {
    try await withFencedLock(key, wait: wait, isolation: caller, body)
  }

  /// Calls `claim` with the default arguments of ``ConclaveStore``.
  @discardableResult
  public func claim(
    _ key: String, value: JSONValue = true, takeOver: Bool = false, timeout: TimeInterval? = nil,
    caller: isolated (any Actor)? = #isolation
  ) async throws -> Bool {
    try await claim(key, value: value, takeOver: takeOver, timeout: timeout, isolation: caller)
  }

  /// Calls `releaseClaim` with the default arguments of ``ConclaveStore``.
  public func releaseClaim(_ key: String, timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation)
    async throws
  {
    try await releaseClaim(key, timeout: timeout, isolation: caller)
  }
}

extension ConclaveStore: SharedStore {}
