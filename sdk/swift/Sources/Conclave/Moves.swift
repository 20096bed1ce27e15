/// Lets hidden data follow an object that a transaction moves to another key. To `Hidden`, the transaction is one
/// change of an object that has a field for each written key.
struct Moves {
  private let coders: ConclaveRoom.Coders
  private var reads: [Name: (type: any Encodable.Type, stored: JSONValue)] = [:]
  private var writes: [Name: (type: any Encodable.Type, old: JSONValue?, new: JSONValue)] = [:]

  init(coders: ConclaveRoom.Coders) { self.coders = coders }

  mutating func read(_ key: Name, as type: Any.Type, stored: JSONValue) {
    if type != JSONValue.self, let type = type as? any Encodable.Type { reads[key] = (type, stored) }
  }

  mutating func set<Value: Encodable>(_ key: Name, to value: Value, old: JSONValue?) throws {
    var old = old
    if let earlier = writes[key], earlier.type == Value.self { old = earlier.old }
    writes[key] = Value.self == JSONValue.self ? nil : (Value.self, old, try coders.encode(value))
  }

  mutating func delete(where matches: (Name) -> Bool) { writes = writes.filter { !matches($0.key) } }

  /// Returns the values to write in place of those that were computed for each key alone. `order` has the written keys.
  func restore(order: [Name], isOverwritten: (Name) -> Bool) throws -> [(Name, JSONValue?)] {
    var (stored, seen): ([(String, JSONValue?)], [(String, JSONValue?)]) = ([], [])
    func add(_ name: String, _ value: JSONValue?, as type: any Encodable.Type) -> Bool {
      guard let value, let view = coders.view(of: value, as: type) else { return false }
      stored.append((name, value))
      seen.append((name, view))
      return true
    }
    let written = order.compactMap { key in writes[key].map { (key: key, field: "=" + key.text, write: $0) } }
    var gone = reads.filter { isOverwritten($0.key) }
    for (key, field, write) in written where add(field, write.old, as: write.type) { gone[key] = nil }
    if written.isEmpty || written.count + gone.count == 1 { return [] }
    for (key, read) in gone.sorted(by: { $0.key < $1.key }) { _ = add("-" + key.text, read.stored, as: read.type) }
    let (before, view) = (JSONValue(fields: stored), JSONValue(fields: seen))
    if before == view { return [] }
    let new = JSONValue(fields: written.map { ($0.field, $0.write.new) })
    let hidden = Hidden(key: written.map(\.key.text).joined(separator: ", "), idFields: coders.idFields)
    let result = try hidden.restore(stored: before, seen: view, new: new)
    return written.map { ($0.key, result[$0.field]) }
  }
}
