import Conclave
import Foundation

/// One client of a scenario. Tasks on the main actor start in order, so its calls reach the room in order.
@MainActor
final class Client {
  /// One `lock` call.
  @MainActor
  private final class Scope {
    var task: Task<Void, Never>?
    var isHeld = false
    var handle: HeldLock?
    let (unlocked, unlock) = AsyncStream.makeStream(of: Void.self)
  }

  private struct ListenerFailure: Error {}

  private let name: String
  private var room: ConclaveRoom?
  private var joining: Task<Void, Never>?
  private var tokens: [String] = []
  private var scopes: [String: [Scope]] = [:]
  private var listeners: [Task<Void, any Error>] = []
  private var stalled: [AsyncStream<JSONValue?>] = []

  init(name: String) { self.name = name }

  func start(_ call: JSONValue) {
    let scope = call["do"] == "lock" ? Scope() : nil
    let task = Task {
      do {
        if let scope { try await lock(call, scope) } else { respond(to: call, try await perform(call)) }
      } catch {
        let error = error as? ConclaveError ?? ConclaveError(.internal, "\(error)")
        let fields = [("code", error.code.rawValue), ("retry", error.retry.rawValue), ("message", error.message)]
        var refusal = JSONValue(fields: fields.map { ($0, JSONValue($1)) })
        refusal["reason"] = error.reason.map { JSONValue($0) }
        refusal["retry_after_ms"] = JSONValue(Int(error.retryAfter * 1000))
        emit([("id", call["id"]), ("error", refusal)])
      }
    }
    if call["do"] == "join" { joining = task }
    scope?.task = task
    if let scope { scopes[call["key"]?.string ?? "", default: []].append(scope) }
  }

  /// Leaves, and waits until the room has ended its streams.
  func finish() async {
    joining?.cancel()
    await joining?.value
    await room?.leave()
    for listener in listeners { _ = await listener.result }
  }

  private func perform(_ call: JSONValue) async throws -> JSONValue {
    let verb = call["do"]?.string ?? ""
    if verb == "join" { return try await join(call) }
    if verb == "memory" { return ["bytes": JSONValue(try residentBytes())] }
    if verb == "leave" {
      joining?.cancel()
      await room?.leave()
      return [:]
    }
    guard let room else { throw ConclaveError(.badRequest, "the client has not joined") }
    let key = call["key"]?.string ?? ""
    let topic = call["topic"]?.string ?? ""
    let store = call["store"]?.string.map(room.store) ?? room
    switch verb {
    case "wake": room.wake()
    case "read": return result(try store.value(key, as: JSONValue.self))
    case "read_float": return result(try JSONValue(encoding: store.value(key, as: Double.self)))
    case "clock": return ["offset_ms": JSONValue(Int(room.time.timeIntervalSinceNow * 1000))]
    case "add":
      let timeout = call["deadline_ms"]?.double.map { $0 / 1000 }
      let sum = try await store.add(key, value(of: call).double ?? 0, timeout: timeout)
      return JSONValue(fields: [("value", text(store[key])), ("sum", sum)])
    case "peer_count": return ["count": JSONValue(room.peerCount)]
    case "tally":
      let prefix = call["prefix"]?.string ?? ""
      follow(call["by"] == "item" ? room.tallyItems(prefix) : room.tally(prefix), prefix: call["prefix"])
    case "kept":
      let values = JSONValue(try room.kept(topic).map(\.data))
      return JSONValue(fields: [("value", text(values)), ("has_older", JSONValue(room.hasOlder(topic)))])
    case "load_older": try await room.loadOlder(topic, limit: call["count"]?.int ?? 0)
    case "delete_message":
      let data = try value(of: call)
      try await room.deleteMessage(topic, id: room.kept(topic).first { $0.data == data }?.id ?? "")
    case "buy":
      let most = call["count"]?.int
      try await room.add(key, 1, options: .init(path: ["tries"], initial: ["stock": 2], max: 4))
      try await room.transact { transaction in
        try transaction.add(key, -1, options: .init(path: ["stock"], min: 0))
        try transaction.append(key, ["x"], options: .init(path: ["sold"], maxLength: most))
      }
    case "ticket":
      let plus = call["plus"]?.int ?? 0
      try await room.transact { transaction in
        guard try (transaction.value(key, as: JSONValue.self) != nil) == (plus > 0) else { return }
        if plus > 0 { transaction.delete(key) } else { try transaction.set(key, ["seat": 4]) }
        try transaction.add("stock", plus, options: .init(min: 0))
      }
    case "count":
      let prefix = call["prefix"]?.string ?? ""
      try await room.transact { transaction in
        let count = try transaction.entries(prefix, as: JSONValue.self).count
        try transaction.set(key, count)
        transaction.deletePrefix(prefix)
      }
    case "survey":
      let (reads, writes) = (call["count"]?.int ?? 0, call["writes"]?.int ?? 0)
      try await room.transact { transaction in
        for number in 0..<reads { _ = try transaction.value("\(key)\(number)", as: JSONValue.self) }
        for number in 0..<writes { try transaction.set("\(key)\(number)", 1) }
      }
    case "peers": return ["names": JSONValue(room.peers.compactMap(\.name).sorted().map { JSONValue($0) })]
    case "subscribe": subscribe(call, to: key, in: room)
    case "listen": listen(on: topic, in: room)
    case "spend": return ["spent": JSONValue(try await spend(key, alone: call["alone"] == true, in: room))]
    case "check":
      let handle = call["under"]?.string.flatMap { scopes[$0]?.first(where: \.isHeld)?.handle }
      return result(try await check(key, alone: call["alone"] == true, in: handle?.store ?? store))
    case "send" where call["ephemeral"] == true: try room.sendEphemeral(topic, value(of: call))
    case "send": try await room.send(topic, value(of: call))
    case "set_presence": try room.setPresence(value(of: call))
    case "presence":
      return result(room.peers.first { $0.name == call["name"]?.string }.flatMap { room.presence[$0.id] })
    case "work" where call["lazy"] == true: _ = try await room.withLock(key) { _ in Task { 1 } }
    case "work": try await room.withLock(key) { _ in }
    case "change_to_nothing": try await room.update(key, [String: Int]?.none)
    case "unlock":
      guard let scope = scopes[key]?.first(where: \.isHeld) else { break }
      scope.unlock.finish()
      await scope.task?.value
    case "cancel": scopes[key]?.last?.task?.cancel()
    case "claim":
      let ttl = call["ttl_ms"]?.double.map { $0 / 1000 }
      let stored: JSONValue = call["value"]?.string == nil ? true : try value(of: call)
      return ["mine": JSONValue(try await room.claim(key, ttl: ttl, value: stored, takeOver: true))]
    case "unclaim": try await room.releaseClaim(key)
    case "mine": return ["mine": JSONValue(room.claimState(key) == .mine)]
    case "time_writes": return ["p50_us": JSONValue(try await timeWrites(room, key, count: call["count"]?.int ?? 1))]
    case "time_prefix":
      let (prefix, count) = (call["prefix"]?.string ?? "", call["count"]?.int ?? 1)
      return ["transact_ns": JSONValue(try await timePrefix(room, key, prefix: prefix, count: count))]
    default:
      let handle = call["under"]?.string.flatMap { scopes[$0]?.first(where: \.isHeld)?.handle }
      try await write(verb, call, to: key, in: handle?.store ?? store)
      return result(store[key])
    }
    return [:]
  }

  private func write(_ verb: String, _ call: JSONValue, to key: String, in store: any SharedStore) async throws {
    let timeout = call["deadline_ms"]?.double.map { $0 / 1000 }
    switch verb {
    case "set" where call["value"] == "NaN": try await store.set(key, Double.nan)
    case "set": try await store.set(key, value(of: call), timeout: timeout)
    case "delete": try await store.delete(key, timeout: timeout)
    case "update": try await store.update(key, value(of: call), timeout: timeout)
    case "append": try await store.append(key, value(of: call).array ?? [], timeout: timeout)
    case "remove": try await store.remove(key, value(of: call).array ?? [], timeout: timeout)
    case "scale":
      let factor = call["factor"]?.double ?? 1
      try await store.change(key, timeout: timeout) { (old: Double?) in (old ?? 0) * factor }
    case "change":
      let plus = call["plus"]?.int ?? 0
      if let field = call["field"]?.string {
        try await store.change(key, timeout: timeout) { (old: JSONValue?) in
          var new = old ?? [:]
          new[field] = JSONValue((new[field]?.int ?? 0) + plus)
          return new
        }
      } else {
        try await store.change(key, timeout: timeout) { (old: Int?) in (old ?? 0) + plus }
      }
    default: throw ConclaveError(.badRequest, "the driver does not know the call \(verb)")
    }
  }

  private func join(_ call: JSONValue) async throws -> JSONValue {
    tokens = call["tokens"]?.array?.compactMap(\.string) ?? []
    let watch = ConclaveRoom.Watch(
      keys: call["keys"]?.array?.compactMap(\.string), peerCount: call["peer_count"] == true,
      interval: call["interval_ms"]?.double.map { $0 / 1000 }, messages: call["kept_last"]?.int)
    let options = ConclaveRoom.Options(
      name: call["name"]?.string, joinTimeout: 120, writeTimeout: 120, watch: watch)
    let servers = call["servers"]?.array?.compactMap(\.string) ?? []
    let start = now()
    let room = try await ConclaveRoom.join(call["room"]?.string ?? "", servers: servers, options: options) {
      try await self.nextToken()
    }
    let took = now() - start
    self.room = room
    var isFirst = true
    listen(to: room.statusUpdates()) { status in
      defer { isFirst = false }
      switch status {
      case .connected(let newPeer, let newSession): if !isFirst { self.report("connected", nil, newPeer, newSession) }
      case .reconnecting(let error): self.report("reconnecting", error)
      case .closed(let error): self.report("closed", error)
      }
    }
    if let topic = call["topic"]?.string { listen(on: topic, in: room) }
    return ["took_us": JSONValue(Int(took * 1e6))]
  }

  private func listen(on topic: String, in room: ConclaveRoom) {
    listen(to: room.messages(topic)) {
      self.notify("message", [("topic", JSONValue(topic)), ("value", text($0.data))])
    }
  }

  private func check(_ key: String, alone: Bool, in store: any SharedStore) async throws -> JSONValue? {
    if alone { return try await store.edit(key) { (_: JSONValue?) in .keep } }
    return try await store.transact { try $0.value(key, as: JSONValue.self) }
  }

  private func spend(_ key: String, alone: Bool, in room: ConclaveRoom) async throws -> Bool {
    struct NoCredit: Error {}
    let less: @Sendable (Int?) throws -> Int = { credit in
      guard let credit, credit > 0 else { throw NoCredit() }
      return credit - 1
    }
    do {
      if alone {
        try await room.change(key, less)
      } else {
        try await room.transact { transaction in
          try transaction.set("tried", true)
          let credit = try transaction.value(key, as: Int.self)
          try transaction.set(key, less(credit))
        }
      }
    } catch is NoCredit {
      return false
    }
    return true
  }

  private func nextToken() throws -> String {
    notify("token", [])
    let token = tokens.count > 1 ? tokens.removeFirst() : tokens.first ?? ""
    if token == "stop" { throw ConclaveError(.forbidden, "the call is over") }
    if token.isEmpty { throw URLError(.cannotConnectToHost) }
    return token
  }

  private func subscribe(_ call: JSONValue, to key: String, in room: ConclaveRoom) {
    let values = room.values(key)
    if call["listener"] == "stalls" { stalled.append(values) }
    listen(to: values) { value in
      let other = call["other"]?.string.flatMap { room[$0] }
      self.notify("value", [("key", JSONValue(key)), ("value", text(value)), ("other", text(other))])
      // A stalled stream stays subscribed after its loop has ended, because `stalled` keeps it.
      if call["listener"] != nil { throw ListenerFailure() }
    }
  }

  private func listen<Item: Sendable>(to stream: AsyncStream<Item>, _ body: @escaping @MainActor (Item) throws -> Void)
  {
    listeners.append(Task { for await item in stream { try body(item) } })
  }

  private func follow(_ tallies: AsyncThrowingStream<ConclaveStore.Tally?, any Error>, prefix: JSONValue?) {
    let listener = Task {
      for try await tally in tallies {
        let counts = text(try JSONValue(encoding: tally?.counts))
        notify("tally", [("prefix", prefix), ("value", counts), ("users", tally?.users.map { JSONValue($0) })])
      }
    }
    listeners.append(listener)
  }

  private func lock(_ call: JSONValue, _ scope: Scope) async throws {
    let key = call["key"]?.string ?? ""
    defer { scopes[key]?.removeAll { $0 === scope } }
    guard let room else { throw ConclaveError(.badRequest, "the client has not joined") }
    let wait = (call["wait_ms"]?.double ?? .infinity) / 1000
    do {
      if call["fenced"] == true {
        try await room.withFencedLock(key, wait: wait) { lock in
          scope.handle = lock
          await self.hold(call, scope, fence: lock.fence)
        }
      } else {
        try await room.withLock(key, wait: wait) { await self.hold(call, scope, fence: $0.fence) }
      }
    } catch {
      if !scope.isHeld { throw error }
    }
  }

  private func hold(_ call: JSONValue, _ scope: Scope, fence: Int) async {
    scope.isHeld = true
    respond(to: call, ["fence": JSONValue(fence)])
    for await _ in scope.unlocked {}
    if Task.isCancelled { notify("lost", [("key", call["key"])]) }
  }

  private func report(_ status: String, _ error: ConclaveError?, _ newPeer: Bool = false, _ newSession: Bool = false) {
    notify(
      "status",
      [
        ("status", JSONValue(status)), ("new_peer", JSONValue(newPeer)), ("new_session", JSONValue(newSession)),
        ("code", error.map { JSONValue($0.code.rawValue) }),
      ])
  }

  private func notify(_ event: String, _ fields: [(String, JSONValue?)]) {
    emit([("client", JSONValue(name)), ("event", JSONValue(event))] + fields)
  }

  private func respond(to call: JSONValue, _ result: JSONValue) { emit([("id", call["id"]), ("ok", result)]) }

  private func emit(_ fields: [(String, JSONValue?)]) {
    FileHandle.standardOutput.write(Data("\(JSONValue(fields: fields))\n".utf8))
  }
}

private func value(of call: JSONValue) throws -> JSONValue { try JSONValue(parsing: call["value"]?.string ?? "") }
private func text(_ value: JSONValue?) -> JSONValue? { value.map { JSONValue($0.description) } }
private func result(_ value: JSONValue?) -> JSONValue { JSONValue(fields: [("value", text(value))]) }

/// Returns the median time of a write, in microseconds.
private func timeWrites(_ room: ConclaveRoom, _ key: String, count: Int) async throws -> Int {
  var times: [TimeInterval] = []
  for number in 0..<max(1, count) {
    let start = now()
    try await room.set(key, number)
    times.append(now() - start)
  }
  return Int(times.sorted()[times.count / 2] * 1e6)
}

private func timePrefix(_ room: ConclaveRoom, _ key: String, prefix: String, count: Int) async throws -> Int {
  var times: [TimeInterval] = []
  for number in 0..<max(1, count) {
    let start = now()
    try await room.transact { transaction in
      let found = try transaction.entries(prefix, as: JSONValue.self).count
      try transaction.set(key, found + number)
    }
    times.append(now() - start)
  }
  return Int(times.sorted()[times.count / 2] * 1e9)
}

/// Swift's runtime cannot tell the size of the live heap, so this is the resident memory.
private func residentBytes() throws -> Int {
  let text = try FileHandle(forReadingFrom: URL(fileURLWithPath: "/proc/self/statm")).read(upToCount: 200) ?? Data()
  let pages = String(decoding: text, as: UTF8.self).split(separator: " ").compactMap { Int($0) }[1]
  return pages * Int(getpagesize())
}
