import Conclave
import ConclaveRealtimeKit
import XCTest

/// Records the calls of a subscriber.
@MainActor
private final class Changes {
  var lines: [String] = []

  func record(_ key: String, _ value: Any?) { lines.append("\(key)=\(value ?? "nil")") }
}

// XCTest on Linux can only run the main-actor tests of a Sendable class.
final class RealtimeKitTests: XCTestCase, @unchecked Sendable {
  @MainActor
  func testWritesShowAtOnceAndReachTheOthers() async throws {
    let (ada, bob) = try await joinTwice()
    let stores = RtkStores(ada)
    let (mine, theirs) = (stores.create(name: "s"), RtkStores(bob).get(name: "s"))
    XCTAssert(stores.get(name: "s") === mine && stores.stores["s"] === mine)
    let (own, all) = (Changes(), Changes())
    mine.subscribe(key: "*", onChange: own.record)
    theirs.subscribe(key: RtkStore.Companion().WILDCARD_KEY, onChange: all.record)

    mine.set("a", 0)
    XCTAssertEqual(mine.get(key: "a") as? Int, 0)
    mine.delete(key: "a")
    XCTAssertNil(mine.get(key: "a"))
    mine.set("b", "loud", emit: true)
    try await eventually { all.lines == ["a=0", "a=nil", "b=loud"] }

    mine.bulkSet(["null": nil, "no": false, "mixed": [NSNumber(value: 1), NSNumber(value: true), 1.5, ""] as [Any]])
    mine.bulkDelete(["b"])
    try await eventually { bob.store("s").contents == ["null": .null, "no": false, "mixed": [1, true, 1.5, ""]] }
    XCTAssert(theirs.get(key: "null") is NSNull)
    XCTAssertEqual(theirs.get(key: "no") as? Bool, false)
    XCTAssertEqual(theirs.getAll().keys.sorted(), ["mixed", "no", "null"])

    theirs.set("last", 1)
    try await eventually { own.lines == ["b=loud", "last=1"] }
    for room in [ada, bob] { await room.leave() }
  }

  func testConcurrentUpdatesLoseNothing() async throws {
    let (ada, bob) = try await joinTwice()
    let stores = [ada, bob].map { RtkStores($0).create(name: "s") }
    for (index, store) in stores.enumerated() {
      store.update("list", [index])
      store.update("map", ["\(index)": true])
    }
    try await eventually {
      stores.allSatisfy { store in
        (store.get(key: "list") as? [Int])?.sorted() == [0, 1] && (store.get(key: "map") as? [String: Bool])?.count == 2
      }
    }
    for room in [ada, bob] { await room.leave() }
  }

  @MainActor
  func testSubscriptionsEnd() async throws {
    let room = try await join()
    let store = RtkStores(room).create(name: "s")
    let (cancelled, kept, newest, other) = (Changes(), Changes(), Changes(), Changes())
    let subscription = store.subscribe(key: "k", onChange: cancelled.record)
    store.subscribe(key: "other", onChange: other.record)
    store.subscribe(key: "k", onChange: kept.record)
    store.subscribe(key: "only", onChange: newest.record)
    subscription.cancel()
    store.unsubscribe(key: "only", onChange: newest.record)
    store.unsubscribe(key: "other")
    for key in ["other", "only", "k", "k"] { try await room.store("s").add(key, 1) }
    try await eventually { kept.lines == ["k=1", "k=2"] }
    XCTAssertEqual(cancelled.lines + newest.lines + other.lines, [])
    await room.leave()
  }

  @MainActor
  func testUnsubscribeRemovesItsOwnListenerOrElseTheNewest() async throws {
    let room = try await join()
    let store = RtkStores(room).create(name: "s")
    let (first, second, newest) = (Changes(), Changes(), Changes())
    let callback: ((String, (Any?)) -> Void) = { key, value in first.record(key, value) }  // as in Cloudflare's sample
    store.subscribe(key: "k", onChange: callback)
    store.subscribe(key: "k", onChange: second.record)
    store.subscribe(key: "k", onChange: newest.record)
    store.unsubscribe(key: "k", onChange: newest.record)
    store.unsubscribe(key: "k", onChange: callback)
    try await room.store("s").set("k", 1)
    try await eventually { second.lines == ["k=1"] }
    XCTAssertEqual(first.lines + newest.lines, [])
    await room.leave()
  }

  func testThereIsNoRateLimitByDefault() async throws {
    let room = try await join()
    let store = RtkStores(room).create(name: "s")
    for number in 1...30 { store.set("k\(number)", number) }
    await room.leave()
    XCTAssertEqual(room.store("s").contents.fields?.count, 30)
  }

  func testLocalChangesStayLocal() async throws {
    let room = try await join()
    try await room.store("s").set("shared", 1)
    let stores = RtkStores(room)
    let store = stores.create(name: "s")
    store.set("list", [1], sync: false)
    store.update("list", [2], sync: false)
    store.delete(key: "shared", sync: false)
    XCTAssertEqual(store.getAll() as? [String: [Int]], ["list": [1, 2]])
    store.clear()
    XCTAssert(store.getAll().isEmpty)
    store.populate(["x": 1])
    XCTAssertEqual(store.getAll() as? [String: Int], ["x": 1])
    await room.leave()
    XCTAssertEqual(stores.refresh(name: "s").getAll() as? [String: Int], ["shared": 1])
  }

  func testRefusalsAreReportedAndUndone() async throws {
    let room = try await join()
    let (errors, stores) = (room.errors(), RtkStores(room))
    let store = stores.create(name: "s")
    store.updateRateLimits(1, 3600)
    store.updateBulkRateLimits(0, 1)
    XCTAssertEqual([store.rateLimits.maxInvocations, store.bulkRateLimits.maxInvocations], [1, 0])
    let calls: [(() -> Void, String)] = [
      ({ store.set("k", Double.nan) }, "nan"),
      ({ store.set("k", NSObject()) }, "NSObject"),
      ({ store.set("k", String(repeating: "x", count: 600_000)) }, "value_bytes"),
      ({ store.set("k", 1) }, "Method rate limit 1 invocations/3600sec exceeded"),
      ({ store.bulkSet(["k": 1]) }, "0013"),
      ({ stores.create(name: "__rtk_plugins__").set("k", 1) }, "0601"),
    ]
    for (call, cause) in calls {
      call()
      let error = try await errors.next()
      XCTAssert("\(error)".contains(cause), "\(error)")
      XCTAssertNil(store.get(key: "k"))
    }
    await room.leave()
  }

  /// Tests/meeting.mjs is in this room with the TypeScript adapter.
  func testAPageSharesTheStore() async throws {
    let room = try await join("meeting")
    let store = RtkStores(room).create(name: "polls & más\t😀")
    try await eventually { store.get(key: "people") as? [String] == ["page"] }
    store.update("people", ["phone"])
    store.set("question", ["text": "Lunch? 😀", "votes": 0, "closed": false, "winner": nil] as [String: Any?])
    let question: JSONValue = ["text": "Lunch? 😀", "votes": 0, "closed": false, "winner": .null]
    try await eventually { store.get(key: "seen") != nil }
    let seen = try JSONValue(parsing: XCTUnwrap(store.get(key: "seen") as? String))
    XCTAssertEqual(seen, ["people": ["page", "phone"], "question": question])
    await room.leave()
  }
}
