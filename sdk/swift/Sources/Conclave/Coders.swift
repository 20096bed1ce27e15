import Foundation

extension ConclaveRoom {
  /// Converts between your types and JSON, for example with your own strategy for dates. Do not modify the two objects
  /// afterwards, because any thread may use them.
  public struct Coders: @unchecked Sendable {
    let encoder: JSONEncoder
    let decoder: JSONDecoder

    /// The JSON fields that identify an item of a list if it has no `id`; the first one that it has applies. They tell
    /// `change` which item the fields that your type lacks belong to. An item with another value there is a new one.
    public var idFields: [String] = []

    /// Uses these coders for all values, messages and presence of a room.
    public init(encoder: JSONEncoder = JSONEncoder(), decoder: JSONDecoder = JSONDecoder()) {
      self.encoder = encoder
      self.decoder = decoder
    }
  }
}

/// These functions run the app's code, so nobody may call them under the monitor's lock.
extension ConclaveRoom.Coders {
  func encode(_ value: some Encodable) throws -> JSONValue { try JSONValue(encoding: value, using: encoder) }

  /// Returns `nil` for an absent value, and for a `null` that the type cannot represent.
  func decode<Value: Decodable>(_ value: JSONValue?, key: String) throws -> Value? {
    guard let value else { return nil }
    if value == .null { return try? .some(value.decode(as: Value.self, using: decoder)) }
    return .some(try require(value, key: key))
  }

  func require<Value: Decodable>(_ value: JSONValue, key: String) throws -> Value {
    do {
      return try value.decode(as: Value.self, using: decoder)
    } catch let error as ConclaveError {
      throw ConclaveError(error.code, "key \(key): \(error.message)", details: ["key": JSONValue(key)])
    }
  }

  /// Encodes a value that replaces `stored`, with the parts of that which its type cannot see.
  func encode<Value: Encodable>(_ value: Value, replacing stored: JSONValue?, key: String) throws -> JSONValue {
    let new = try encode(value)
    guard let stored, let seen = view(of: stored, as: Value.self) else { return new }
    return try Hidden(key: key, idFields: idFields).restore(stored: stored, seen: seen, new: new)
  }

  /// Returns what remains of a value after a round trip through a type, or `nil` if that is pointless or impossible.
  func view(of stored: JSONValue, as type: any Encodable.Type) -> JSONValue? {
    guard type != JSONValue.self, let type = type as? any Decodable.Type,
      let value = try? stored.decode(as: type, using: decoder) as? any Encodable
    else { return nil }
    return try? encode(value)
  }
}
