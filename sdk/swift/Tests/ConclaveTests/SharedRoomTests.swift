import Conclave
import XCTest

final class SharedRoomTests: XCTestCase {
  func testAChatAndATallyWorkThroughTheProtocolAndAFakeCanMakeTheirValues() async throws {
    let room: any SharedRoom = try await join(UUID().uuidString) { $0.keep = ["chat": 10] }
    try await room.send("chat", "hi")
    try await room.loadOlder("chat")
    let messages = try await room.keptUpdates("chat").next()
    let real = try XCTUnwrap(messages.first)
    XCTAssertEqual(
      real, ConclaveRoom.KeptMessage(id: real.id, data: "hi", peerID: room.peerID, name: real.name, role: real.role))
    try await room.deleteMessage("chat", id: real.id)
    XCTAssertEqual(try room.kept("chat"), [])

    try await room.set("vote/a", "yes")
    var tallies = room.tally("vote/").makeAsyncIterator()
    let tally = try await tallies.next() ?? nil
    XCTAssertEqual(tally, ConclaveStore.Tally(counts: ["yes": 1], rev: tally?.rev ?? 0))
    await room.leave()
  }
}
