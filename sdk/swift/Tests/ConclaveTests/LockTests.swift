import Conclave
import XCTest

// XCTest on Linux can only run the main-actor tests of a Sendable class.
final class LockTests: XCTestCase, @unchecked Sendable {
  @MainActor
  private final class Model { var fences: [Int] = [] }

  @MainActor
  func testOnlyTheHandleCarriesTheFenceAndOnlyInItsClosure() async throws {
    let (room, model) = (try await join(), Model())
    let leaked = try await room.withFencedLock("order") { lock in
      model.fences.append(lock.fence)
      try await lock.store.set("order", 1)
      let sum = try await lock.store(named: "shop").add("sold", 1)
      try await lock.store.withFencedLock("stock") { try await $0.store.transact { try $0.set("stock", sum) } }
      await assertThrows(.locked, "order") { @Sendable in try await room.set("order", 2) }
      return lock.store
    }
    await assertThrows(.staleFence, "order") { @Sendable in try await leaked.set("other", 1) }
    try await room.withLock("order") { model.fences.append($0.fence) }
    XCTAssertEqual(room.contents, ["order": 1, "stock": 1])
    XCTAssertLessThan(model.fences[0], model.fences[1])
    await room.leave()
  }

  func testTheEndOfTheSessionJustBeforeTheReleaseFailsTheCall() async throws {
    let (room, other) = try await joinTwice()
    await assertThrows(.staleFence, "order") { @Sendable in
      try await room.withFencedLock("order") { _ in
        try await other.end()
      }
    }
  }

  func testANestedLockFailsIfItIsAwaitedAndWarnsIfItMayBe() async throws {
    let room = try await join()
    let errors = room.errors()
    let queued = try await room.withFencedLock("k") { _ in
      await assertThrows(.badRequest, "not reentrant") {
        try await room.withLock("other") { _ in try await room.withLock("k") { _ in } }
      }
      let queued = Task { try await room.withFencedLock("k") { try await $0.store.set("k", 1) } }
      let warning = try await errors.next()
      XCTAssert(warning.message.contains("not reentrant"), warning.message)
      return [queued]
    }
    try await queued[0].value
    XCTAssertEqual(room["k"], 1)
    await room.leave()
  }

  func testANestedLockInAChildTaskGivesUpAfterTheWriteTimeout() async throws {
    let room = try await join(UUID().uuidString) { $0.writeTimeout = 1 }
    try await room.withFencedLock("k") { _ in
      await assertThrows(.badRequest, "not reentrant") { @Sendable in
        async let child: Void = room.withFencedLock("k") { _ in }
        try await child
      }
    }
    await room.leave()
  }

  func testAClosureThatReturnsATaskIsRefused() async throws {
    let room = try await join()
    await assertThrows(.badRequest, "without the lock") { _ = try await room.withFencedLock("k") { _ in Task { 1 } } }
    await assertThrows(.badRequest, "without the lock") { _ = try await room.withLock("k") { _ in Task { 1 } } }
    await room.leave()
  }

  func testAnUpdateWithNilIsRefused() async throws {
    let room = try await join()
    try await room.set("k", 1)
    await assertThrows(.badRequest, "use set") { try await room.update("k", [String: Int]?.none) }
    XCTAssertEqual(room["k"], 1)
    await room.leave()
  }

  func testANestedLockInAnUnstructuredTaskGivesUpAfterTheWriteTimeout() async throws {
    let room = try await join(UUID().uuidString) { $0.writeTimeout = 1 }
    try await room.withFencedLock("k") { _ in
      let nested = Task { try await room.withFencedLock("k") { _ in } }
      let watchdog = Task {
        try await Task.sleep(nanoseconds: 20_000_000_000)
        nested.cancel()
      }
      await assertThrows(.badRequest, "not reentrant") { try await nested.value }
      watchdog.cancel()
    }
    await room.leave()
  }

  func testANestedLockQueuesForLongerWithItsOwnLimitOrWithoutAHandle() async throws {
    let room = try await join(UUID().uuidString) { $0.writeTimeout = 1 }
    let errors = room.errors()
    let queued = try await room.withLock("k") { _ in
      let released = Task { try await room.withLock("k") { _ in } }
      let limited = Task { try await room.withFencedLock("k", wait: 60) { _ in } }
      for _ in 0..<2 { _ = try await errors.next() }
      return [released, limited]
    }
    for task in queued { try await task.value }
    await room.leave()
  }

  func testTheSameUserCanTakeAClaimBack() async throws {
    let name = UUID().uuidString
    let old = try await join(name) { $0.ref = "ada" }
    try await old.claim("seat")
    let (new, other) = try await (join(name) { $0.ref = "ada" }, join(name) { $0.ref = "bob" })
    let taken = try await [other.claim("seat", takeOver: true), new.claim("seat"), new.claim("seat", takeOver: true)]
    XCTAssertEqual(taken, [false, false, true])
    try await eventually { old.claimState("seat") == .taken(by: new.peerID) }
    for room in [old, new, other] { await room.leave() }
  }
}
