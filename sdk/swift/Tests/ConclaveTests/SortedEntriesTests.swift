import XCTest

@testable import Conclave

final class SortedEntriesTests: XCTestCase {
  private func entry(_ value: Int) -> ConclaveStore.Entry? { ConclaveStore.Entry(wire: ["value": JSONValue(value)]) }

  func testAPrefixFollowsPutsAndDeletesInAnyOrder() {
    let count = 2003  // a prime, so that every stride visits all keys
    var (entries, model) = (SortedEntries(), [String: JSONValue]())
    func check(_ prefix: String) {
      let found = entries.under(Name(prefix))
      XCTAssertEqual(found.map(\.key.text), model.keys.filter { $0.hasPrefix(prefix) }.sorted())
      XCTAssertEqual(found.map(\.value.value), found.compactMap { model[$0.key.text] })
    }
    for (stride, puts) in [(389, true), (1, true), (611, false), (1, false), (count - 1, true), (1, false)] {
      let (copy, before) = (entries, model.count)
      for step in 0..<count {
        let key = "\(10_000 + step * stride % count)"
        entries[Name(key)] = puts ? entry(step) : nil
        model[key] = puts ? JSONValue(step) : nil
        XCTAssertEqual(entries[Name(key)]?.value, model[key])
        if step % 199 == 0 { check(String(key.prefix(2 + step % 4))) }
      }
      check("")
      XCTAssertEqual(copy.under(Name("")).count, before)
    }
    XCTAssert(entries.isEmpty)
  }

  func testKeysAreOrderedByTheirBytes() {
    let keys = ["", "e", "e\u{301}", "f", "\u{e9}", "\u{ffff}", "\u{10000}"].map(Name.init)
    var entries = SortedEntries()
    for key in keys.reversed() { entries[key] = entry(1) }
    XCTAssertEqual(entries.under(Name("")).map(\.key), keys)
    XCTAssertEqual(entries.under(Name("e")).map(\.key), Array(keys[1...2]))
  }
}
