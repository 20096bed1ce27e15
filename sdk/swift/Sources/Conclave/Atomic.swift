import Foundation

/// The field and the bounds of an atomic operation. A result beyond a bound throws `conflict` with the reason `bound`.
/// A path or a bound needs the `read` permission.
public struct AtomicOptions: Sendable {
  let fields: [(String, JSONValue?)]

  /// Creates options. `path` names a field in nested objects, and `initial` is what an absent key counts as. `min` and
  /// `max` are for `add`. `maxLength` and `unique`, which compares items as JSON, are for `append`.
  public init(
    path: [String] = [], initial: JSONValue? = .none, min: JSONValue? = .none, max: JSONValue? = .none,
    maxLength: Int? = nil, unique: Bool = false
  ) {
    var fields: [(String, JSONValue?)] = [("initial", initial), ("min", min), ("max", max)]
    if !path.isEmpty { fields.append(("path", JSONValue(path.map { JSONValue($0) }))) }
    if let maxLength { fields.append(("max_length", JSONValue(maxLength))) }
    if unique { fields.append(("unique", JSONValue(true))) }
    self.fields = fields
  }
}

/// Atomic operations make a transaction depend on nothing. Its closure cannot use their keys in another way afterwards.
extension StoreTransaction {
  /// Adds to a number. A sum beyond a bound refuses the whole transaction.
  public mutating func add(_ key: String, _ amount: some Numeric & Codable, options: AtomicOptions = .init()) throws {
    try compute("add", key, "by", amount, options)
  }

  /// Appends items to an array.
  public mutating func append(_ key: String, _ items: [some Encodable], options: AtomicOptions = .init()) throws {
    try compute("append", key, "values", items, options)
  }

  /// Removes the items of an array that equal one of these as JSON.
  public mutating func remove(_ key: String, _ items: [some Encodable], options: AtomicOptions = .init()) throws {
    try compute("remove", key, "values", items, options)
  }

  /// Merges fields into an object.
  public mutating func update(_ key: String, _ value: some Encodable) throws {
    try compute("update", key, "value", value, AtomicOptions())
  }
}

extension JSONValue {
  /// Refuses an update with `null`, which would replace the whole value.
  func asUpdate(of key: String) throws -> JSONValue {
    guard self == .null else { return self }
    throw ConclaveError(.badRequest, "update would replace the value of \(key) with null; use set for that")
  }
}
