import Conclave
import XCTest

/// An older version of an app changes what a newer one wrote. Only the newer one knows the field `x`.
final class OlderTypeTests: XCTestCase {
  private struct Item: Codable, Hashable {
    var name: String
    var n: Int?
  }

  private struct Card: Codable {
    var id: Int
    var done: Bool?
  }

  private struct Board: Codable {
    var todo: [Card]
    var done: [Card]
    var current: Card?
  }

  func testItemsKeepTheirHiddenFields() async throws {
    let room = try await join()
    try await room.set("k", JSONValue(parsing: #"[{"name":"a","x":1},{"name":"b","x":2},{"name":"c","x":3}]"#))
    try await room.change("k") { (list: [Item]?) in list?.map { $0.name == "b" ? Item(name: "b", n: 1) : $0 } ?? [] }
    try await room.change("k") { (list: [Item]?) in Array((list ?? []).dropFirst().reversed()) }
    try await room.change("k") { (list: [Item]?) in (list ?? []) + [Item(name: "c")] }
    XCTAssertEqual(room["k"], try JSONValue(parsing: #"[{"name":"c","x":3},{"name":"b","n":1,"x":2},{"name":"c"}]"#))

    let board = #"{"todo":[{"id":1,"x":1},{"id":2,"x":2},{"id":3,"x":3}],"done":[],"current":{"id":4,"x":4},"x":5}"#
    try await room.set("k", JSONValue(parsing: board))
    try await room.change("k") { (_: Board?) in
      Board(todo: [Card(id: 3), Card(id: 5)], done: [Card(id: 1, done: true)], current: Card(id: 2))
    }
    let moved =
      #"{"todo":[{"id":3,"x":3},{"id":5}],"done":[{"id":1,"done":true,"x":1}],"current":{"id":2,"x":2},"x":5}"#
    XCTAssertEqual(room["k"], try JSONValue(parsing: moved))
    await room.leave()
  }

  func testASetRemovesTheRightItemWhateverItsOrder() async throws {
    let room = try await join()
    let items: [JSONValue] = (0..<20).map { ["name": JSONValue("n\($0)"), "x": JSONValue($0)] }
    try await room.set("k", JSONValue(items))
    try await room.change("k") { (set: Set<Item>?) in (set ?? []).subtracting([Item(name: "n0")]) }
    XCTAssertEqual(room["k"]?.array?.sorted { $0["x"]?.int ?? 0 < $1["x"]?.int ?? 0 }, Array(items.dropFirst()))
    await room.leave()
  }

  func testAChangeThatCannotTellWhichItemItMeansIsRefused() async throws {
    let room = try await join()
    let twins = try JSONValue(parsing: #"[{"name":"a","x":1},{"name":"a","x":2}]"#)
    try await room.set("k", twins)
    await assertThrows(.wrongType, "differ only") { try await room.change("k") { _ in [Item(name: "a")] } }
    await assertThrows(.wrongType, "leaves out") { try await room.change("k") { _ in Set([Item(name: "b")]) } }
    await assertThrows(.wrongType, "edited") { try await room.change("k") { _ in [Item(name: "a", n: 1)] } }
    XCTAssertEqual(room["k"], twins)
    await room.leave()
  }

  func testRemoveUniqueAndTransactionsSeeItemsAsTheTypeDoes() async throws {
    let room = try await join()
    try await room.set("k", JSONValue(parsing: #"[{"name":"a","x":1},{"name":"b","x":2}]"#))
    try await room.append("k", [Item(name: "b")], unique: true)
    try await room.remove("k", [Item(name: "a")])
    try await room.transact { try $0.set("k", ($0.value("k", as: [Item].self) ?? []) + [Item(name: "c")]) }
    XCTAssertEqual(room["k"], [["name": "b", "x": 2], ["name": "c"]])
    await room.leave()
  }

  func testNullIsNilAndTheAppsCodersApply() async throws {
    let (encoder, decoder) = (JSONEncoder(), JSONDecoder())
    (encoder.dateEncodingStrategy, decoder.dateDecodingStrategy) = (.secondsSince1970, .secondsSince1970)
    let room = try await join(UUID().uuidString) { $0.coders = .init(encoder: encoder, decoder: decoder) }
    try await room.set("k", Date(timeIntervalSince1970: 5))
    XCTAssertEqual(room["k"], 5)
    let dates = room.values("k", as: Date.self)
    let first = try await dates.next()
    try await room.set("k", JSONValue.null)
    let second = try await dates.next()
    XCTAssertEqual([first, second], [Date(timeIntervalSince1970: 5), nil])
    XCTAssertEqual(try room.value("k", as: JSONValue.self), .null)
    await room.leave()
  }
}
