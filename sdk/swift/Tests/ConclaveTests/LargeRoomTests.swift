import Conclave
import XCTest

final class LargeRoomTests: XCTestCase {
  func testUnwatchedKeysAreRefusedOrFetched() async throws {
    let room = try await join(watch: .init(keys: ["q/*"], topics: ["chat"], ownLocks: true))
    try await room.add("n", 2)
    let (fetched, absent) = try await (room.fetch("n", as: Int.self), room.fetch("absent"))
    XCTAssertEqual(fetched, 2)
    XCTAssertNil(absent)
    await assertThrows(.badRequest, "not watched") { _ = try room.value("n", as: Int.self) }
    await assertThrows(.badRequest, "not watched") { try await room.change("n") { (_: Int?) in 0 } }
    await assertThrows(.badRequest, "not watched") { try await room.withLock("n") { _ in } }
    await assertThrows(.badRequest, "not watched") { try await room.claim("n") }
    await assertThrows(.badRequest, "not watched") { _ = try room.kept("n") }
    let errors = room.errors()
    for await value in room.values("n") { XCTFail("an unwatched key has yielded \(value ?? .null)") }
    let error = try await errors.next()
    XCTAssert(error.message.contains("not watched"))
    try await room.withLock("q/1") { _ in try await room.set("q/1", 1) }
    XCTAssertEqual(room.contents, ["q/1": 1])
    await room.leave()
  }

  func testATallyEndsWithItsStreamAndThrowsARefusal() async throws {
    let room = try await join()
    // One connection may have only 32 at a time.
    for number in 0..<40 {
      let tally = try await room.tally("\(number)/").first { _ in true }
      XCTAssertEqual(tally??.total, 0)
    }
    await assertThrows(.badRequest, "prefix") { for try await _ in room.tally("*") {} }
    await room.leave()
  }

  func testAHostManagesTheRoom() async throws {
    let (host, guest) = try await joinTwice()
    try await host.setRole(guest.peerID, "moderator")
    XCTAssertEqual(host.peers.last?.role, "moderator")
    try await host.removePeer(guest.peerID, bar: false)
    XCTAssertEqual(host.peerCount, 1)
    try await host.end()
    try await eventually { if case .closed(let error) = host.status { error?.code == .sessionEnded } else { false } }
  }
}
