import Foundation

/// The writes that run a closure of the app. It runs on a background thread, without any lock of the room.
extension ConclaveStore {
  /// What the closure of ``edit(_:timeout:isolation:_:)`` has decided.
  public enum Edit<Value: Sendable>: Sendable {
    /// Stores this value.
    case set(Value)
    /// Deletes the key.
    case delete
    /// Writes nothing.
    case keep
  }

  /// The result of a closure's last run. The caller reads it only after the write has succeeded.
  private final class Outcome<Value: Sendable>: @unchecked Sendable { var value: Value? }

  /// Computes a key's new value from its current one, and returns the value that was written.
  ///
  /// This is a compare-and-set: if somebody else writes the key first, `transform` runs again with their value. So it
  /// must be quick and have no side effects. If it throws, nothing is written.
  ///
  /// What `Value` cannot see, such as the fields of a newer version, is kept. The call throws `wrongType` if the change
  /// would lose such data. The entry keeps its deadline and its binding.
  @discardableResult
  public func change<Value: Codable & Sendable>(
    _ key: String, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation,
    _ transform: @escaping @Sendable (Value?) throws -> Value
  ) async throws -> Value {
    let value: Value? = try await edit(key, timeout: timeout, isolation: isolation) { .set(try transform($0)) }
    guard let value else { preconditionFailure("an edit that sets a value returns it") }
    return value
  }

  /// Like ``change(_:timeout:isolation:_:)``, but `decide` can also delete the key or write nothing. Returns the key's
  /// value afterwards.
  @discardableResult
  public func edit<Value: Codable & Sendable>(
    _ key: String, timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation,
    _ decide: @escaping @Sendable (Value?) throws -> Edit<Value>
  ) async throws -> Value? {
    let (place, coders, outcome) = (try watched(key), coders, Outcome<Value>())
    let fence = ("fence", fences[place].map { JSONValue($0) })
    let traits = Writer.Traits(guards: guards, mayShare: true, retriesConflicts: true, runsAppCode: true)
    try await writeConfirming(traits, timeout: timeout, isolation: isolation) { batch, failure in
      let (stored, condition) = try (batch.value(at: place), batch.condition(at: place))
      let old: Value? = try coders.decode(stored, key: key)
      var operation: JSONValue?
      let decision: Edit<Value>
      do {
        decision = try decide(old)
      } catch {
        return try failure.confirmation(of: error) { [place.condition(condition)] }
      }
      switch decision {
      case .set(let new):
        outcome.value = .some(new)
        let value = try coders.encode(new, replacing: stored, key: key)
        if stored != nil && batch.mayEnd(place) {  // A put would clear the deadline and the binding.
          let step: JSONValue = ["op": "replace", "path": "", "value": value]
          operation = place.request("patch", [("ops", JSONValue([step])), fence])
        } else {
          operation = place.request("put", [("value", value), fence])
        }
      case .delete:
        outcome.value = nil
        operation = place.request("delete", [fence])
      case .keep:
        outcome.value = old
      }
      // The servers confirm that the decision was made on the current value. If that was a queued one, they must do so
      // before they judge the operation, as they do in a transaction.
      guard var request = operation, batch.operations(on: place).isEmpty else {
        return .transaction(if: [place.condition(condition)], then: operation.map { [$0] } ?? [])
      }
      request["if"] = condition
      return request
    }
    return outcome.value
  }

  /// Runs a closure that reads and writes several keys, and returns its result.
  ///
  /// Its writes are applied together, and only if nothing that it has read has changed. Otherwise it runs again, like
  /// the closure of `change`. If it throws, nothing is written. Endless conflicts make the call throw `conflict`.
  @discardableResult
  public func transact<Value: Sendable>(
    timeout: TimeInterval? = nil, isolation: isolated (any Actor)? = #isolation,
    _ body: @escaping @Sendable (inout StoreTransaction) throws -> Value
  ) async throws -> Value {
    let (fences, options, outcome) = (fences, core.options, Outcome<Value>())
    let traits = Writer.Traits(
      guards: guards, mayShare: true, retriesConflicts: true, maxConflicts: 30, runsAppCode: true)
    try await writeConfirming(traits, timeout: timeout, isolation: isolation) { [storeName] batch, failure in
      var transaction = StoreTransaction(store: storeName, batch: batch, fences: fences, options: options)
      do {
        outcome.value = .some(try body(&transaction))
      } catch {
        return try failure.confirmation(of: error, reads: transaction.reads)
      }
      return try transaction.finish()
    }
    guard let value = outcome.value else { preconditionFailure("a transaction that succeeds has run") }
    return value
  }

  /// Appends or removes items, and compares them with the stored ones as far as their type can see.
  func write<Item: Encodable>(
    _ verb: String, matching items: [Item], in key: String, timeout: TimeInterval?, isolation: isolated (any Actor)?
  ) async throws {
    let (place, coders, given) = (place(key), coders, try items.map(coders.encode))
    let fence = fences[place].map { JSONValue($0) }
    let type: any Encodable.Type = Item.self
    let traits = Writer.Traits(guards: guards, mayShare: true, runsAppCode: true)
    try await write(traits, timeout: timeout, isolation: isolation) { batch in
      // These are all items that the list may have, whichever of the earlier writes are applied.
      let earlier: [JSONValue?] = batch.operations(on: place).map { $0.writtenValue ?? $0["values"] }
      let stored: [JSONValue] = ([batch.replica[place]?.value] + earlier).flatMap { $0?.array ?? [] }
      let views = stored.map { (stored: $0, seen: coders.view(of: $0, as: type)) }
      let similar = Dictionary(grouping: views) { $0.seen?.unordered }
      let isRemoval = verb == "remove"
      let values = given.flatMap { item -> [JSONValue] in
        let candidates = similar[item.unordered] ?? []
        let forms = candidates.filter { $0.seen == .some(item) || coders.readsAlike($0.stored, item, as: type) }
        let others = forms.map(\.stored).filter { $0 != item }
        return isRemoval ? [item] + others : [others.first ?? item]
      }
      if !isRemoval && !earlier.isEmpty && values != given { throw Batch.Undecided() }
      return place.request(verb, [("values", JSONValue(values)), ("unique", isRemoval ? nil : true), ("fence", fence)])
    }
  }
}
