import Conclave
import XCTest

/// Which item of a list keeps the field `x`, which `Row` lacks. The Kotlin client runs the same table.
final class ListItemsTests: XCTestCase {
  private struct Row: Codable {
    var name: String
    var id: Int?
    var n: Int?
    var rows: [Row]?
  }

  private struct Stored: Codable, Equatable {
    var name: String
    var n: Int
    var x: String?
  }

  func testTheSharedTableOfCases() async throws {
    let table = try JSONValue(parsing: String(contentsOfFile: "sdk/scenarios/hidden-fields.json", encoding: .utf8))
    for row in try XCTUnwrap(table.array) {
      let fields = row["idFields"]?.array?.compactMap(\.string) ?? []
      let room = try await join(UUID().uuidString) { $0.coders.idFields = fields }
      let (stored, new) = try (XCTUnwrap(row["stored"]), XCTUnwrap(row["new"]).decode(as: [Row].self))
      try await room.set("k", stored)
      var refusal = ""
      do { try await room.change("k") { _ in new } } catch let error as ConclaveError { refusal = error.message }
      XCTAssertEqual(room["k"], row["want"] ?? stored, "\(row): \(refusal)")
      XCTAssertEqual(refusal.contains("idFields"), row["want"]?.array == nil, "\(row)")
      await room.leave()
    }
  }

  func testANamedFieldDoesNotIdentifyAnObjectOutsideAList() async throws {
    let room = try await join(UUID().uuidString) { $0.coders.idFields = ["name"] }
    try await room.set("k", Stored(name: "a", n: 1, x: "kept"))
    try await room.change("k") { _ in Row(name: "b", n: 1) }
    XCTAssertEqual(try room.value("k"), Stored(name: "b", n: 1, x: "kept"))
    await room.leave()
  }

  func testIdentifiedAndUnchangedItemsKeepTheirOwnFieldsInAnyOrder() async throws {
    for isNamed in [true, false] {
      let room = try await join(UUID().uuidString) { $0.coders.idFields = isNamed ? ["name"] : [] }
      for round in 0..<100 {
        let old = (0..<Int.random(in: 0..<8)).map { Stored(name: "old\($0)", n: .random(in: 0..<3), x: "x\($0)") }
        // Without an identifying field, a newcomer in a leaver's place would be refused.
        let (drops, adds) = (isNamed || round.isMultiple(of: 2), isNamed || !round.isMultiple(of: 2))
        var want = old.filter { _ in !drops || Bool.random() }
        for index in want.indices where isNamed { want[index].n = .random(in: 0..<3) }
        for index in 0..<Int.random(in: 0..<3) where adds { want.append(Stored(name: "new\(index)", n: index)) }
        want.shuffle()
        try await room.set("k", old)
        try await room.change("k") { [want] _ in want.map { Row(name: $0.name, n: $0.n) } }
        XCTAssertEqual(try room.value("k"), want, "from \(old)")
      }
      await room.leave()
    }
  }
}
