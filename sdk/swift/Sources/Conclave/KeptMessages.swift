import Foundation

extension ConclaveRoom {
  /// A message that its topic keeps for late joiners.
  public struct KeptMessage: Identifiable, Equatable, Sendable {
    /// The id that the servers have given this message.
    public let id: String
    /// The message's content. Use ``JSONValue/decode(as:)`` to get your own type.
    public let data: JSONValue
    /// The id of the sending peer, which may have left since. It is `nil` if a backend has sent the message.
    public let peerID: String?
    /// The display name of the sending peer.
    public let name: String?
    /// The user that the sender's token names.
    public let user: String?
    /// The sender's role when it sent the message.
    public let role: String?

    /// Creates a message, for a fake room in tests.
    public init(
      id: String, data: JSONValue, peerID: String? = nil, name: String? = nil, user: String? = nil, role: String? = nil
    ) {
      (self.id, self.data, self.peerID, self.name, self.user, self.role) = (id, data, peerID, name, user, role)
    }

    init?(wire: JSONValue) {
      guard let id = wire["id"]?.string else { return nil }
      self.id = id
      data = wire["data"] ?? .null
      peerID = wire["from"]?["peer"]?.string
      name = wire["name"]?.string
      user = wire["from"]?["user"]?.string
      role = wire["from"]?["role"]?.string
    }
  }

  /// Returns the messages that a topic keeps, oldest first. They include this client's own.
  /// Throws `badRequest` if the topic is not watched.
  public func kept(_ topic: String) throws -> [KeptMessage] {
    try core.options.watch.check(topic: topic)
    return core.sync { core.replica.kept[Name(topic)] ?? [] }
  }

  /// Returns the current result of ``kept(_:)``, and then each change.
  public func keptUpdates(_ topic: String) throws -> AsyncStream<[KeptMessage]> {
    _ = try kept(topic)
    return core.states(of: [.kept], read: { $0.replica.kept[Name(topic)] ?? [] })
  }

  /// Reports whether the servers may keep older messages than ``kept(_:)`` has, because of ``Watch/messages``.
  public func hasOlder(_ topic: String) -> Bool { core.sync { core.replica.older[Name(topic)] != nil } }

  /// Adds up to `limit` older messages, at most 1,000, to the start of ``kept(_:)``.
  ///
  /// Calls that overlap add the same page once. After a long outage, the list has only the last messages again.
  public func loadOlder(_ topic: String, limit: Int = 50, isolation: isolated (any Actor)? = #isolation) async throws {
    let (name, wait) = (Name(topic), UUID())
    defer { core.sync { core.replica.pageWaits[wait] = nil } }
    while true {
      // A response is not ordered with the events, so it may have a message whose deletion has already arrived.
      let before: String? = core.sync {
        core.replica.pageWaits[wait] = (name, [])
        return core.replica.older[name]
      }
      guard let before else { return }
      let request: JSONValue = [
        "do": "messages", "topic": JSONValue(topic), "before": JSONValue(before), "limit": JSONValue(min(limit, 1000)),
      ]
      let page = try await write(timeout: nil, isolation: isolation) { _ in request }
      let isDone: Bool = core.sync {
        // If a snapshot has replaced the list, this page may not connect to it.
        guard let deleted = core.replica.pageWaits[wait]?.deleted else { return false }
        core.replica.prepend(page: page, before: before, to: name, without: deleted)
        core.notify(.kept)
        return true
      }
      if isDone { return }
    }
  }

  /// Deletes a kept message for everybody. It is no error if the message is absent.
  public func deleteMessage(_ topic: String, id: String, isolation: isolated (any Actor)? = #isolation) async throws {
    let request: JSONValue = ["do": "delete_message", "topic": JSONValue(topic), "message": JSONValue(id)]
    try await write(timeout: nil, isolation: isolation) { _ in request }
  }
}
