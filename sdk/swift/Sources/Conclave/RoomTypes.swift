import Foundation

extension ConclaveRoom {
  /// Returns a token from your backend. It is called for the join, and later only if the servers ask for a token.
  /// If it throws a ``ConclaveError`` with the code `forbidden`, the room ends. Other failures are retried.
  public typealias TokenProvider = @Sendable () async throws -> String

  /// How to join a room.
  public struct Options: Sendable {
    /// The name that the other peers see.
    public var name: String?
    /// Your app's own id for this peer.
    public var ref: String?
    /// Any data that the other peers see.
    public var data: JSONValue?
    /// The profile with the session's limits. It applies only if this client starts the session.
    public var profile: String?
    /// For how many seconds a disconnected peer keeps its locks and claims. Use 60 for phones. It applies only if this
    /// client starts the session, and needs the right `open`.
    public var grace: TimeInterval?
    /// After how many seconds of silence the node treats the connection as broken, so that the grace period begins.
    /// The node clamps it to between 6 and its own limit, which is the default.
    public var heartbeatTimeout: TimeInterval?
    /// For how many seconds `join` tries to connect.
    public var joinTimeout: TimeInterval
    /// How many seconds a write may take, unless the call has its own `timeout`.
    public var writeTimeout: TimeInterval
    /// How many messages each topic keeps for late joiners. It needs the right `open`.
    public var keep: [String: Int]?
    /// Limits what this client receives. By default, it receives everything.
    public var watch: Watch
    /// What opens the WebSockets.
    public var transport: any WebSocketTransport
    /// Makes the room persistent: its data stays when everybody has left. It needs the right `open`.
    public var lasting: Bool
    /// Watches the room without becoming a peer. An observer can write and send, but has no locks or claims.
    public var observe: Bool
    /// Converts between your types and JSON.
    public var coders: Coders

    /// Creates options. See the properties for their meaning.
    public init(
      name: String? = nil, ref: String? = nil, data: JSONValue? = nil, profile: String? = nil,
      grace: TimeInterval? = nil, joinTimeout: TimeInterval = 10, writeTimeout: TimeInterval = 10,
      transport: any WebSocketTransport = URLSessionTransport(), keep: [String: Int]? = nil, watch: Watch = Watch(),
      lasting: Bool = false, observe: Bool = false, coders: Coders = Coders(), heartbeatTimeout: TimeInterval? = nil
    ) {
      self.name = name
      self.ref = ref
      self.data = data
      self.profile = profile
      self.grace = grace
      self.joinTimeout = joinTimeout
      self.writeTimeout = writeTimeout
      self.transport = transport
      self.keep = keep
      self.watch = watch
      self.lasting = lasting
      self.observe = observe
      self.coders = coders
      self.heartbeatTimeout = heartbeatTimeout
    }

    var helloFields: [(String, JSONValue?)] {
      let labels = [("name", name), ("ref", ref), ("profile", profile)]
      let rules = keep.map { JSONValue(fields: $0.map { ($0.key, JSONValue($0.value)) }) }
      let others = [("data", data), ("grace_ms", grace.map { JSONValue(Int($0 * 1000)) }), ("keep", rules)]
      let flags: [(String, JSONValue?)] = [("lasting", lasting ? true : nil), ("observe", observe ? true : nil)]
      let heartbeat = [("heartbeat_timeout_ms", heartbeatTimeout.map { JSONValue(Int(min($0, 1e6) * 1000)) })]
      let named: [(String, JSONValue?)] = labels.map { ($0, $1.map { JSONValue($0) }) }
      return named + others + flags + heartbeat + watch.helloFields
    }

    func validate() throws {
      guard joinTimeout > 0, writeTimeout > 0 else {
        throw ConclaveError(.badRequest, "joinTimeout and writeTimeout must be positive numbers of seconds")
      }
      if let grace, !(0...1e6).contains(grace) { throw ConclaveError(.badRequest, "grace is out of range: \(grace)") }
      if let heartbeatTimeout, !(heartbeatTimeout >= 0) {
        throw ConclaveError(.badRequest, "heartbeatTimeout must not be negative or NaN")
      }
      if let interval = watch.interval, !(0.01...10).contains(interval) {
        throw ConclaveError(.badRequest, "watch.interval must be from 0.01 to 10 seconds, not \(interval)")
      }
    }
  }

  /// The state of the connection.
  public enum Status: Equatable, Sendable {
    /// The room is connected. With `newPeer`, it was away for longer than the grace period, so its locks and claims are
    /// gone. With `newSession`, the session ended meanwhile, and the room starts from the state of the next one.
    case connected(newPeer: Bool, newSession: Bool)
    /// The connection is lost, and the room is restoring it. Reads work, and writes wait.
    case reconnecting(ConclaveError)
    /// The room has ended for good. There is no error if the app has left it.
    case closed(ConclaveError?)
  }

  /// Somebody in the room.
  public struct Peer: Identifiable, Equatable, Sendable {
    /// The id that the servers have given this peer.
    public let id: String
    /// The user that the peer's token names.
    public let user: String?
    /// Your app's own id for the peer.
    public let ref: String?
    /// The peer's role.
    public let role: String
    /// The peer's display name.
    public let name: String?
    /// The data with which the peer has joined.
    public let data: JSONValue?
    /// False while the peer has lost its connection and may still come back.
    public let isConnected: Bool
    let joinedRev: Int

    /// Creates a peer, for a fake room in tests.
    public init(
      id: String, user: String? = nil, ref: String? = nil, role: String = "", name: String? = nil,
      data: JSONValue? = nil, isConnected: Bool = true
    ) {
      (self.id, self.user, self.ref, self.role, self.name) = (id, user, ref, role, name)
      (self.data, self.isConnected, joinedRev) = (data, isConnected, 0)
    }

    init?(wire: JSONValue) {
      guard let id = wire["peer"]?.string else { return nil }
      self.id = id
      user = wire["user"]?.string
      ref = wire["ref"]?.string
      role = wire["role"]?.string ?? ""
      name = wire["name"]?.string
      data = wire["data"]
      isConnected = wire["state"] != "detached"
      joinedRev = wire["joined_rev"]?.int ?? 0
    }
  }

  /// A message from a peer or from your backend.
  public struct Message: Equatable, Sendable {
    /// The message's topic.
    public let topic: String
    /// The message's content. Use ``JSONValue/decode(as:)`` to get your own type.
    public let data: JSONValue
    /// The sending peer, or `nil` if a backend has sent the message or the peer is not in the local copy.
    public let sender: Peer?
    /// The user that the sender's token names.
    public let user: String?
    /// The sender's role when it sent the message.
    public let role: String?

    /// Creates a message, for a fake room in tests.
    public init(topic: String, data: JSONValue, sender: Peer? = nil) {
      (self.topic, self.data, self.sender, user, role) = (topic, data, sender, sender?.user, sender?.role)
    }

    init?(wire: JSONValue, peers: [String: Peer]) {
      guard let topic = wire["topic"]?.string else { return nil }
      self.topic = topic
      data = wire["data"] ?? .null
      sender = wire["from"]?["peer"]?.string.flatMap { peers[$0] }
      user = wire["from"]?["user"]?.string
      role = wire["from"]?["role"]?.string
    }
  }

  /// Who receives a message.
  public enum Recipients: Sendable {
    /// The peers with these ids.
    case peers([String])
    /// The peers of these users.
    case users([String])
    /// The peers with these values of `ref`.
    case refs([String])
    /// The peers with these roles.
    case roles([String])

    var wire: JSONValue {
      let (field, names) =
        switch self {
        case .peers(let names): ("peers", names)
        case .users(let names): ("users", names)
        case .refs(let names): ("refs", names)
        case .roles(let names): ("roles", names)
        }
      return [field: JSONValue(names.map { JSONValue($0) })]
    }
  }
}
