import Conclave
import Foundation

/// One of RealtimeKit's stores. It can be used from any thread, and calls subscribers on the main actor.
///
/// Writes return at once, and `get` shows their value until the servers respond. If a write is refused, the error goes
/// to the room's `errors()`, and subscribers are called with the value that the key really has.
///
/// You can write what `JSONSerialization` accepts, `nil`, and `Encodable` values. You read what `JSONSerialization`
/// returns, so JSON's `null` is `NSNull`, and `nil` means that the key is absent.
public final class RtkStore: @unchecked Sendable {
  /// Called with a key and its new value.
  public typealias Listener = @MainActor (String, Any?) -> Void

  /// The constants of the class, as Kotlin Multiplatform exposes them to Swift.
  public struct Companion: Sendable {
    // swift-format-ignore: AlwaysUseLowerCamelCase
    /// Subscribes to all keys.
    public let WILDCARD_KEY = "*"
    /// Creates the constants.
    public init() {}
  }

  /// How often a method may be called.
  public struct RateLimit: Equatable, Sendable {
    /// The number of calls in each period.
    public let maxInvocations: Int
    /// The period, in seconds.
    public let period: TimeInterval
  }

  /// One listener's subscription. It stays active if you discard this handle.
  public struct Subscription: Sendable {
    fileprivate let end: @Sendable () -> Void
    /// Removes exactly this listener. It can be called more than once.
    public func cancel() { end() }
  }

  /// A listener that is only called on the main actor, although its type does not say so.
  private struct PlainListener: @unchecked Sendable {
    let call: (String, Any?) -> Void

    /// The addresses of the closure's code and context. If they are equal, it is the same closure.
    var identity: [UInt8] { withUnsafeBytes(of: self, Array.init) }
  }

  /// The name with which the store was created.
  public let name: String
  private let shared: ConclaveStore

  // The room's lock guards everything below.
  private var shown: [Name: JSONValue] = [:]
  /// The number of unanswered writes of each key. While there are any, the key shows the last one's value.
  private var pending: [Name: Int] = [:]
  private var listeners: [(id: Int, key: Name, identity: [UInt8]?, call: Listener)] = []
  private var lastListenerID = 0
  private static let usualLimit = RateLimit(maxInvocations: 5, period: 1)
  /// Only limits that the app has set are enforced, as in RealtimeKit's SDKs for phones.
  private var limit: RateLimit?
  private var bulkLimit: RateLimit?
  private var calls: [String: (count: Int, since: TimeInterval)] = [:]

  init(name: String, shared: ConclaveStore) {
    self.name = name
    self.shared = shared
    reload()
    shared.observe { [self] keys in
      for key in keys { follow(key) }
    }
  }

  /// Returns a key's value from the local copy.
  public func get(key: String) -> Any? { shared.locked { shown[Name(key)] }?.foundationValue }

  /// Returns the local copy.
  public func getAll() -> [String: Any] {
    Dictionary(shared.locked { shown }.map { ($0.key.text, $0.value.foundationValue) }) { first, _ in first }
  }

  /// Sets a key. Without `sync`, only the local copy changes. With `emit`, this store's own subscribers are called.
  public func set(_ key: String, _ value: Any?, sync: Bool = true, emit: Bool = false) {
    guard let value = convert({ try JSONValue(any: value) }) else { return }
    reportingErrors {
      try write("set", [(key, value)], sync: sync, emit: emit) { shared.submit("put", key, value, completion: $0) }
    }
  }

  /// Appends an array to an array, or merges fields into an object. Any other value is replaced.
  /// The servers compute the result, so concurrent updates lose nothing.
  public func update(_ key: String, _ value: Any?, sync: Bool = true) {
    guard let value = convert({ try JSONValue(any: value) }) else { return }
    reportingErrors {
      let expected = shown[Name(key)]?.updated(with: value) ?? value
      try write("update", [(key, expected)], sync: sync) { shared.submit("update", key, value, completion: $0) }
    }
  }

  /// Deletes a key. `sync` and `emit` are as for ``set(_:_:sync:emit:)``.
  public func delete(key: String, sync: Bool = true, emit: Bool = false) {
    reportingErrors {
      try write("delete", [(key, nil)], sync: sync, emit: emit) { shared.submit("delete", key, nil, completion: $0) }
    }
  }

  /// Sets several keys in one revision.
  public func bulkSet(_ values: [String: Any?]) {
    guard let changes = convert({ try values.map { ($0.key, Optional(try JSONValue(any: $0.value))) } }) else { return }
    reportingErrors {
      if !changes.isEmpty { try write("bulkSet", changes) { shared.submit(changes, completion: $0) } }
    }
  }

  /// Deletes several keys in one revision.
  public func bulkDelete(_ keys: [String]) {
    reportingErrors {
      let changes: [(String, JSONValue?)] = Set(keys.map(Name.init)).map { ($0.text, nil) }
      if !changes.isEmpty { try write("bulkDelete", changes) { shared.submit(changes, completion: $0) } }
    }
  }

  /// Empties the local copy, without changing what the others have.
  public func clear() { populate([:]) }

  /// Replaces the local copy, without changing what the others have.
  public func populate(_ values: [String: Any?]) {
    guard let pairs = convert({ try values.map { (Name($0.key), try JSONValue(any: $0.value)) } }) else { return }
    shared.locked { shown = Dictionary(uniqueKeysWithValues: pairs) }
  }

  /// Calls `onChange` when somebody else changes the key, or any key with the wildcard. There is no initial call.
  @discardableResult
  public func subscribe(key: String, onChange: @escaping Listener) -> Subscription {
    add(key, identity: nil, onChange)
  }

  /// Like the other `subscribe`, for a closure that is not isolated to the main actor. It is still called there.
  @discardableResult @_disfavoredOverload
  public func subscribe(key: String, onChange: @escaping (String, Any?) -> Void) -> Subscription {
    let plain = PlainListener(call: onChange)
    return add(key, identity: plain.identity) { plain.call($0, $1) }
  }

  /// Removes the key's newest listener, because closures on the main actor cannot be compared.
  /// ``Subscription/cancel()`` is exact.
  public func unsubscribe(key: String, onChange: Listener) { remove(key, identity: nil) }

  /// Removes the listener that was subscribed from the same variable, and otherwise acts like the other `unsubscribe`.
  @_disfavoredOverload
  public func unsubscribe(key: String, onChange: @escaping (String, Any?) -> Void) {
    remove(key, identity: PlainListener(call: onChange).identity)
  }

  /// Removes all listeners of the key.
  public func unsubscribe(key: String) { shared.locked { listeners.removeAll { $0.key == Name(key) } } }

  /// How often each of `set`, `update` and `delete` may be called. It is enforced only after
  /// ``updateRateLimits(_:_:)``. Further calls then fail with the `rtk_code` 0013.
  public var rateLimits: RateLimit { shared.locked { limit } ?? Self.usualLimit }

  /// How often each of `bulkSet` and `bulkDelete` may be called.
  public var bulkRateLimits: RateLimit { shared.locked { bulkLimit } ?? Self.usualLimit }

  /// Changes ``rateLimits``.
  public func updateRateLimits(_ count: Int, _ period: TimeInterval) {
    shared.locked { limit = RateLimit(maxInvocations: count, period: period) }
  }

  /// Changes ``bulkRateLimits``.
  public func updateBulkRateLimits(_ count: Int, _ period: TimeInterval) {
    shared.locked { bulkLimit = RateLimit(maxInvocations: count, period: period) }
  }

  func reload() {
    reportingErrors {
      try shared.checkWatched()
      shown = shown.filter { pending[$0.key] != nil }
      for (key, value) in shared.contents.fields ?? [] where pending[Name(key)] == nil { shown[Name(key)] = value }
    }
  }

  private func add(_ key: String, identity: [UInt8]?, _ call: @escaping Listener) -> Subscription {
    shared.locked {
      lastListenerID += 1
      let id = lastListenerID
      listeners.append((id, Name(key), identity, call))
      return Subscription { [self] in shared.locked { listeners.removeAll { $0.id == id } } }
    }
  }

  private func remove(_ key: String, identity: [UInt8]?) {
    shared.locked {
      let candidates = listeners.filter { $0.key == Name(key) }
      let same = candidates.last { identity != nil && $0.identity == identity }
      listeners.removeAll { $0.id == (same ?? candidates.last)?.id }
    }
  }

  /// Converts values without the room's lock, because an `Encodable` runs the app's code.
  private func convert<Value>(_ body: () throws -> Value) -> Value? {
    do {
      return try body()
    } catch {
      shared.report(error)
      return nil
    }
  }

  private func reportingErrors(_ body: () throws -> Void) {
    do { try shared.locked(body) } catch { shared.report(error) }
  }

  private func write(
    _ method: String, _ changes: [(String, JSONValue?)], sync: Bool = true, emit: Bool = false,
    submit: (@escaping () -> Void) -> Void
  ) throws {
    try shared.checkWatched()
    if sync { try admit(method) }
    for (key, value) in changes { show(Name(key), value, emit: emit) }
    guard sync else { return }
    let keys = changes.map { Name($0.0) }
    for key in keys { pending[key, default: 0] += 1 }
    submit { [self] in
      for key in keys {
        pending[key] = pending[key].flatMap { $0 > 1 ? $0 - 1 : nil }
        follow(key)
      }
    }
  }

  private func admit(_ method: String) throws {
    if name == "__rtk_plugins__" {
      throw ConclaveError(.badRequest, "'\(name)' is a reserved store name.", details: ["rtk_code": "0601"])
    }
    guard let limit = method.hasPrefix("bulk") ? bulkLimit : self.limit else { return }
    let window = calls[method].flatMap { now() - $0.since > limit.period ? nil : $0 } ?? (count: 0, since: now())
    guard window.count < limit.maxInvocations else {
      let period = String(format: "%g", limit.period)
      let message = "Method rate limit \(limit.maxInvocations) invocations/\(period)sec exceeded"
      throw ConclaveError(.rateLimited, message, retry: .safe, details: ["rtk_code": "0013"])
    }
    calls[method] = (window.count + 1, window.since)
  }

  /// Shows the servers' value of a key, unless a write of it is still unanswered.
  private func follow(_ key: Name) {
    let value = shared[key.text]
    if pending[key] == nil && value != shown[key] { show(key, value, emit: true) }
  }

  private func show(_ key: Name, _ value: JSONValue?, emit: Bool) {
    shown[key] = value
    guard emit else { return }
    for (id, subscribed, _, call) in listeners where subscribed == key || subscribed.text == Companion().WILDCARD_KEY {
      // Unlike tasks, the main queue keeps the order of the changes.
      DispatchQueue.main.async { [self] in
        if shared.locked({ listeners.contains { $0.id == id } }) { call(key.text, value?.foundationValue) }
      }
    }
  }
}
