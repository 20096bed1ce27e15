/// The entries of a store in the order of their keys.
///
/// They are divided into blocks. A change moves only the entries of one block, and while a transaction has a copy of
/// the store, it also copies only that block and the list of blocks.
struct SortedEntries {
  typealias Element = (key: Name, value: ConclaveStore.Entry)

  /// A block splits when it has so many entries.
  static let blockLimit = 512

  /// No block is empty.
  private var blocks: [[Element]] = []

  var isEmpty: Bool { blocks.isEmpty }

  subscript(key: Name) -> ConclaveStore.Entry? {
    get {
      guard !isEmpty else { return nil }
      let (block, index, isFound) = search(key)
      return isFound ? blocks[block][index].value : nil
    }
    set {
      if let newValue { put((key, newValue)) } else { remove(key) }
    }
  }

  /// Returns the entries whose keys begin with a prefix.
  func under(_ prefix: Name) -> [Element] {
    guard !isEmpty else { return [] }
    let (first, start, _) = search(prefix)
    var found: [Element] = []
    for block in first..<blocks.count {
      for element in blocks[block].dropFirst(block == first ? start : 0) {
        guard element.key.starts(with: prefix) else { return found }
        found.append(element)
      }
    }
    return found
  }

  private mutating func put(_ element: Element) {
    guard !isEmpty else { return blocks.append([element]) }
    let (block, index, isFound) = search(element.key)
    if isFound { blocks[block][index] = element } else { blocks[block].insert(element, at: index) }
    guard blocks[block].count == Self.blockLimit else { return }
    let (full, half) = (blocks[block], Self.blockLimit / 2)
    blocks.replaceSubrange(block...block, with: [Array(full[..<half]), Array(full[half...])])
  }

  private mutating func remove(_ key: Name) {
    guard !isEmpty else { return }
    let (block, index, isFound) = search(key)
    guard isFound else { return }
    blocks[block].remove(at: index)
    if blocks[block].isEmpty { blocks.remove(at: block) }
  }

  /// Returns where a key is, or where it belongs. There must be a block.
  private func search(_ key: Name) -> (block: Int, index: Int, isFound: Bool) {
    let block = firstIndex(below: blocks.count - 1) { key < blocks[$0 + 1][0].key }
    let entries = blocks[block]
    let index = firstIndex(below: entries.count) { entries[$0].key >= key }
    return (block, index, index < entries.count && entries[index].key == key)
  }

  /// A binary search for the first index that passes a test. It returns `count` if none does.
  private func firstIndex(below count: Int, where passes: (Int) -> Bool) -> Int {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if passes(middle) { high = middle } else { low = middle + 1 }
    }
    return low
  }
}
