/// What `Hidden` compares to recognize the items of a list.
extension JSONValue {
  /// Returns the values in an item, each with the names that lead to it. The more two items share, the nearer they are.
  func leaves(_ path: String = "") -> [String] {
    switch storage {
    case .object(let fields): fields.flatMap { $0.value.leaves("\(path)/\(Self.string(from: $0.name))") }
    case .array(let items): items.flatMap { $0.leaves(path) }
    default: self == .null ? [] : ["\(path)=\(canonical)"]
    }
  }

  /// All objects in this value, at any depth.
  var objects: [JSONValue] {
    switch storage {
    case .object(let fields): fields.flatMap { $0.value.objects } + [self]
    case .array(let items): items.flatMap(\.objects)
    default: []
    }
  }

  /// Returns the fields that could identify the items of a list, because each item has another string there.
  static func possibleIDs(of items: [JSONValue]) -> [String] {
    (items.first?.fields ?? []).map { $0.name }.filter { name in
      Set(items.compactMap { $0[name]?.string }).count == items.count
    }
  }
}

/// Finds the items that are near another one, without comparing it with all of them.
struct LeafIndex {
  private let leaves: [Set<String>]
  private var owners: [String: [Int]] = [:]

  init(_ leaves: [Set<String>]) {
    self.leaves = leaves
    for (index, own) in leaves.enumerated() { for leaf in own { owners[leaf, default: []].append(index) } }
  }

  /// Returns the items that have at least `count` of these leaves. Each must have one besides the most common ones.
  func items(sharing count: Int, of wanted: Set<String>) -> Set<Int> {
    let rare = wanted.compactMap { owners[$0] }.sorted { $0.count < $1.count }.dropLast(count - 1)
    return Set(rare.joined()).filter { leaves[$0].intersection(wanted).count >= count }
  }
}
