import Foundation

/// One client of a room over all its sockets: it connects, says hello, notices dead sockets, and resumes.
final class Connection {
  private static let agent = "swift/0.19.0"
  private static let attemptTimeout: TimeInterval = 10
  /// Shorter, so that a join has time for a second server.
  private static let firstHelloTimeout: TimeInterval = 5
  /// A timer that is later than this has stood still.
  private static let sleepGap: TimeInterval = 3
  private static let pingTimeout: TimeInterval = 2
  // After the crash of a node, the holders of locks and claims reconnect first (C14).
  private static let bystanderDelay: TimeInterval = 0.3
  /// The jitter keeps a holder's pause below 400 ms.
  private static let holderBackoff: TimeInterval = 0.26
  private static let draining = 4002
  private static let finalCodes: [Int: ConclaveError.Code] = [
    4100: .unauthenticated, 4101: .forbidden, 4102: .forbidden, 4103: .sessionEnded, 4104: .badRequest, 4105: .conflict,
  ]

  private unowned let core: Core
  private let urls: [URL]
  private let tokenProvider: ConclaveRoom.TokenProvider?
  private let client = UUID().uuidString
  private let liveness: Liveness

  private var socket: Socket?
  private var race: Race?
  /// Grows whenever an attempt or a socket is given up, so that its late events are ignored.
  private var attempt = 0
  private var server: Int
  private var failures = 0
  private var unreadable = UnreadableFrames()
  private var isPausing = false
  /// How long the first attempt after this connection is delayed, if the client holds nothing and waits for nothing.
  private var delay: TimeInterval = 0
  private var isDelayed = false
  /// The time limit of the current attempt, or the pause before the next.
  private var step: Monitor.Timer?
  private var ticker: Monitor.Timer?

  private var tokenTask: Task<Void, Never>?
  private var needsToken = true
  private var tokenWasRefused = false
  /// When the servers first reported a revocation since they last accepted a `hello`.
  private var revokedAt: TimeInterval?

  private var resume: JSONValue?
  /// The `hello` without a response. It keeps its id, so that the client joins only once.
  private var hello: (id: Int, resume: JSONValue?)?
  private var helloSentAt: TimeInterval = 0

  /// Why there is no connection.
  private(set) var lastError: ConclaveError?
  /// Set when an event has announced that the server will end the room, for transports that hide close codes.
  var announcedEnd: ConclaveError?

  init(_ core: Core, urls: [URL], token: ConclaveRoom.TokenProvider?) {
    self.core = core
    self.urls = urls
    tokenProvider = token
    liveness = Liveness(core)
    server = .random(in: urls.indices)
  }

  func start() {
    tick(previous: now())
    connect()
  }

  func send(_ text: String) {
    socket?.send(text)
    liveness.expect()
  }

  /// Checks the socket now, or skips the pause before the next attempt.
  func wake() {
    if isPausing { return connect() }
    if core.isConnected { liveness.probe(timeout: Self.pingTimeout) }
  }

  func giveUp() { retry(after: failure("no response to a ping")) }

  /// Moves to another server if its socket opens before the race is cancelled.
  func search() -> Race {
    let last = skippingSome()
    return Race(urls(from: last + 1), in: core) { [self] index, socket in
      liveness.moved()
      giveUp()
      guard isPausing else { return socket.close() }
      server = (last + index) % urls.count
      connect(over: socket)
    } failed: { _ in
    }
  }

  /// Returns the server after which to go on. Otherwise all clients of a node would move to the same one.
  private func skippingSome() -> Int { (server + .random(in: 0..<max(1, urls.count - 1))) % urls.count }

  private func urls(from first: Int) -> [URL] { urls.indices.map { urls[(first + $0) % urls.count] } }

  /// Gives up the socket, and opens another after a pause.
  func retry(after error: ConclaveError, atLeast minimum: TimeInterval = 0) {
    guard core.closure == nil else { return }
    drop()
    // The jitter spreads out the clients of a failed node.
    let longest = core.lease.holds ? Self.holderBackoff : 3.3
    let pause = failures == 0 ? 0.03 : min(longest, 0.1 * pow(2, Double(failures)))
    if core.isConnected { server = skippingSome() } else { delay = 0 }
    failures += 1
    lastError = error
    isPausing = true
    step = core.after(max(minimum, pause * .random(in: 0.5...1.5))) { [self] in connectAfterHolders() }
    core.disconnected(error)
  }

  private func connectAfterHolders() {
    if delay == 0 || core.lease.holds || core.writer.waits || core.requests.waits { return connect() }
    isDelayed = true
    step = core.after(delay) { [self] in connect() }
  }

  /// Stops letting the holders go first, because a request waits.
  func endDelay() {
    guard isDelayed else { return }
    isDelayed = false
    step = core.after(0) { [self] in connect() }
  }

  /// The session that an observer's local copy shows. It is `nil` for a peer.
  var observedSession: JSONValue? { core.options.observe ? resume?["session"] : nil }

  /// Records which session an observer sees, so that a reconnect asks for it. An observer stays connected when a
  /// session ends, so its waiting writes must be failed here.
  func observe(session: JSONValue?) {
    let before = resume?["session"]?.string
    resume = session?.string.map { ["session": JSONValue($0)] }
    if before != nil && before != session?.string { core.writer.fail(with: Core.sessionEnded, forGood: false) }
  }

  func stop() {
    drop(code: 1000)
    ticker = nil
  }

  private func drop(code: Int = Socket.givenUp) {
    attempt += 1
    isDelayed = false
    liveness.stop()
    race?.cancel()
    socket?.close(code: code)
    if let tokenTask { DispatchQueue.global().async { tokenTask.cancel() } }  // Its handlers must not run locked.
    (socket, tokenTask, step, race, announcedEnd, isPausing) = (nil, nil, nil, nil, nil, false)
  }

  private func failure(_ reason: String) -> ConclaveError {
    .unavailable("the connection to \(urls[server].absoluteString) failed: \(reason)")
  }

  private func connect(over opened: Socket? = nil) {
    drop()
    if let opened { adopt(opened) }
    server = (server + 1) % urls.count
    guard let tokenProvider, needsToken || resume?["peer"] == nil else { return open(token: nil) }
    step = core.after(Self.attemptTimeout) { [self] in tokenFailed("did not return in time") }
    tokenTask = Self.fetchToken(from: tokenProvider, for: core, attempt: attempt)
  }

  private static func fetchToken(
    from provider: @escaping ConclaveRoom.TokenProvider, for core: Core, attempt: Int
  ) -> Task<Void, Never> {
    Task { @Sendable in
      do {
        let token = try await provider().trimmingCharacters(in: .whitespacesAndNewlines)
        core.sync { if core.connection.attempt == attempt { core.connection.open(token: token.isEmpty ? nil : token) } }
      } catch let stop as ConclaveError where stop.code == .forbidden {
        let final = ConclaveError(stop.code, stop.message, details: stop.details)
        core.sync { if core.connection.attempt == attempt { core.close(final) } }
      } catch {
        core.sync { if core.connection.attempt == attempt { core.connection.tokenFailed("threw \(error)") } }
      }
    }
  }

  private func tokenFailed(_ reason: String) {
    retry(after: ConclaveError(.unauthenticated, "the token provider \(reason)", retry: .safe))
  }

  private func open(token: String?) {
    tokenTask = nil
    guard socket == nil else { return sayHello(token: token) }
    step = core.after(Self.attemptTimeout) { [self] in retry(after: failure("timed out")) }
    race = Race(urls(from: server), in: core) { [self] index, socket in
      server = (server + index) % urls.count
      adopt(socket)
      sayHello(token: token)
    } failed: { [self] reason in
      closed(code: nil, reason: reason)
    }
  }

  private func adopt(_ opened: Socket) {
    socket = opened
    opened.onEvent = { [self] event, frame in
      switch event {
      case .opened: break
      case .text: receive(frame)
      case .closed(let code, let reason): closed(code: code, reason: reason)
      }
    }
  }

  private func sayHello(token: String?) {
    let timeout = failures == 0 ? Self.firstHelloTimeout : Self.attemptTimeout
    step = core.after(timeout) { [self] in retry(after: failure("timed out")) }
    var position = resume
    position?["rev"] = core.rev.map { JSONValue($0) }
    let hello = self.hello ?? (core.requests.nextID(), position)
    self.hello = hello
    helloSentAt = now()
    let fields: [(String, JSONValue?)] = [
      ("id", JSONValue(hello.id)), ("do", "hello"), ("v", 1), ("agent", JSONValue(Self.agent)),
      ("client", JSONValue(client)), ("resume", hello.resume), ("token", token.map { JSONValue($0) }),
      ("floors", true),
    ]
    let text = JSONValue(fields: fields + core.options.helloFields).description
    guard text.utf8.count <= 32 << 10 else {
      return core.close(ConclaveError(.limitExceeded, "the token, name and data can have at most 32 KiB together"))
    }
    send(text)
  }

  private func receive(_ frame: JSONValue?) {
    guard let frame, case .object = frame.storage else { return cannotRead("it sent an unreadable frame") }
    liveness.heard()
    guard let id = frame["id"]?.int else { return core.receive(frame) }
    if id != hello?.id { return core.requests.receive(response: frame, id: id) }
    if let error = frame["error"] { return refused(ConclaveError(wire: error)) }
    guard let welcome = frame["ok"] else { return }
    (hello, step, lastError, failures, needsToken, tokenWasRefused) = (nil, nil, nil, 0, false, false)
    resume = JSONValue(fields: [
      ("session", welcome["session"]), ("peer", welcome["peer"]), ("key", welcome["resume_key"] ?? resume?["key"]),
    ])
    if core.options.observe { observe(session: welcome["session"]) }
    revokedAt = nil
    delay = min(Self.bystanderDelay, (welcome["grace_ms"]?.double ?? 0) / 1000 / 50)
    liveness.start(pingInterval: (welcome["ping_ms"]?.double ?? 20_000) / 1000)
    core.connected(welcome, helloSentAt: helloSentAt)
  }

  private func cannotRead(_ reason: String) {
    let count = core.isConnected ? unreadable.count(at: core.rev) : 0
    if count >= UnreadableFrames.giveUpAfter { return core.close(ConclaveError(.internal, failure(reason).message)) }
    if count >= UnreadableFrames.snapshotAfter { core.reset() }
    retry(after: failure(reason))
  }

  private func refused(_ error: ConclaveError) {
    let resumed = hello?.resume != nil
    // Otherwise an earlier copy of this hello may have joined, and only the same id gets that peer.
    if error.retry == .never && error.code != .unauthenticated { hello = nil }
    if resumed && (error.code == .sessionEnded || error.code == .forbidden && error.details["reason"] != "barred") {
      resume = nil
      core.sessionLost()
      return connect()
    }
    if error.code == .unauthenticated && error.details["reason"] == "revoked" { return revoked(error) }
    if error.code == .unauthenticated && tokenProvider != nil && !tokenWasRefused {
      tokenWasRefused = needsToken || resume?["peer"] == nil
      needsToken = true
      lastError = error
      return connect()
    }
    // A user who has rejoined a LiveKit call may be here before its webhook. Seven attempts take about 10 s.
    let mayBeBack = error.details["action"] == "call" && !resumed && failures < 7
    if error.retry == .never && !mayBeBack { core.close(error) } else { retry(after: error, atLeast: error.retryAfter) }
  }

  /// A revocation covers the tokens of its whole second. So the room ends only if a later token is refused too.
  private func revoked(_ error: ConclaveError) {
    let since = revokedAt ?? now()
    (revokedAt, needsToken) = (since, true)
    let pause = since + 1 - now()
    if tokenProvider != nil && pause > 0 { retry(after: error, atLeast: pause) } else { core.close(error) }
  }

  private func closed(code: Int?, reason: String) {
    if let code, (4100..<4200).contains(code) {
      let message = reason.isEmpty ? "the server closed the connection with code \(code)" : reason
      let error = ConclaveError(Self.finalCodes[code] ?? .unavailable, message)
      if error.code == .unauthenticated { revoked(error) } else { core.close(error) }
    } else if let announcedEnd {
      core.close(announcedEnd)
    } else if code == UnreadableFrames.closeCode {
      cannotRead("a message is too large")
    } else {
      if code == Self.draining { delay = 0 }  // The node paces its clients itself.
      retry(after: failure(reason.isEmpty ? "it was closed" : reason))
    }
  }

  private func tick(previous: TimeInterval) {
    let time = now()
    ticker = core.after(1) { [self] in tick(previous: time) }
    core.lease.check()
    // Timers stand still while the device sleeps or the app is suspended.
    if core.isConnected && time - previous > Self.sleepGap { wake() }
  }
}
