import Conclave
import Foundation

/// Conversions from and to the untyped values of RealtimeKit's API.
extension JSONValue {
  init(any value: Any?, depth: Int = 0) throws {
    guard depth < 200 else { throw ConclaveError(.badRequest, "the value is nested too deeply") }
    guard let value, !(value is NSNull) else {
      self = .null
      return
    }
    // A cast cannot tell an NSNumber from a Bool or an Int, because it bridges between them.
    if type(of: value) is NSNumber.Type, let number = value as? NSNumber {
      switch Unicode.Scalar(UInt8(number.objCType.pointee)) {
      case "c", "B": self.init(number.boolValue)
      case "d", "f": try self.init(encoding: number.doubleValue)
      default: try self.init(parsing: number.stringValue)
      }
    } else if let string = value as? String {
      self.init(string)
    } else if let items = value as? [Any?] {
      self.init(try items.map { try JSONValue(any: $0, depth: depth + 1) })
    } else if let fields = value as? [String: Any?] {
      self.init(fields: try fields.map { ($0.key, try JSONValue(any: $0.value, depth: depth + 1)) })
    } else if let encodable = value as? any Encodable {
      try self.init(encoding: encodable)
    } else {
      throw ConclaveError(.badRequest, "JSON cannot represent a value of type \(type(of: value))")
    }
  }

  var foundationValue: Any {
    if let bool { return NSNumber(value: bool) }
    if let int { return NSNumber(value: int) }
    if let double { return UInt64(description).map { NSNumber(value: $0) } ?? NSNumber(value: double) }
    if let string { return string }
    if let array { return array.map(\.foundationValue) }
    if let fields { return Dictionary(fields.map { ($0.name, $0.value.foundationValue) }) { _, last in last } }
    return NSNull()
  }

  /// Returns what the servers' `update` makes of this value.
  func updated(with value: JSONValue) -> JSONValue {
    if let array, let more = value.array { return JSONValue(array + more) }
    guard fields != nil, let more = value.fields else { return value }
    return more.reduce(into: self) { $0[$1.name] = $1.value }
  }
}
