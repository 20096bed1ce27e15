/// Writes back what an app's type cannot see: the fields of a newer version, and the digits that it rounds.
///
/// A value has three forms: `stored` as the servers have it, `seen` after a round trip through the type, and `new` as
/// the app wants it. An object is recognized by its place, by being unchanged, or by its field `id`. If hidden data may
/// belong to an object that is not recognized, the change is refused. The items of a list have stricter rules.
final class Hidden {
  private typealias Bytes = JSONValue.Bytes
  private typealias Part = (stored: JSONValue, seen: JSONValue)

  private let key: String
  private let idFields: [String]
  /// The objects that the whole value has as often after the change as before.
  private var unchanged: Set<String> = []
  /// For each item that has left a list, the fields that could identify it there.
  private var possibleIDs: [String: [String]] = [:]
  /// The parts with hidden data that are no longer in their place. The first pass collects them.
  private var moved: [Part] = []
  /// Other parts that the type does not see exactly, and that may turn up elsewhere. They cause no refusal.
  private var edited: [Part] = []
  private var unknown: [JSONValue] = []
  /// The changed objects that only their place identifies. The second pass collects them.
  private var anonymous: [(old: Part, new: Part)] = []
  private var isFirstPass = true

  init(key: String, idFields: [String]) { (self.key, self.idFields) = (key, ["id"] + idFields) }

  func restore(stored: JSONValue, seen: JSONValue, new: JSONValue) throws -> JSONValue {
    let counts = [seen, new].map { Dictionary($0.objects.map { ($0.canonical, 1) }, uniquingKeysWith: +) }
    unchanged = Set(counts[0].filter { counts[1][$0.key] == $0.value }.keys)
    let first = try merge((stored, seen), new)
    if moved.isEmpty && edited.isEmpty { return first }
    (isFirstPass, unknown) = (false, [])
    let second = try merge((stored, seen), new)
    if moved.contains(where: mayHaveMoved) { throw refusalToGuess }
    if hasSwap() { throw refusal("two objects with fields that this type lacks were swapped or edited: add an `id`") }
    return second
  }

  /// A swap looks like two edits in place. That matters if they give other results, unless the edits are toggles.
  private func hasSwap() -> Bool {
    guard anonymous.count > 1 else { return false }
    let changes = anonymous.map { [$0.old.seen.canonical, $0.new.seen.canonical] }
    let byChange = Dictionary(zip(changes, anonymous)) { _, last in last }
    return zip(changes, anonymous).contains { change, edit in
      guard let other = byChange[[change[1], change[0]]]?.old else { return false }
      return edit.old.seen.withoutFlags != edit.new.seen.withoutFlags && hiddenFields(edit.new) != hiddenFields(other)
    }
  }

  /// Returns only the fields that the type lacks, at any depth, or `null` if there are none.
  private func hiddenFields(_ part: Part) -> JSONValue {
    switch (part.stored.storage, part.seen.storage) {
    case (.object(let stored), .object(let fields)):
      let seen = JSONValue.byName(fields)
      let all: [JSONValue.Field] = stored.map { name, value in
        (name, seen[name].map { hiddenFields((value, $0)) } ?? value)
      }
      let hidden = all.filter { $0.value != .null }
      return hidden.isEmpty ? .null : JSONValue(storage: .object(hidden))
    case (.array(let stored), .array(let seen)):
      let items = (pair(stored, seen) ?? []).map(hiddenFields)
      return items.allSatisfy { $0 == .null } ? .null : JSONValue(items)
    default: return .null
    }
  }

  private func merge(_ part: Part, _ new: JSONValue) throws -> JSONValue {
    if new == part.seen { return part.stored }
    switch (part.stored.storage, part.seen.storage, new.storage) {
    case (.object(let stored), .object(let seen), .object) where new.isOtherItem(than: part.seen):
      let seen = JSONValue.byName(seen)
      for (name, value) in stored { if let seen = seen[name] { noteEdit((value, seen)) } }
      drop(part)
    case (.object(let stored), .object(let seen), .object(let fields)):
      noteEdit(part)
      let names = try storedNames(of: seen, in: stored, new: JSONValue.byName(fields))
      let (before, after) = (seen.map { (names[$0] ?? $0, $1) }, fields.map { (names[$0] ?? $0, $1) })
      let result = try merge(fields: stored, before, after)
      if !isFirstPass && (part.seen.id == nil || new.id == nil) { anonymous.append((part, (result, new))) }
      return result
    case (.array(let stored), .array(let seen), .array(let new)): return try merge(items: stored, seen, new)
    case (.number, .number, .number) where hides(part) && part.stored.isInteger,
      (.string, .string, .string) where hides(part):
      throw refusal("this type cannot hold the value exactly: use JSONValue")
    case (.object, _, _), (.array, _, _): drop(part)
    default: break
    }
    return try place(new)
  }

  private func merge(fields: [JSONValue.Field], _ seen: [JSONValue.Field], _ new: [JSONValue.Field]) throws -> JSONValue
  {
    let (stored, seen, wanted) = (JSONValue.byName(fields), JSONValue.byName(seen), JSONValue.byName(new))
    if fields.contains(where: {
      JSONValue.hasSurrogate($0.name) && seen[Array(JSONValue.string(from: $0.name).utf8)] != nil
    }) {
      throw refusal("this type cannot hold a field's name exactly: use JSONValue")
    }
    var result: [JSONValue.Field] = []
    for (name, value) in fields {
      switch (seen[name], wanted[name]) {
      case (nil, nil): result.append((name, value))
      case (nil, let new?): result.append((name, try place(new)))
      case (let seen?, nil): drop((value, seen))
      case (let seen?, let new?):
        // The value may have come from another place, as when the head of a queue becomes the current item.
        let source = new.isObject && new != seen ? take(new) : nil
        result.append((name, try merge(source ?? (value, seen), new)))
      }
    }
    for (name, value) in new where stored[name] == nil { result.append((name, try place(value))) }
    return JSONValue(storage: .object(result))
  }

  /// Finds the fields that the type reads under one name and writes under another, as snake-case coders do with a field
  /// in camel case, and `[Int: Value]` with the key "02". If both names were stored, either could be read.
  private func storedNames(
    of seen: [JSONValue.Field], in stored: [JSONValue.Field], new: [Bytes: JSONValue]
  ) throws -> [Bytes: Bytes] {
    func letters(_ name: Bytes) -> String { JSONValue.string(from: name).lowercased().filter { $0 != "_" } }
    let (storedNames, seenNames) = (Set(stored.map(\.name)), Set(seen.map(\.name)))
    let unseen = stored.filter { !seenNames.contains($0.name) && $0.name.allSatisfy { $0 < 0x80 } }
    let byLetters = Dictionary(grouping: unseen) { letters($0.name) }
    var names: [Bytes: Bytes] = [:]
    for (name, value) in seen where !storedNames.contains(name) {
      names[name] = byLetters[letters(name)]?.first { $0.value.distance(to: value) == 0 }?.name
    }
    let byNumber = Dictionary(grouping: unseen.map(\.name)) { Int(JSONValue.string(from: $0)) }
    for (name, value) in seen {
      guard let number = Int(JSONValue.string(from: name)), let others = byNumber[number] else { continue }
      let spellings = storedNames.contains(name) ? [name] + others : others
      if spellings.count > 1 && new[name] != value {
        throw refusal("this type reads several keys as \(number): use strings as keys")
      }
      names[name] = spellings[0]
    }
    return names
  }

  /// Items match by being unchanged, by their identifying field, or in place. Any other is a leaver or a newcomer.
  private func merge(items: [JSONValue], _ seen: [JSONValue], _ new: [JSONValue]) throws -> JSONValue {
    guard let parts = pair(items, seen) else { throw refusal("this type leaves out items of a list: use JSONValue") }
    let (before, after) = (seen.map(\.canonical), new.map(\.canonical))
    let wanted = Dictionary(after.map { ($0, 1) }, uniquingKeysWith: +)
    let twins = Dictionary(grouping: parts.indices) { before[$0] }
    for (item, places) in twins where (1..<places.count).contains(wanted[item] ?? 0) {
      let forms = places.map { parts[$0].stored }
      let hidesData = places.contains { hides(parts[$0]) } || forms.contains { $0.distance(to: forms[0]) > 0 }
      if hidesData && Set(forms.map(\.canonical)).count > 1 {
        throw refusal("two items differ only in what this type cannot see, and one of them was changed or removed")
      }
    }
    // The index in `parts` from which each new item comes.
    var sources: [Int?] = new.indices.map { $0 < seen.count && after[$0] == before[$0] ? $0 : nil }
    var free = Set(parts.indices).subtracting(sources.compactMap { $0 })
    func assign(_ find: (Int) -> Int?) {
      for index in new.indices where sources[index] == nil { sources[index] = find(index).flatMap { free.remove($0) } }
    }
    assign { twins[after[$0]]?.first(where: free.contains) }
    let byID = Dictionary(grouping: free) { identity(seen[$0]) }
    assign { index in identity(new[index]).flatMap { byID[$0] }.flatMap { $0.count == 1 ? $0[0] : nil } }
    try matchInPlace(parts, new, &sources, &free)
    drop(free.sorted().map { parts[$0] }, from: seen)
    return JSONValue(
      try zip(sources, new).map { source, item in try source.map { try merge(parts[$0], item) } ?? place(item) })
  }

  /// Matches items with the old one in their place, which follows the same neighbour or has the same index.
  private func matchInPlace(_ parts: [Part], _ new: [JSONValue], _ sources: inout [Int?], _ free: inout Set<Int>) throws
  {
    // A default of the type says nothing about which item this is.
    let olds: [Set<String>] = parts.indices.map { index in
      let fields = free.contains(index) ? parts[index].seen.fields ?? [] : []
      return Set(fields.filter { parts[index].stored[$0.name] != nil }.flatMap { $0.value.leaves("/\($0.name)") })
    }
    let news: [Set<String>] = new.indices.map { sources[$0] == nil ? Set(new[$0].leaves()) : [] }
    let lossy = free.filter { hides(parts[$0]) || parts[$0].stored.distance(to: parts[$0].seen) > 0 }
    let (oldIndex, newIndex) = (LeafIndex(olds), LeafIndex(news))
    var next = 0
    for index in new.indices {
      let places = new.count == parts.count ? [next, index] : [next]
      if sources[index] == nil, let old = places.first(where: free.contains), mayBeInPlace(parts[old].seen, new[index])
      {
        if new[index].isObject && !lossy.isEmpty {
          let own = olds[old].intersection(news[index]).count
          let rivals = oldIndex.items(sharing: max(own, 1), of: news[index]).subtracting([old])
          let heirs = newIndex.items(sharing: max(own, 1), of: olds[old]).subtracting([index])
          let isTie = lossy.contains(old) ? !(rivals.isEmpty && heirs.isEmpty) : !rivals.isDisjoint(with: lossy)
          if isTie || (own == 0 && hiddenFields(parts[old]) != .null) { throw refusalToGuess }
        }
        sources[index] = free.remove(old)
      }
      if let source = sources[index] { next = source + 1 }
    }
  }

  /// Neither may be an object that has only moved to or from another list. Opposite toggles are not such a move.
  private func mayBeInPlace(_ seen: JSONValue, _ new: JSONValue) -> Bool {
    let hasMoved = unchanged.contains(seen.canonical) || unchanged.contains(new.canonical)
    return !areDistinct(seen, new) && (!hasMoved || seen.withoutFlags == new.withoutFlags)
  }

  /// Returns the name and the value of an item's identifying field.
  private func identity(_ item: JSONValue) -> [String]? {
    for name in idFields { if let value = item[name], value != .null { return [name, value.canonical] } }
    return nil
  }

  private func areDistinct(_ seen: JSONValue, _ new: JSONValue) -> Bool {
    guard let one = identity(seen), let other = identity(new) else { return false }
    return one[0] == other[0] && one != other
  }

  /// Reports whether a new object may be one that has left its place, after an edit.
  private func mayHaveMoved(_ part: Part) -> Bool {
    let edits = unknown.filter { $0.mayBeEdit(of: part.seen) }
    guard let names = possibleIDs[part.seen.canonical] else { return !edits.isEmpty }
    let fields = names + (identity(part.seen) ?? []).prefix(1)
    return edits.contains { new in !areDistinct(part.seen, new) && fields.contains { part.seen[$0] == new[$0] } }
  }

  /// Returns a value that has no counterpart in its place, with the hidden data of what was moved there.
  private func place(_ new: JSONValue) throws -> JSONValue {
    if let part = take(new) ?? index(of: new, in: edited).map({ edited[$0] }) { return try merge(part, new) }
    switch new.storage {
    case .object(let fields):
      unknown.append(new)
      return JSONValue(storage: .object(try fields.map { ($0.name, try place($0.value)) }))
    case .array(let items): return JSONValue(try items.map(place))
    default: return new
    }
  }

  private func take(_ new: JSONValue) -> Part? { index(of: new, in: moved).map { moved.remove(at: $0) } }

  private func index(of new: JSONValue, in parts: [Part]) -> Int? {
    guard !isFirstPass else { return nil }
    if let index = parts.firstIndex(where: { $0.seen == new }) { return index }
    guard let id = identity(new) else { return nil }
    let matches = parts.indices.filter { identity(parts[$0].seen) == id && new.mayBeEdit(of: parts[$0].seen) }
    return matches.count == 1 ? matches[0] : nil
  }

  private func drop(_ part: Part) {
    guard isFirstPass, part.stored != part.seen else { return }
    if let stored = part.stored.array, let seen = part.seen.array, let items = pair(stored, seen) {
      return drop(items, from: seen)
    }
    if hides(part) { moved.append(part) } else { noteEdit(part) }
  }

  private func drop(_ items: [Part], from list: [JSONValue]) {
    let names = items.isEmpty ? [] : JSONValue.possibleIDs(of: list)
    for item in items {
      possibleIDs[item.seen.canonical, default: []] += names
      drop(item)
    }
  }

  private func noteEdit(_ part: Part) {
    if isFirstPass && (part.stored.isObject || part.stored.array != nil) && part.stored != part.seen {
      edited.append(part)
    }
  }

  private func hides(_ part: Part) -> Bool {
    switch (part.stored.storage, part.seen.storage) {
    case (.object(let stored), .object(let fields)):
      let seen = JSONValue.byName(fields)
      return stored.contains { name, value in seen[name].map { hides((value, $0)) } ?? (value != .null) }
    case (.array(let stored), .array(let seen)): return pair(stored, seen)?.contains(where: hides) ?? true
    case (.number, .number): return part.stored != part.seen
    case (.string(let bytes), .string): return JSONValue.hasSurrogate(bytes) && part.stored != part.seen
    default: return false
    }
  }

  /// Finds the stored form of each seen item. A `Set` may have changed their order, and merged equal ones.
  private func pair(_ stored: [JSONValue], _ seen: [JSONValue]) -> [Part]? {
    var distinct: Set<String> = []
    let items = stored.count == seen.count ? stored : stored.filter { distinct.insert($0.canonical).inserted }
    guard items.count == seen.count else { return nil }
    let displaced = items.indices.filter { items[$0].distance(to: seen[$0]) > 0 }
    var parts: [Part] = zip(items, seen).map { ($0, $1) }
    var free = Set(displaced)
    let equals = Dictionary(grouping: displaced) { items[$0].canonical }
    for index in displaced {
      func rank(_ source: Int) -> Int { 2 * items[source].distance(to: seen[index]) + (source == index ? 0 : 1) }
      let equal = equals[seen[index].canonical]?.first(where: free.contains)
      guard let source = equal ?? free.map({ (rank($0), $0) }).min(by: <)?.1 else { return nil }
      free.remove(source)
      parts[index].stored = items[source]
    }
    return parts
  }

  private var refusalToGuess: ConclaveError {
    refusal(
      "an item with fields that this type lacks was edited or replaced: give items an id, or name the field that "
        + #"identifies them, as in options.coders.idFields = ["name"]"#)
  }

  private func refusal(_ reason: String) -> ConclaveError {
    ConclaveError(
      .wrongType, "key \(key): the change would lose data, because \(reason)", details: ["key": JSONValue(key)])
  }
}

extension JSONValue {
  /// A text that is the same for equal values.
  var canonical: String {
    switch storage {
    case .number(let text): Self.normalized(text)
    case .array(let items): "[\(items.map(\.canonical).joined(separator: ","))]"
    case .object(let fields): "{\(fields.map { "\($0.name):\($0.value.canonical)" }.sorted().joined(separator: ","))}"
    // `String` would treat the two spellings of "é" as equal.
    case .string(let bytes): "s\(bytes.count):" + String(String.UnicodeScalarView(bytes.map { Unicode.Scalar($0) }))
    default: description
    }
  }

  fileprivate var id: JSONValue? { self["id"].flatMap { $0 == .null ? nil : $0 } }
  fileprivate var isObject: Bool { if case .object = storage { true } else { false } }
  fileprivate var isInteger: Bool { !canonical.contains("e-") }

  /// Makes Booleans, `null` and absent fields alike, because a type may leave out a flag that is not set.
  fileprivate var withoutFlags: JSONValue {
    switch storage {
    case .object(let fields):
      let all: [Field] = fields.map { ($0.name, $0.value.withoutFlags) }
      return JSONValue(storage: .object(all.filter { $0.value != .null }))
    case .array(let items): return JSONValue(items.map(\.withoutFlags))
    case .bool: return .null
    default: return self
    }
  }

  fileprivate func isOtherItem(than seen: JSONValue) -> Bool { id != nil && seen.id != nil && id != seen.id }

  fileprivate func mayBeEdit(of seen: JSONValue) -> Bool {
    guard case .object(let own) = storage, case .object(let other) = seen.storage else { return false }
    let (names, otherNames) = (Set(own.map(\.name)), Set(other.map(\.name)))
    return (id == nil || seen.id == nil || id == seen.id)
      && (names.isSubset(of: otherNames) || otherNames.isSubset(of: names))
  }

  /// Counts the values that two forms both have, and in which they differ by more than rounding. It also ignores case,
  /// because `UUID` writes capitals.
  fileprivate func distance(to other: JSONValue) -> Int {
    switch (storage, other.storage) {
    case (.object(let own), .object(let fields)):
      let others = Self.byName(fields)
      return own.reduce(0) { $0 + (others[$1.name].map($1.value.distance) ?? 0) }
    case (.array(let own), .array(let others)):
      return zip(own, others).reduce(own.count == others.count ? 0 : 1) { $0 + $1.0.distance(to: $1.1) }
    case (.number, .number): return double == other.double ? 0 : 1
    case (.string, .string): return self == other || string?.lowercased() == other.string?.lowercased() ? 0 : 1
    default: return self == other ? 0 : 1
    }
  }
}
