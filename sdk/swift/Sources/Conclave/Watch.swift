import Foundation

extension ConclaveRoom {
  /// Limits what a client receives, for rooms with many people or much data.
  ///
  /// Whatever you leave out is watched in full. A pattern is an exact name, or a prefix followed by `*`.
  public struct Watch: Sendable {
    /// The patterns to watch in the default store. Reading another key from the local copy fails, and so does `change`,
    /// a lock or a claim on it. The other writes and `fetch` work for every key.
    public var keys: [String]?
    /// The patterns to watch in other stores, by store. With `keys` or `stores`, no other store is watched.
    public var stores: [String: [String]]?
    /// The patterns of the topics to receive. Presence uses the topic `~presence`.
    public var topics: [String]?
    /// Whether to receive the number of peers instead of their list. Then `peers` has only this peer, and there is no
    /// presence.
    public var peerCount: Bool
    /// Whether to receive only the lock events of this peer.
    public var ownLocks: Bool
    /// The shortest time between two updates, from 0.01 to 10 seconds. Each update is a consistent state. No message is
    /// skipped, and this client's own writes show immediately.
    public var interval: TimeInterval?
    /// How many of each topic's last kept messages to receive. `loadOlder` fetches earlier ones.
    public var messages: Int?

    /// Creates a choice of what to watch. See the properties for their meaning.
    public init(
      keys: [String]? = nil, stores: [String: [String]]? = nil, topics: [String]? = nil, peerCount: Bool = false,
      ownLocks: Bool = false, interval: TimeInterval? = nil, messages: Int? = nil
    ) {
      self.keys = keys
      self.stores = stores
      self.topics = topics
      self.peerCount = peerCount
      self.ownLocks = ownLocks
      self.interval = interval
      self.messages = messages
    }

    /// Nodes that do not know one of these fields ignore it, and send more.
    var helloFields: [(String, JSONValue?)] {
      let milliseconds = interval.map { JSONValue(Int(($0 * 1000).rounded())) }
      return [
        ("watch", JSONValue(filters)), ("kept", true), ("peer_count", peerCount ? true : nil),
        ("own_locks", ownLocks ? true : nil), ("interval_ms", milliseconds),
        ("kept_last", messages.map { JSONValue($0) }),
      ]
    }

    private var hasAllKeys: Bool { keys == nil && stores == nil }

    private var filters: [JSONValue] {
      if hasAllKeys && topics == nil { return [[:]] }
      func list(_ names: [String]) -> JSONValue { JSONValue(names.map { JSONValue($0) }) }
      var filters: [JSONValue] = [["types": ["peer", "session"]]]
      if hasAllKeys {
        filters.append(["types": ["put", "delete", "lock"]])
      } else {
        for store in Set((stores ?? [:]).keys).union(["default"]).sorted() where !patterns(of: store).isEmpty {
          filters.append(["store": JSONValue(store), "keys": list(patterns(of: store))])
        }
      }
      if topics != [] { filters.append(["types": ["message"], "topics": list(topics ?? ["*"])]) }
      return filters
    }

    private func patterns(of store: String) -> [String] {
      stores?[store] ?? (store == "default" || hasAllKeys ? keys ?? ["*"] : [])
    }

    /// Throws unless a key is watched, or all keys of a pattern are.
    func check(_ place: Place) throws {
      guard !Self.match(patterns(of: place.store), place.key.text) else { return }
      let option = place.store == "default" ? "keys" : "stores[\"\(place.store)\"]"
      throw ConclaveError(.badRequest, "\"\(place.key.text)\" is not watched: add it to Watch.\(option), or use fetch")
    }

    func check(store: String) throws {
      guard patterns(of: store).isEmpty else { return }
      throw ConclaveError(.badRequest, "the store \"\(store)\" is not watched: add its keys to Watch")
    }

    func check(topic: String) throws {
      guard let topics, !Self.match(topics, topic) else { return }
      throw ConclaveError(.badRequest, "the topic \"\(topic)\" is not watched: add it to Watch.topics")
    }

    func checkPresence() throws {
      if peerCount { throw ConclaveError(.badRequest, "the other peers are not watched, and presence needs them") }
      try check(topic: Presence.topic)
    }

    private static func match(_ patterns: [String], _ name: String) -> Bool {
      patterns.contains {
        $0.utf8.last == UInt8(ascii: "*") ? name.utf8.starts(with: $0.utf8.dropLast()) : Name($0) == Name(name)
      }
    }
  }
}

extension Core {
  /// Reports whether a check of what is watched passes, for callers that cannot throw. Its error goes to `errors()`.
  func passes(_ check: (ConclaveRoom.Watch) throws -> Void) -> Bool {
    do {
      try check(options.watch)
      return true
    } catch {
      sync { report(error as? ConclaveError ?? ConclaveError(.badRequest, "\(error)")) }
      return false
    }
  }
}

extension AsyncStream {
  /// A stream that has ended without an element.
  static var ended: Self { Self { $0.finish() } }
}
