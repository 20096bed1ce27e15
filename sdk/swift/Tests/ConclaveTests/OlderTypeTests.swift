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

  private struct Playlist: Codable {
    var now: Item
    var next: [Item]
    var past: [Item]
  }

  private enum Color: String, Codable {
    case red, unknown

    init(from decoder: any Decoder) throws { self = try Color(rawValue: String(from: decoder)) ?? .unknown }
  }

  private struct Pin: Codable {
    var id: Int
    var color: Color
    var isDone: Bool?
  }

  func testAnObjectThatLeavesAFieldTakesItsHiddenFieldsWithIt() async throws {
    let room = try await join()
    try await room.set("k", ["todo": [], "done": [], "current": ["id": 1, "x": 1]] as JSONValue)
    try await room.change("k") { _ in Board(todo: [], done: [Card(id: 1, done: true)], current: Card(id: 2)) }
    XCTAssertEqual(room["k"], ["todo": [], "done": [["id": 1, "done": true, "x": 1]], "current": ["id": 2]])

    try await room.set("k", ["id": 1, "x": 1])
    try await room.change("k") { _ in Card(id: 2) }
    XCTAssertEqual(room["k"], ["id": 2])

    try await room.set("k", JSONValue(parsing: #"{"now":{"name":"a","x":1},"next":[{"name":"b","x":2}],"past":[]}"#))
    try await room.change("k") { _ in Playlist(now: Item(name: "b"), next: [], past: [Item(name: "a")]) }
    XCTAssertEqual(room["k"], ["now": ["name": "b", "x": 2], "next": [], "past": [["name": "a", "x": 1]]])
    await room.leave()
  }

  func testHiddenFieldsFollowAnObjectThatATransactionMovesToAnotherKey() async throws {
    let room = try await join()
    try await room.set("todo", [["id": 1, "x": 1], ["id": 2, "x": 2]])
    try await room.transact { transaction in
      while let todo = try transaction.value("todo", as: [Card].self), let card = todo.first {
        let done = try transaction.value("k", as: [Card].self) ?? []
        try transaction.set("k", done + [Card(id: card.id, done: true)])
        try transaction.set("todo", Array(todo.dropFirst()))
      }
    }
    XCTAssertEqual(room["k"], [["id": 1, "done": true, "x": 1], ["id": 2, "done": true, "x": 2]])

    try await room.set("next/1", ["name": "a", "x": 1] as JSONValue)
    try await room.transact { try $0.set("k", $0.value("next/1", as: Item.self)) }
    XCTAssertEqual(room["k"], ["name": "a"], "an equal object beside the original is a new one")
    func move(n: Int?) async throws {
      try await room.transact {
        try $0.set("k", Item(name: $0.entries("next/", as: Item.self)[0].value.name, n: n))
        $0.deletePrefix("next/")
      }
    }
    await assertThrows(.wrongType, "give items an id") { try await move(n: 1) }
    try await move(n: nil)
    XCTAssertEqual(room["k"], ["name": "a", "x": 1])
    await room.leave()
  }

  func testASwapOfObjectsWithoutAnIDIsRefusedIfItWouldMixUpTheirHiddenFields() async throws {
    let room = try await join()
    try await room.set("k", ["name": "a", "x": 1] as JSONValue)
    try await room.set("other", Item(name: "b"))
    await assertThrows(.wrongType, "add an `id`") {
      try await room.transact {
        let first = try $0.value("k", as: Item.self)
        try $0.set("k", $0.value("other", as: Item.self))
        try $0.set("other", first)
      }
    }
    XCTAssertEqual(room["k"], ["name": "a", "x": 1])

    let swapped = ["l": Item(name: "b"), "r": Item(name: "a")]
    try await room.set("k", JSONValue(parsing: #"{"l":{"name":"a","x":1},"r":{"name":"b","x":2}}"#))
    await assertThrows(.wrongType, "add an `id`") { try await room.change("k") { _ in swapped } }
    try await room.change("k") { _ in ["l": Item(name: "b"), "r": Item(name: "c")] }
    XCTAssertEqual(room["k"], ["l": ["name": "b", "x": 1], "r": ["name": "c", "x": 2]])

    try await room.set("k", JSONValue(parsing: #"{"l":{"name":"a","x":1},"r":{"name":"b","x":1}}"#))
    try await room.change("k") { _ in swapped }
    XCTAssertEqual(room["k"], ["l": ["name": "b", "x": 1], "r": ["name": "a", "x": 1]])

    try await room.set("k", JSONValue(parsing: #"{"l":{"card":{"id":1,"x":1}},"r":{"card":{"id":2,"x":2}}}"#))
    try await room.change("k") { _ in ["l": ["card": Card(id: 2)], "r": ["card": Card(id: 1)]] }
    XCTAssertEqual(room["k"], ["l": ["card": ["id": 2, "x": 2]], "r": ["card": ["id": 1, "x": 1]]])
    await room.leave()
  }

  func testTwoOppositeTogglesAreNotASwap() async throws {
    struct Light: Codable { var on: Bool? }
    let room = try await join()
    try await room.set("k", JSONValue(parsing: #"{"l":{"on":true,"x":1},"r":{"x":2}}"#))
    try await room.change("k") { _ in ["l": Light(), "r": Light(on: true)] }
    XCTAssertEqual(room["k"], ["l": ["x": 1], "r": ["on": true, "x": 2]])
    await room.leave()
  }

  func testItemsAreMatchedInAnyOrderOfASetButNotOfAnArray() async throws {
    struct Route: Codable {
      var stops: [Int]
      var riders = Set(0..<20)
      var cards = [Color.red: Card(id: 1), .unknown: Card(id: 2)]
    }
    let room = try await join()
    try await room.set("k", [Route(stops: [1, 2]), Route(stops: [2, 1])])
    let first = try XCTUnwrap(room.value("k", as: [Route].self)?.first)
    try await room.append("k", [first], unique: true)
    XCTAssertEqual(room["k"]?.array?.count, 2)
    try await room.remove("k", [first])
    XCTAssertEqual(try room.value("k", as: [Route].self)?.map(\.stops), [[2, 1]])
    await room.leave()
  }

  func testAnEnumsFallbackDoesNotReplaceTheCasesOfANewerVersion() async throws {
    let room = try await join()
    try await room.set("k", ["blue", "pink", "red"])
    await assertThrows(.wrongType, "differ only") { try await room.change("k") { _ in [Color.unknown, .red] } }

    try await room.set("k", ["todo": [["id": 1, "color": "blue"]]] as JSONValue)
    try await room.change("k") { _ in ["done": [Pin(id: 1, color: .unknown, isDone: true)]] }
    XCTAssertEqual(room["k"], ["done": [["id": 1, "color": "blue", "isDone": true]]])
    await room.leave()
  }

  func testAFieldKeepsTheSpellingThatItIsStoredWith() async throws {
    let (encoder, decoder) = (JSONEncoder(), JSONDecoder())
    (encoder.keyEncodingStrategy, decoder.keyDecodingStrategy) = (.convertToSnakeCase, .convertFromSnakeCase)
    let room = try await join(UUID().uuidString) { $0.coders = .init(encoder: encoder, decoder: decoder) }
    try await room.set("k", ["id": 1, "color": "red", "isDone": false] as JSONValue)
    try await room.change("k") { _ in Pin(id: 1, color: .red, isDone: true) }
    XCTAssertEqual(room["k"], ["id": 1, "color": "red", "isDone": true])
    await room.leave()
  }

  func testAnIntegerKeyKeepsTheSpellingThatItIsStoredWith() async throws {
    let room = try await join()
    try await room.set("k", JSONValue(parsing: #"{"01":{"name":"a"},"02":{"name":"b","x":2},"03":{"name":"c"}}"#))
    try await room.change("k") { _ in [1: Item(name: "a"), 2: Item(name: "b", n: 1)] }
    XCTAssertEqual(room["k"], ["01": ["name": "a"], "02": ["name": "b", "n": 1, "x": 2]])

    try await room.set("k", ["2": 1, "02": 1])
    await assertThrows(.wrongType, "several keys") { try await room.change("k") { _ in [3: 1] } }
    try await room.change("k") { _ in [2: 1, 3: 1] }
    XCTAssertEqual(room["k"], ["2": 1, "02": 1, "3": 1])
    await room.leave()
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
