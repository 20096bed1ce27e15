import Foundation

extension JSONValue {
  /// Converts any `Encodable` value. Throws `badRequest` if JSON cannot represent it, as with NaN.
  public init(encoding value: some Encodable) throws { try self.init(encoding: value, using: JSONEncoder()) }

  /// Converts any `Encodable` value with your own encoder.
  public init(encoding value: some Encodable, using encoder: JSONEncoder) throws {
    if let value = value as? JSONValue {
      self = value
      return
    }
    do {
      try self.init(parsing: String(decoding: encoder.encode(value), as: UTF8.self))
    } catch EncodingError.invalidValue(let invalid, let context) {
      throw ConclaveError(.badRequest, "JSON cannot represent \(invalid)\(Self.path(context.codingPath))")
    } catch {
      throw ConclaveError(.badRequest, "the value cannot be encoded as JSON: \(error)")
    }
  }

  /// Converts to any `Decodable` type. Throws `wrongType` if the value does not have that shape.
  public func decode<Value: Decodable>(as type: Value.Type = Value.self) throws -> Value {
    try decode(as: type, using: JSONDecoder())
  }

  /// Converts to any `Decodable` type with your own decoder.
  public func decode<Value: Decodable>(as type: Value.Type = Value.self, using decoder: JSONDecoder) throws -> Value {
    if type == JSONValue.self, let value = self as? Value { return value }
    do {
      return try decoder.decode(type, from: Data(text(replacingSurrogates: true).utf8))
    } catch {
      throw ConclaveError(.wrongType, "the value cannot be read as \(type): \(error)")
    }
  }

  static func hasSurrogate(_ bytes: Bytes) -> Bool { !string(from: bytes).utf8.elementsEqual(bytes) }

  private static func path(_ keys: [any CodingKey]) -> String {
    keys.isEmpty ? "" : " at " + keys.map(\.stringValue).joined(separator: ".")
  }
}

/// Inside another `Codable` type, a value passes through Foundation's coders, and so has only their precision.
/// Encoding throws rather than round a number.
extension JSONValue: Codable {
  public init(from decoder: any Decoder) throws {
    let container = try decoder.singleValueContainer()
    if container.decodeNil() {
      self = .null
    } else if let value = try? container.decode(Bool.self) {
      self.init(value)
    } else if let value = try? container.decode(String.self) {
      self.init(value)
    } else if let items = try? container.decode([JSONValue].self) {
      self.init(items)
    } else if let fields = try? container.decode([String: JSONValue].self) {
      self.init(fields: fields.map { ($0.key, $0.value) })
    } else if let value = try? container.decode(Int64.self) {
      self.init(storage: .number(String(value)))
    } else {
      try self.init(encoding: container.decode(Double.self))
    }
  }

  public func encode(to encoder: any Encoder) throws {
    var container = encoder.singleValueContainer()
    let inexact = EncodingError.Context(codingPath: encoder.codingPath, debugDescription: "it would be altered")
    switch storage {
    case .null: try container.encodeNil()
    case .bool(let value): try container.encode(value)
    case .array(let items): try container.encode(items)
    case .string(let bytes):
      if Self.hasSurrogate(bytes) { throw EncodingError.invalidValue(self, inexact) }
      try container.encode(Self.string(from: bytes))
    case .object(let fields):
      try container.encode(Dictionary(fields.map { (Self.string(from: $0.name), $0.value) }) { _, last in last })
    case .number(let text):
      if let value = Int64(text) { return try container.encode(value) }
      if let value = UInt64(text) { return try container.encode(value) }
      guard let value = Double(text), JSONValue(floatLiteral: value) == self else {
        throw EncodingError.invalidValue(self, inexact)
      }
      try container.encode(value)
    }
  }
}
