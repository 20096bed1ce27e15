import Foundation

/// A connection to a room, with a local copy of its stores and peers.
///
/// The room is also its default store, so it has all methods of ``ConclaveStore``. It can be used from any thread. It
/// reconnects by itself, and stays in the room until you call ``leave(isolation:)``. Its streams end when it closes.
///
/// ```swift
/// let room = try await ConclaveRoom.join("standup", servers: servers) { try await api.token() }
/// try await room.change("slide") { (n: Int?) in (n ?? 0) + 1 }
/// ```
public final class ConclaveRoom: ConclaveStore, @unchecked Sendable {
  /// Joins a room, and returns when the local copy is complete.
  ///
  /// - Parameters:
  ///   - room: The room's name.
  ///   - servers: The URLs of the cluster's nodes, such as `https://rooms.example.com`.
  ///   - options: This peer's name, the timeouts, and more.
  ///   - token: Returns a token, if the servers need one.
  /// - Returns: The connected room.
  /// - Throws: `badRequest` for an invalid URL, `unauthenticated` or `forbidden` if the servers refuse the token, and
  ///   the last error of connecting after ``Options/joinTimeout``.
  public static func join(
    _ room: String, servers: [String], options: Options = Options(), token: TokenProvider? = nil
  ) async throws -> ConclaveRoom {
    try options.validate()
    guard !room.isEmpty else { throw ConclaveError(.badRequest, "the room's name is empty") }
    let hasBadCharacter = room.unicodeScalars.contains { $0 == "*" || $0.properties.generalCategory == .control }
    if hasBadCharacter || room.utf8.count > 256 || room == "." || room == ".." {
      throw ConclaveError(.badRequest, "\"\(room)\" is not a room name: use 1 to 256 bytes, no * or control characters")
    }
    guard !servers.isEmpty else { throw ConclaveError(.badRequest, "servers is empty") }
    let core = Core(urls: try servers.map { try socketURL(server: $0, room: room) }, options: options, token: token)
    try await core.perform(isolation: nil) { core.join($0) }
    return ConclaveRoom(core: core, storeName: "default")
  }

  static func socketURL(server: String, room: String) throws -> URL {
    let schemes = ["http": "ws", "https": "wss", "ws": "ws", "wss": "wss"]
    let invalid = ConclaveError(.badRequest, "the server \"\(server)\" is not a URL like https://rooms.example.com")
    guard var parts = URLComponents(string: server), let scheme = schemes[parts.scheme?.lowercased() ?? ""],
      parts.host?.isEmpty == false, (1...65535).contains(parts.port ?? 1)
    else { throw invalid }
    let unreserved = CharacterSet(charactersIn: "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_~")
    let name = room.addingPercentEncoding(withAllowedCharacters: unreserved) ?? ""
    parts.scheme = scheme
    if parts.percentEncodedPath.hasSuffix("/") { parts.percentEncodedPath.removeLast() }
    parts.percentEncodedPath += "/v1/rooms/\(name)/socket"
    guard let url = parts.url else { throw invalid }
    return url
  }

  /// Returns another store of this room. A store exists as soon as it has a key.
  public func store(_ name: String) -> ConclaveStore { ConclaveStore(core: core, storeName: name) }

  /// This client's peer id. It changes if the room comes back as a new peer, and is empty for an observer.
  public var peerID: String { core.sync { core.peerID } }

  /// The servers' time, which is the same for all clients whatever their own clocks show.
  public var time: Date { core.sync { core.clock.time } }

  /// Everybody in the room, including this client, in the order in which they joined.
  public var peers: [Peer] {
    core.sync { core.replica.peers.values.sorted { ($0.joinedRev, $0.id) < ($1.joinedRev, $1.id) } }
  }

  /// Returns the current ``peers``, and then each change.
  public func peerUpdates() -> AsyncStream<[Peer]> {
    core.states(of: [.peers], read: { _ in self.peers })
  }

  /// The number of peers, including this client. It is also available with ``Watch/peerCount``.
  public var peerCount: Int { core.sync { core.peerCount ?? core.replica.peers.count } }

  /// Returns the current ``peerCount``, and then each change.
  public func peerCountUpdates() -> AsyncStream<Int> {
    core.states(of: [.peers], read: { _ in self.peerCount })
  }

  /// Removes a peer from the room. Its user is also banned, unless `bar` is false.
  public func removePeer(_ id: String, bar: Bool = true, isolation: isolated (any Actor)? = #isolation) async throws {
    let request: JSONValue = ["do": "remove_peer", "peer": JSONValue(id), "bar": JSONValue(bar)]
    try await write(timeout: nil, isolation: isolation) { _ in request }
  }

  /// Gives a peer another role.
  public func setRole(_ id: String, _ role: String, isolation: isolated (any Actor)? = #isolation) async throws {
    let request: JSONValue = ["do": "set_role", "peer": JSONValue(id), "role": JSONValue(role)]
    try await write(timeout: nil, isolation: isolation) { _ in request }
  }

  /// Ends the session, which deletes its data and closes the room for everybody.
  public func end(isolation: isolated (any Actor)? = #isolation) async throws {
    core.sync { core.endsSession = true }
    do {
      try await write(timeout: nil, isolation: isolation) { _ in ["do": "end"] }
    } catch let error as ConclaveError where error.code == .forbidden {
      core.sync { core.endsSession = false }
      throw error
    }
  }

  /// The state of the connection.
  public var status: Status { core.sync { core.status } }

  /// Returns the current ``status``, and then each change.
  public func statusUpdates() -> AsyncStream<Status> {
    core.stream(of: [.status], keeping: 100) { [core] _, continuation in continuation.yield(core.status) }
  }

  /// Returns the errors that no call can throw, such as a value of the wrong type in ``ConclaveStore/values(_:as:)``.
  /// While there is no such stream, they are printed to standard error.
  public func errors() -> AsyncStream<ConclaveError> {
    core.stream(of: [.errors], keeping: 100) { payload, continuation in
      if case .error(let error) = payload { continuation.yield(error) }
    }
  }

  /// Sends a message to the other peers, or only to some. It is sent once, in order with this client's writes.
  public func send(
    _ topic: String, _ data: some Encodable, to recipients: Recipients? = nil, timeout: TimeInterval? = nil,
    isolation: isolated (any Actor)? = #isolation
  ) async throws {
    let request = try message(topic, data, recipients)
    try await write(Writer.Traits(mayShare: true), timeout: timeout, isolation: isolation) { _ in request }
  }

  /// Sends a message that may be lost, such as a reaction. It is dropped if there is no connection.
  /// If the servers refuse it, the error goes to ``errors()``.
  public func sendEphemeral(_ topic: String, _ data: some Encodable, to recipients: Recipients? = nil) throws {
    var request = try message(topic, data, recipients)
    request["ephemeral"] = true
    core.sync {
      core.requests.send(request, .once) { [core] result in
        if case .failure(let error) = result, error.retry == .never, core.isConnected { core.report(error) }
      }
    }
  }

  private func message(_ topic: String, _ data: some Encodable, _ recipients: Recipients?) throws -> JSONValue {
    JSONValue(fields: [
      ("do", "send"), ("topic", JSONValue(topic)), ("data", try coders.encode(data)), ("to", recipients?.wire),
    ])
  }

  /// Returns the messages that arrive on a topic from now on, ephemeral or not.
  /// Right after the join, the stream begins with the messages since the join, unless the topic keeps them.
  /// If the consumer falls behind by 10,000 messages, the oldest are dropped, and ``errors()`` reports that.
  public func messages(_ topic: String) -> AsyncStream<Message> {
    guard core.passes({ try $0.check(topic: topic) }) else { return .ended }
    let ended: @Sendable () -> Void = { [early = core.early] in early.streamEnded(Name(topic)) }
    return core.stream(of: [.messages(Name(topic))], keeping: 10_000, ended: ended) { [core] payload, continuation in
      if case .none = payload {
        for message in core.early.replay(Name(topic)) { continuation.yield(message) }
      }
      guard case .message(let message) = payload, case .dropped = continuation.yield(message) else { return }
      core.report(ConclaveError(.limitExceeded, "a message on \(topic) was dropped, because its stream is not read"))
    }
  }

  /// Shows the others a value that changes often, such as a cursor. It is not stored, and ends with this peer.
  public func setPresence(_ value: some Encodable) throws {
    let value = try coders.encode(value)
    core.sync { core.presence.set(value) }
  }

  /// The presence of the other peers, by peer id.
  public var presence: [String: JSONValue] {
    core.passes({ try $0.checkPresence() }) ? core.sync({ core.presence.others }) : [:]
  }

  /// Returns the current ``presence``, and then each change.
  public func presenceUpdates() -> AsyncStream<[String: JSONValue]> {
    guard core.passes({ try $0.checkPresence() }) else { return .ended }
    return core.states(of: [.presence], read: { $0.presence.others })
  }

  /// Checks the connection now. Call it when the app comes to the foreground, and when the network changes.
  public func wake() { core.sync { core.connection.wake() } }

  /// Leaves the room once the earlier writes have ended. Later writes throw. It also works in a cancelled task.
  public func leave(isolation: isolated (any Actor)? = #isolation) async {
    try? await core.perform(isolation: isolation, cancellable: false) { core.leave($0) }
  }
}
