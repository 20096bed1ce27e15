import Foundation

extension ConclaveStore {
  /// A key's value, with who wrote it.
  public struct Entry: Equatable, Sendable {
    /// The value.
    public let value: JSONValue
    /// The revision of the last write.
    public let rev: Int
    /// The id of the peer whose leaving deletes the entry.
    public let boundTo: String?
    let createdRev: Int
    private let by: JSONValue?
    private let expiry: JSONValue?
    /// When an entry with a deadline was last written.
    let writtenAt: JSONValue?

    /// Who has made the last write.
    public var author: Author {
      Author(peerID: by?["peer"]?.string, user: by?["user"]?.string, ref: by?["ref"]?.string, role: by?["role"]?.string)
    }

    /// When the entry's time to live ends, by ``ConclaveRoom/time``.
    public var expiresAt: Date? { expiry.flatMap(Date.init(wire:)) }

    /// Creates an entry, for a fake store in tests.
    public init(value: JSONValue, author: Author? = nil) {
      let names = [("peer", author?.peerID), ("user", author?.user), ("ref", author?.ref), ("role", author?.role)]
      self.init(wire: ["value": value, "by": JSONValue(fields: names.map { ($0, $1.map { JSONValue($0) }) })])
    }

    init(wire: JSONValue) {
      value = wire["value"] ?? .null
      rev = wire["rev"]?.int ?? 0
      boundTo = wire["bound_to"]?.string
      createdRev = wire["created_rev"]?.int ?? 0
      by = wire["by"]
      expiry = wire["expires_at"]
      writtenAt = wire["expires_at"].flatMap { _ in wire["at"] }
    }
  }

  /// Who has written an entry.
  public struct Author: Equatable, Sendable {
    /// The id of the peer, which may have left since. It is `nil` for a backend.
    public let peerID: String?
    /// The user that the writer's token names.
    public let user: String?
    /// Your app's own id for the peer.
    public let ref: String?
    /// The writer's role at the time.
    public let role: String?

    /// Creates an author.
    public init(peerID: String? = nil, user: String? = nil, ref: String? = nil, role: String? = nil) {
      (self.peerID, self.user, self.ref, self.role) = (peerID, user, ref, role)
    }
  }
}
