import Foundation

/// Any JSON value, exactly as the servers have it.
///
/// Numbers keep their digits, strings may contain lone surrogates, and field names are compared as bytes. A value that
/// passes through this type is therefore written back unchanged, which Foundation's types do not guarantee.
///
/// ```swift
/// var poll: JSONValue = ["question": "Lunch?", "votes": 0]
/// poll["votes"] = JSONValue((poll["votes"]?.int ?? 0) + 1)
/// ```
public struct JSONValue: Sendable {
  /// UTF-8, extended so that it can also encode a lone surrogate (WTF-8).
  typealias Bytes = [UInt8]
  typealias Field = (name: Bytes, value: JSONValue)

  enum Storage: Sendable {
    case null
    case bool(Bool)
    case number(String)
    case string(Bytes)
    case array([JSONValue])
    case object([Field])
  }

  var storage: Storage

  init(storage: Storage) { self.storage = storage }

  /// The value `null`, which differs from an absent key.
  public static let null = JSONValue(storage: .null)

  /// Creates a Boolean.
  public init(_ value: Bool) { storage = .bool(value) }

  /// Creates a number. For a `Double`, use ``init(encoding:)``, which refuses NaN and infinity.
  public init(_ value: Int) { storage = .number(String(value)) }

  /// Creates a string.
  public init(_ value: String) { storage = .string(Bytes(value.utf8)) }

  /// Creates an array.
  public init(_ items: [JSONValue]) { storage = .array(items) }

  /// Creates an object with its fields in this order. Fields whose value is `nil` are left out.
  public init(fields: [(String, JSONValue?)]) {
    storage = .object(fields.compactMap { name, value in value.map { (Bytes(name.utf8), $0) } })
  }

  /// The Boolean, or `nil` for any other type.
  public var bool: Bool? { if case .bool(let value) = storage { value } else { nil } }

  /// The number, or `nil` unless the value is an integer that fits.
  public var int: Int? {
    guard case .number(let text) = storage else { return nil }
    if let value = Int(text) { return value }
    guard let value = Double(text).flatMap(Int.init(exactly:)), JSONValue(value) == self else { return nil }
    return value
  }

  /// The number, rounded to the nearest `Double`, or `nil` for any other type.
  public var double: Double? { if case .number(let text) = storage { Double(text) } else { nil } }

  /// The string, or `nil` for any other type. A lone surrogate becomes U+FFFD, because `String` cannot hold it.
  public var string: String? { if case .string(let bytes) = storage { Self.string(from: bytes) } else { nil } }

  /// The items of an array, or `nil` for any other type.
  public var array: [JSONValue]? { if case .array(let items) = storage { items } else { nil } }

  /// The fields of an object in their order, or `nil` for any other type.
  public var fields: [(name: String, value: JSONValue)]? {
    if case .object(let fields) = storage { fields.map { (Self.string(from: $0.name), $0.value) } } else { nil }
  }

  /// A field of an object. Assigning `nil` removes it. Assigning to anything but an object replaces it with an object.
  public subscript(name: String) -> JSONValue? {
    get {
      guard case .object(let fields) = storage else { return nil }
      let name = Bytes(name.utf8)
      return fields.last { $0.name == name }?.value
    }
    set {
      var fields: [Field] = if case .object(let fields) = storage { fields } else { [] }
      let name = Bytes(name.utf8)
      if let newValue, let index = fields.lastIndex(where: { $0.name == name }) {
        fields[index].value = newValue
      } else if let newValue {
        fields.append((name, newValue))
      } else {
        fields.removeAll { $0.name == name }
      }
      storage = .object(fields)
    }
  }

  static func string(from bytes: Bytes) -> String {
    let text = String(decoding: bytes, as: UTF8.self)
    if text.utf8.count == bytes.count { return text }
    var repaired = bytes
    for index in bytes.indices.dropLast(2) where bytes[index] == 0xED && bytes[index + 1] >= 0xA0 {
      repaired.replaceSubrange(index..<index + 3, with: "\u{FFFD}".utf8)
    }
    return String(decoding: repaired, as: UTF8.self)
  }
}

extension JSONValue: Equatable {
  /// Compares as JSON: the order of fields and the spelling of numbers do not matter.
  public static func == (left: JSONValue, right: JSONValue) -> Bool {
    switch (left.storage, right.storage) {
    case (.null, .null): true
    case (.bool(let a), .bool(let b)): a == b
    case (.number(let a), .number(let b)): a == b || normalized(a) == normalized(b)
    case (.string(let a), .string(let b)): a == b
    case (.array(let a), .array(let b)): a == b
    case (.object(let a), .object(let b)): byName(a) == byName(b)
    default: false
    }
  }

  static func byName(_ fields: [Field]) -> [Bytes: JSONValue] {
    Dictionary(fields.map { ($0.name, $0.value) }) { _, last in last }
  }

  /// Spells a number with only its significant digits and an exponent.
  static func normalized(_ number: String) -> String {
    let parts = number.lowercased().split(separator: "e")
    guard let written = parts.count > 1 ? Int32(parts[1]) : 0 else { return number }
    let decimals = parts[0].drop { $0 != "." }.dropFirst().count
    let digits = parts[0].filter(\.isNumber).drop { $0 == "0" }
    let zeros = digits.reversed().prefix { $0 == "0" }.count
    if digits.isEmpty { return "0" }
    return "\(number.hasPrefix("-") ? "-" : "")\(digits.dropLast(zeros))e\(Int64(written) + Int64(zeros - decimals))"
  }
}

extension JSONValue: ExpressibleByBooleanLiteral, ExpressibleByIntegerLiteral, ExpressibleByFloatLiteral,
  ExpressibleByStringLiteral, ExpressibleByArrayLiteral, ExpressibleByDictionaryLiteral
{
  public init(booleanLiteral value: Bool) { self.init(value) }
  public init(integerLiteral value: Int) { self.init(value) }
  /// For literals only. Convert a variable with ``init(encoding:)``, which throws for NaN instead of storing `null`.
  public init(floatLiteral value: Double) { storage = value.isFinite ? .number(String(value)) : .null }
  public init(stringLiteral value: String) { self.init(value) }
  public init(arrayLiteral items: JSONValue...) { self.init(items) }
  public init(dictionaryLiteral fields: (String, JSONValue)...) { self.init(fields: fields.map { ($0.0, $0.1) }) }
}
