import Foundation

/// Connects the parts of a room, and owns its status and its local copy. Everything here needs the monitor's lock.
///
/// The parts refer to the core without owning it. Each timer and socket owns it, so it lives until the room is closed.
final class Core: Monitor, @unchecked Sendable {
  let options: ConclaveRoom.Options
  private let urls: [URL]
  private let token: ConclaveRoom.TokenProvider?

  private(set) lazy var connection = Connection(self, urls: urls, token: token)
  private(set) lazy var requests = Requests(self)
  private(set) lazy var writer = Writer(self)
  private(set) lazy var lease = Lease(self)
  private(set) lazy var locks = Locks(self)
  private(set) lazy var presence = Presence(self)
  private(set) lazy var clock = RoomClock(self)
  var observers = Observers()
  let early = EarlyMessages()
  private var earlyTimer: Timer?

  private(set) var status = ConclaveRoom.Status.reconnecting(.unavailable("the room has not connected yet"))
  private(set) var peerID = ""
  var replica = Replica()
  /// The revision of the local copy, or `nil` while it waits for a snapshot.
  private(set) var rev: Int?
  private var partialSnapshot = Replica()
  /// The number of peers, if the node sends it instead of their list.
  private(set) var peerCount: Int?
  private var isNewSession = false

  private var joining: (call: Call<Void>, timer: Timer)?
  private var leaving: [Call<Void>] = []
  /// Set once `leave` has been sent.
  private var leaveTimer: Timer?

  init(urls: [URL], options: ConclaveRoom.Options, token: ConclaveRoom.TokenProvider?) {
    self.urls = urls
    self.options = options
    self.token = token
  }

  var isConnected: Bool { if case .connected = status { true } else { false } }

  /// The app has called `end`.
  var endsSession = false

  /// The room has closed because somebody else has removed this peer or ended the session.
  var isShutOut: Bool { closure?.code == .forbidden || (closure?.code == .sessionEnded && !endsSession) }

  /// The error for calls on a closed room.
  var closure: ConclaveError? { if case .closed(let error) = status { error ?? .roomLeft } else { nil } }

  func join(_ call: Call<Void>) {
    let timer = after(options.joinTimeout) { [self] in
      close(connection.lastError ?? .unavailable("joining \(urls[0].absoluteString) has timed out"))
    }
    joining = (call, timer)
    call.onCancel = { [self] in
      call.fail(CancellationError())
      close(nil)
    }
    connection.start()
  }

  func leave(_ call: Call<Void>) {
    guard closure == nil else { return call.succeed(()) }
    leaving.append(call)
    guard leaving.count == 1 else { return }
    writer.drain { [self] in
      guard closure == nil else { return }
      lease.end(forGood: true)  // Holders must know before the servers can grant their locks to others.
      locks.failWaits(with: .roomLeft)
      leaveTimer = after(2) { [self] in close(nil) }
      requests.send(["do": "leave"], .once) { [self] _ in close(nil) }
    }
  }

  /// Ends the room for good. Without an error, the app has left.
  func close(_ error: ConclaveError?) {
    guard closure == nil else { return }
    status = .closed(error)
    connection.stop()
    presence.stop()
    let cause = error ?? .roomLeft
    writer.fail(with: cause, forGood: true)
    lease.end(forGood: true)
    locks.failWaits(with: cause)
    requests.fail(with: cause)
    writer.advance()
    notify(.status)
    observers.finishAll()
    joining?.call.fail(cause)
    for call in leaving { call.succeed(()) }
    early.end()
    (joining, leaving, leaveTimer, earlyTimer) = (nil, [], nil, nil)
  }

  func connected(_ welcome: JSONValue, helloSentAt: TimeInterval) {
    let isNewPeer = !peerID.isEmpty && welcome["peer_resumed"] != true
    peerID = welcome["peer"]?.string ?? peerID
    writer.maxWrites = max(1, welcome["max_writes"]?.int ?? 1)
    if isNewPeer {
      lease.end(forGood: false)
      requests.fail(.ofPeer, with: .peerReplaced)
    }
    // An observer has made these writes while its local copy still showed the old session.
    if isNewSession && options.observe { writer.fail(with: Self.sessionEnded, forGood: false) }
    if welcome["stream_resumed"] != true { reset() }
    status = .connected(newPeer: isNewPeer, newSession: isNewSession)
    isNewSession = false
    requests.resend()
    lease.connected(helloSentAt: helloSentAt, grace: welcome["grace_ms"]?.double.map { $0 / 1000 })
    clock.connected(welcome, helloSentAt: helloSentAt)
    presence.send()
    notify(.status)
    writer.advance()
  }

  func disconnected(_ error: ConclaveError) {
    guard isConnected else { return }
    status = .reconnecting(error)
    if leaveTimer == nil { notify(.status) }
    requests.fail(.once, with: .unavailable(error.message))
    lease.disconnected()
    locks.disconnected()
  }

  static let sessionEnded = ConclaveError(.sessionEnded, "the room's session has ended")

  /// The session has ended during an outage. The connection joins the next one.
  func sessionLost() {
    let error = Self.sessionEnded
    isNewSession = true
    reset()
    lease.end(forGood: false)
    locks.failWaits(with: error)
    writer.fail(with: error, forGood: false)
    requests.fail(with: error)
    writer.advance()
  }

  /// Applies a frame that is not a response.
  func receive(_ frame: JSONValue) {
    if frame["reset"] != nil { return reset() }
    if frame["tally"] != nil { return notify(.tally, .frame(frame)) }
    if let count = frame["peer_count"] {
      peerCount = count.int
      return notify(.peers)
    }
    if let page = frame["snapshot"] {
      partialSnapshot.add(page: page)
      if options.observe { connection.observe(session: page["session"]) }
      if frame["more"] != true, let rev = frame["rev"]?.int { showSnapshot(rev: rev) }
      return
    }
    if rev != nil { rev = frame["rev"]?.int ?? rev }
    if let events = frame["events"]?.array { apply(events) }
    for message in frame["ephemeral"]?.array ?? [] { deliver(message) }
  }

  func reset() {
    rev = nil
    partialSnapshot = Replica()
  }

  private func showSnapshot(rev: Int) {
    let places = Set(replica.places + partialSnapshot.places)
    partialSnapshot.noteCuts(to: options.watch.messages)
    (replica, partialSnapshot, self.rev) = (partialSnapshot, Replica(), rev)
    locks.snapshotArrived(rev: rev)
    publish(Array(places), peersChanged: true)
    notify(.kept)
    presence.rightsChanged()
    if joining != nil { earlyTimer = after(EarlyMessages.heldFor) { [early] in early.end() } }
    joining?.call.succeed(())
    joining = nil
    writer.advance()
  }

  private func apply(_ events: [JSONValue]) {
    let typed = events.map { (event: $0, type: $0["type"]?.string ?? "", place: Place(wire: $0)) }
    // Observers read the room, so they are only told once the whole frame is applied.
    for (event, type, place) in typed { replica.apply(event: event, type: type, at: place) }
    let places = typed.compactMap { $0.type == "put" || $0.type == "delete" ? $0.place : nil }
    publish(places, peersChanged: typed.contains { $0.type == "peer" })
    if events.contains(where: { $0["id"] != nil }) { notify(.kept) }
    for (event, type, place) in typed {
      switch type {
      case "message":
        // The sender gets a kept message for its list, although it has not asked for an echo.
        if event["id"] == nil || event["from"]?["peer"]?.string != peerID { deliver(event) }
      case "peer": peerChanged(event)
      case "lock":
        guard let place, let fence = event["fence"]?.int, let state = event["state"]?.string else { continue }
        if state != "acquired" { locks.lose(place, fence: fence, "it was \(state)") }
      case "session" where options.observe:
        connection.observe(session: event["state"] == "ended" ? nil : event["session"])
        // The data of a session ends with it, without an event for each key.
        if event["state"] == "ended", let rev { showSnapshot(rev: rev) }
      case "session" where event["state"] == "ended":
        connection.announcedEnd = Self.sessionEnded
      default: break
      }
    }
  }

  private func peerChanged(_ event: JSONValue) {
    if event["peer"]?["peer"]?.string == peerID {
      if event["reason"] == "removed" { connection.announcedEnd = ConclaveError(.forbidden, "this peer was removed") }
      presence.rightsChanged()
    }
  }

  /// Adapters hear of the keys in the order of `places`, which is that of the writes within one revision.
  private func publish(_ places: [Place], peersChanged: Bool) {
    lease.update(Set(places))
    for place in places { notify(.key(place)) }
    for (store, changed) in Dictionary(grouping: places, by: \.store) {
      notify(.store(store), .keys(changed.map(\.key)))
    }
    guard peersChanged else { return }
    presence.dropAbsentPeers()
    notify(.peers)
  }

  private func deliver(_ wire: JSONValue) {
    guard let message = ConclaveRoom.Message(wire: wire, peers: replica.peers) else { return }
    if message.topic == Presence.topic { presence.receive(message.data, from: wire["from"]?["peer"]?.string) }
    if message.topic != Presence.topic && wire["id"] == nil { early.hold(message) }
    notify(.messages(Name(message.topic)), .message(message))
  }
}
