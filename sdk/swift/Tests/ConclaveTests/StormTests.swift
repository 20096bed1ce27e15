import Conclave
import XCTest

/// Random calls from many tasks, with cancellations, cut sockets and broken locks. SEED chooses the calls.
final class StormTests: XCTestCase {
  func testAStormLosesNothingRepeatsNothingAndKeepsLocksExclusive() async throws {
    let seed = ProcessInfo.processInfo.environment["SEED"].flatMap { UInt64($0) } ?? 1
    let (name, transport, ledger) = (UUID().uuidString, CuttingTransport(), Ledger())
    let rooms = try await [join(name, transport: transport), join(name, transport: transport)]
    let cards: [JSONValue] = (0..<3).map { ["id": JSONValue($0), "n": 0, "note": JSONValue("note \($0)")] }
    try await rooms[0].set("cards", JSONValue(cards))
    try await rooms[0].set("account/0", 100)
    let slow = Task { for await _ in rooms[0].values("log") { try await Task.sleep(nanoseconds: 1_000_000_000) } }
    try await rooms[0].set("pinned", 0)
    let follower = Task { for await pinned in rooms[0].values("pinned", as: Int.self) { await ledger.show(pinned) } }
    try await withThrowingTaskGroup(of: Void.self) { group in
      for number in 0..<8 {
        let (room, other) = (rooms[number % 2], rooms[1 - number % 2])
        let worker = Worker(name: name, room: room, other: other, transport: transport, ledger: ledger)
        group.addTask { try await worker.run(seed: seed * 100 + UInt64(number), first: number * Worker.steps) }
      }
      try await group.waitForAll()
    }
    slow.cancel()
    for room in rooms { try await room.set("done", true) }
    for pinned in [-1, nil] {
      try await rooms[1].set("pinned", pinned)
      let deadline = now() + 60
      while await ledger.pinned != pinned, now() < deadline { try await Task.sleep(nanoseconds: 10_000_000) }
      let shown = await ledger.pinned
      XCTAssertEqual(shown, pinned, "a stream has kept an old value, seed \(seed)")
    }
    follower.cancel()

    let (room, confirmed, tickets) = try await (join(name), ledger.confirmed, ledger.tickets)
    let log = try room.value("log", as: [Int].self) ?? []
    XCTAssert(!confirmed.isEmpty && confirmed.isSubset(of: log), "a confirmed write is missing, seed \(seed)")
    let withdrawn = await ledger.withdrawn
    XCTAssert(withdrawn.isDisjoint(with: log), "a write that was reported as not sent is there, seed \(seed)")
    for own in Dictionary(grouping: log, by: { $0 / Worker.steps }).values { XCTAssertEqual(own, Set(own).sorted()) }
    XCTAssertEqual(Set(tickets).count, tickets.count, "two callers have one ticket, seed \(seed)")
    let notes = room["cards"]?.array?.map { "\($0["id"] ?? .null): \($0["note"]?.string ?? "")" }
    XCTAssertEqual(notes?.sorted(), ["0: note 0", "1: note 1", "2: note 2"], "seed \(seed)")
    XCTAssertEqual((0..<3).reduce(0) { $0 + (room["account/\($1)"]?.int ?? 0) }, 100, "seed \(seed)")
    for room in rooms + [room] { await room.leave() }
  }
}

private struct OldCard: Codable {
  var id: Int
  var n: Int
}

/// Throws if the room is locked while the app's closure runs. Two rooms that read each other would then deadlock.
private func readFromAnotherThread(_ room: ConclaveRoom) throws {
  let done = DispatchSemaphore(value: 0)
  Thread.detachNewThread {
    _ = room.status
    done.signal()
  }
  if done.wait(timeout: .now() + 30) == .timedOut { throw RoomIsLocked() }
}

private struct RoomIsLocked: Error {}

private actor Ledger {
  private(set) var confirmed: Set<Int> = []
  private(set) var withdrawn: Set<Int> = []
  private(set) var tickets: [Int?] = []
  private(set) var pinned: Int?
  private var holders = 0

  func confirm(_ number: Int) { confirmed.insert(number) }
  func withdraw(_ number: Int) { withdrawn.insert(number) }
  func show(_ value: Int?) { pinned = value }
  func draw(_ ticket: Int?) { tickets.append(ticket) }

  func takeTurn() async {
    holders += 1
    XCTAssertEqual(holders, 1, "holders of the lock")
    try? await Task.sleep(nanoseconds: 1_000_000)
    holders -= 1
  }
}

private struct Worker {
  static let steps = 40

  let name: String
  let room: ConclaveRoom
  let other: ConclaveRoom
  let transport: CuttingTransport
  let ledger: Ledger

  func run(seed: UInt64, first: Int) async throws {
    var state = seed
    func random(_ bound: Int) -> Int {
      state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
      return Int(state >> 33) % bound
    }
    for number in first..<first + Self.steps {
      let (kind, index) = (random(23), random(3))
      let task = Task { try await step(kind, index: index, number: number) }
      if kind > 1 && random(3) == 0 {
        try await Task.sleep(nanoseconds: UInt64(random(4_000_000)))
        task.cancel()
      }
      do {
        try await task.value
      } catch is CancellationError {
        await ledger.withdraw(number)
      } catch let error as ConclaveError where error.code == .unknownOutcome && task.isCancelled {}
    }
  }

  private func step(_ kind: Int, index: Int, number: Int) async throws {
    switch kind {
    case 0: transport.cut(index % 2)
    case 1:
      await assertThrows(.staleFence, "lost\(number)") {
        try await room.withLock("lost\(number)") { _ in
          try await breakLock("lost\(number)", in: name)
          try await Task.sleep(nanoseconds: 60_000_000_000)
          XCTFail("a closure ran on without its lock")
        }
      }
    case 2...4: try await room.withFencedLock("turn") { _ in await ledger.takeTurn() }
    case 5...8:
      try await room.change("cards") { (cards: [OldCard]?) in
        try readFromAnotherThread(room)
        _ = other.status
        return (cards ?? []).map { OldCard(id: $0.id, n: $0.n + ($0.id == index ? 1 : 0)) }.reversed()
      }
    case 9...11:
      try await room.transact { transaction in
        let accounts = try transaction.entries("account/", as: Int.self)
        guard let richest = accounts.max(by: { $0.value < $1.value }) else { return }
        try transaction.set(richest.key, richest.value - 1)
        try transaction.set("account/\(index)", (transaction.value("account/\(index)") ?? 0) + 1)
      }
    case 12...14: await ledger.draw(try await room.add("ticket", 1).int)
    case 15: try await room.set("pinned", index == 0 ? nil : number)
    default:
      try await room.append("log", [number])
      await ledger.confirm(number)
    }
  }
}

/// The default transport, with sockets that a test can break.
private final class CuttingTransport: WebSocketTransport, @unchecked Sendable {
  private let queue = DispatchQueue(label: "sockets")
  private var sockets: [@Sendable (WebSocketEvent) -> Void] = []

  func open(_ url: URL, onEvent: @escaping @Sendable (WebSocketEvent) -> Void) -> any WebSocketConnection {
    queue.sync { sockets = sockets.suffix(1) + [onEvent] }
    return URLSessionTransport().open(url, onEvent: onEvent)
  }

  func cut(_ index: Int) { queue.sync { sockets[index] }(.closed(code: nil, reason: "the test has cut it")) }
}
