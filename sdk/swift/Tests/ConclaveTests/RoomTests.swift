import XCTest

@testable import Conclave

#if canImport(FoundationNetworking)
  import FoundationNetworking
#endif

final class RoomTests: XCTestCase {
  func testBadAddressesAreRefused() async throws {
    for server in ["", "localhost:7400", "ftp://127.0.0.1", "http://", "http://127.0.0.1:99999", "not a URL"] {
      await assertThrows(.badRequest, "not a URL") { _ = try await ConclaveRoom.join("r", servers: [server]) }
    }
    await assertThrows(.badRequest, "servers is empty") { _ = try await ConclaveRoom.join("r", servers: []) }
    await assertThrows(.badRequest, "name is empty") { _ = try await join("") }
    for name in ["..", "a*", "a\n", "a\u{85}", String(repeating: "é", count: 129)] {
      await assertThrows(.badRequest, "not a room name") { _ = try await join(name) }
    }
    let wrongPath = try setting("CONCLAVE_SERVER") + "/wrong"
    await assertThrows(.unavailable, "/wrong") {
      _ = try await ConclaveRoom.join("r", servers: [wrongPath], options: .init(joinTimeout: 1))
    }
    await assertThrows(.badRequest, "grace") {
      _ = try await ConclaveRoom.join("r", servers: [wrongPath], options: .init(grace: .nan))
    }
  }

  func testBadValuesAreRefusedAndTheRoomStaysOpen() async throws {
    let room = try await join()
    await assertThrows(.badRequest, "nan at x") { try await room.set("k", ["x": Double.nan]) }
    await assertThrows(.badRequest, "inf") { try await room.add("k", Double.infinity) }
    await assertThrows(.badRequest, "key") { try await room.set("", 1) }
    await assertThrows(.badRequest, "timeout") { try await room.set("k", 1, timeout: .nan) }
    await assertThrows(.badRequest, "wait") { try await room.withLock("k", wait: .nan) { _ in } }
    await assertThrows(.limitExceeded, "value_bytes") {
      try await room.set("k", String(repeating: "x", count: 600_000))
    }
    try await room.set("k", "text")
    await assertThrows(.wrongType, "key k") { try await room.change("k") { (n: Int?) in (n ?? 0) + 1 } }
    XCTAssertEqual(room.contents, ["k": "text"])
    await room.leave()
  }

  func testTypedChangeDoesNotAlterWhatItCannotHold() async throws {
    let room = try await join()
    try await room.set("number", JSONValue(parsing: "[9007199254740993]"))
    try await room.set("text", JSONValue(parsing: #""\ud83d""#))
    await assertThrows(.wrongType, "exactly") {
      try await room.change("number") { (old: [Double]?) in old?.map { $0 + 2 } ?? [] }
    }
    await assertThrows(.wrongType, "exactly") { try await room.change("text") { (old: String?) in (old ?? "") + "!" } }
    try await room.set("price", JSONValue(parsing: "1.50"))
    let price = try await room.change("price") { (old: Double?) in (old ?? 0) * 2 }
    XCTAssertEqual(price, 3)
    await room.leave()
  }

  func testAValueOfTheWrongTypeDoesNotEndAStream() async throws {
    let room = try await join()
    let (errors, values) = (room.errors(), room.values("k", as: Int.self))
    let initial = try await values.next()
    try await room.set("k", "text")
    async let next = values.next()
    let error = try await errors.next()
    try await room.set("k", 7)
    let value = try await next
    XCTAssertEqual([initial, value], [nil, 7])
    XCTAssertEqual(error.code, .wrongType)
    await room.leave()
  }

  func testWaitingSetsAreAllAppliedAndFailAlone() async throws {
    let room = try await join()
    let before = try XCTUnwrap(room.core.sync { room.core.rev })
    let errors = room.errors()
    room.locked {
      for number in 1...50 { room.submit("put", "k", JSONValue(number)) {} }
      room.submit("put", "k", JSONValue(String(repeating: "x", count: 600_000))) {}
    }
    let error = try await errors.next()
    XCTAssertEqual(error.code, .limitExceeded)
    await room.leave()
    XCTAssertEqual(room["k"], 50)
    XCTAssertGreaterThan(try XCTUnwrap(room.core.sync { room.core.replica[room.place("k")]?.rev }), before + 49)
  }

  func testPeersMessagesPresenceAndClaimsHaveStreams() async throws {
    let (ada, bob) = try await joinTwice()
    let (messages, presence, claims) = (bob.messages("chat"), bob.presenceUpdates(), bob.claimUpdates("seat"))
    try await ada.send("chat", "private", to: .users(["nobody"]))
    try await ada.send("chat", "hello", to: .peers([bob.peerID]))
    let message = try await messages.next()
    XCTAssertEqual([message.data.string, message.sender?.name], ["hello", "Ada"])
    try ada.setPresence(["x": 1])
    while try await presence.next() != [ada.peerID: ["x": 1]] {}
    try await ada.claim("seat", value: "Ada")
    while try await claims.next() != .taken(by: ada.peerID) {}
    let (peers, contents) = (bob.peerUpdates(), bob.contentUpdates())
    let (names, state) = try await (peers.next().map(\.name), contents.next())
    XCTAssertEqual(names, ["Ada", "Bob"])
    XCTAssertEqual(state, ["seat": "Ada"])
    await ada.leave()
    while try await peers.next().count != 1 {}
    while try await claims.next() != .free {}
    await bob.leave()
  }

  func testLeavingCancelsALockScopeAndFreesEverything() async throws {
    weak var core: Core?
    do {
      let room = try await join()
      core = room.core
      let values = room.values("k")
      try room.setPresence(1)
      try await room.claim("seat")
      await assertThrows(.staleFence, "stage") {
        try await room.withLock("stage") { _ in
          await room.leave()
          try await Task.sleep(nanoseconds: 600_000_000_000)
        }
      }
      for await _ in values {}
      XCTAssertEqual(room.status, .closed(nil))
    }
    // Each timer, socket and task of the room owns the core.
    try await eventually { core == nil }
  }

  func testTheDefaultTransportCarriesLongTextInAnyScript() async throws {
    let (name, text) = ("a/b \(UUID())", String(repeating: "会議の議題{}", count: 3_000))
    let writer = try await join(name)
    try await writer.set("k", text)
    let reader = try await join(name)
    XCTAssertEqual(reader["k"]?.string, text)
    try await writer.end()
    try await eventually { if case .closed(let error) = reader.status { error?.code == .sessionEnded } else { false } }
    await writer.leave()
  }

  func testFoundationsSocketCarriesSmallFramesAndReportsTheDelegatesCloseCode() async throws {
    struct Transport: WebSocketTransport {
      func open(_ url: URL, onEvent: @escaping @Sendable (WebSocketEvent) -> Void) -> any WebSocketConnection {
        FoundationSocket(url, in: nil, onEvent: onEvent)
      }
    }
    let name = UUID().uuidString
    let (ada, bob) = try await (join(name, transport: Transport()), join(name))
    try await ada.set("k", "from Ada")
    try await bob.set("other", "from Bob")
    try await eventually { bob["k"] == "from Ada" && ada["other"] == "from Bob" }
    await ada.leave()
    try await eventually { bob.peers.count == 1 }
    await bob.leave()

    let (codes, output) = AsyncStream.makeStream(of: Int?.self)
    let delegate = FoundationSocket.Delegate { if case .closed(let code, _) = $0 { output.yield(code) } }
    let unopened = URLSession.shared.webSocketTask(with: try XCTUnwrap(URL(string: "ws://127.0.0.1")))
    delegate.urlSession(.shared, webSocketTask: unopened, didCloseWith: .policyViolation, reason: nil)
    let code = try await codes.next()
    XCTAssertEqual(code, 1008)
  }
}
