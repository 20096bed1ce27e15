import Foundation

/// A room, as a protocol that tests can replace with a fake. ``ConclaveRoom`` conforms to it, and documents each
/// requirement. Later releases may add requirements.
public protocol SharedRoom: SharedStore {
  associatedtype Store: SharedStore

  var peerID: String { get }
  var peers: [ConclaveRoom.Peer] { get }
  var status: ConclaveRoom.Status { get }
  var time: Date { get }

  func store(_ name: String) -> Store
  func peerUpdates() -> AsyncStream<[ConclaveRoom.Peer]>
  func statusUpdates() -> AsyncStream<ConclaveRoom.Status>
  func presenceUpdates() -> AsyncStream<[String: JSONValue]>
  func messages(_ topic: String) -> AsyncStream<ConclaveRoom.Message>
  func errors() -> AsyncStream<ConclaveError>
  func setPresence(_ value: some Encodable) throws
  func send(
    _ topic: String, _ data: some Encodable, to recipients: ConclaveRoom.Recipients?, timeout: TimeInterval?,
    isolation: isolated (any Actor)?) async throws
  func kept(_ topic: String) throws -> [ConclaveRoom.KeptMessage]
  func keptUpdates(_ topic: String) throws -> AsyncStream<[ConclaveRoom.KeptMessage]>
  func hasOlder(_ topic: String) -> Bool
  func loadOlder(_ topic: String, limit: Int, isolation: isolated (any Actor)?) async throws
  func deleteMessage(_ topic: String, id: String, isolation: isolated (any Actor)?) async throws
  func wake()
  func leave(isolation: isolated (any Actor)?) async
}

extension SharedRoom {
  /// Calls `send` with the default arguments of ``ConclaveRoom``.
  public func send(
    _ topic: String, _ data: some Encodable, to recipients: ConclaveRoom.Recipients? = nil,
    timeout: TimeInterval? = nil, caller: isolated (any Actor)? = #isolation
  ) async throws {
    try await send(topic, data, to: recipients, timeout: timeout, isolation: caller)
  }

  /// Calls `loadOlder` with the default arguments of ``ConclaveRoom``.
  public func loadOlder(_ topic: String, limit: Int = 50, caller: isolated (any Actor)? = #isolation) async throws {
    try await loadOlder(topic, limit: limit, isolation: caller)
  }

  /// Calls `deleteMessage` with the default arguments of ``ConclaveRoom``.
  public func deleteMessage(_ topic: String, id: String, caller: isolated (any Actor)? = #isolation) async throws {
    try await deleteMessage(topic, id: id, isolation: caller)
  }

  /// Calls `leave` with the default arguments of ``ConclaveRoom``.
  public func leave(caller: isolated (any Actor)? = #isolation) async {
    await leave(isolation: caller)
  }
}

// A fake that has no chat need not implement these.
extension SharedRoom {
  /// Throws `badRequest`.
  public func kept(_ topic: String) throws -> [ConclaveRoom.KeptMessage] { throw lacks() }

  /// Throws `badRequest`.
  public func keptUpdates(_ topic: String) throws -> AsyncStream<[ConclaveRoom.KeptMessage]> { throw lacks() }

  /// Returns `false`.
  public func hasOlder(_ topic: String) -> Bool { false }

  /// Throws `badRequest` if there are older messages.
  public func loadOlder(_ topic: String, limit: Int, isolation: isolated (any Actor)?) async throws {
    if hasOlder(topic) { throw lacks() }
  }

  /// Throws `badRequest`.
  public func deleteMessage(_ topic: String, id: String, isolation: isolated (any Actor)?) async throws {
    throw lacks()
  }

  private func lacks(_ function: String = #function) -> ConclaveError {
    ConclaveError(.badRequest, "\(Self.self) does not implement \(function)")
  }
}

extension ConclaveRoom: SharedRoom {}
