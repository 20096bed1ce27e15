// Equal values can have different JSON: a `Set`, and a dictionary with keys such as `UUID`, become an array in a random
// order. Only the decoded values tell whether the order of an array matters.

extension JSONValue {
  /// A text that is the same for values that differ only in the order of their arrays.
  var unordered: String {
    switch storage {
    case .array(let items): "[\(items.map(\.unordered).sorted().joined(separator: ","))]"
    case .object(let fields): "{\(fields.map { "\($0.name):\($0.value.unordered)" }.sorted().joined(separator: ","))}"
    default: canonical
    }
  }
}

extension ConclaveRoom.Coders {
  /// Reports whether a type reads two values as equal ones.
  func readsAlike(_ one: JSONValue, _ other: JSONValue, as type: any Encodable.Type) -> Bool {
    guard let type = type as? any Decodable.Type, let one: Any = try? one.decode(as: type, using: decoder),
      let other: Any = try? other.decode(as: type, using: decoder)
    else { return false }
    return areEqual(one, other)
  }
}

/// Compares with `==` where a type has it, and otherwise member by member. `path` has the objects around `one`.
private func areEqual(_ one: Any, _ other: Any, path: [ObjectIdentifier] = []) -> Bool {
  func equalsOther<Value: Equatable>(_ value: Value) -> Bool { value == other as? Value }
  if let one = one as? any Equatable { return equalsOther(one) }
  let (own, others) = (Mirror(reflecting: one), Mirror(reflecting: other).children)
  guard own.children.count == others.count, own.superclassMirror == nil else { return false }
  if others.isEmpty { return "\(one)" == "\(other)" }
  let object = own.displayStyle == .class ? [ObjectIdentifier(one as AnyObject)] : []
  if object.contains(where: path.contains) { return true }
  func match(_ left: Mirror.Child, _ right: Mirror.Child) -> Bool {
    left.label == right.label && areEqual(left.value, right.value, path: path + object)
  }
  if own.displayStyle == .dictionary { return own.children.allSatisfy { pair in others.contains { match(pair, $0) } } }
  return zip(own.children, others).allSatisfy(match)
}
