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

  /// Calls `leave` with the default arguments of ``ConclaveRoom``.
  public func leave(caller: isolated (any Actor)? = #isolation) async {
    await leave(isolation: caller)
  }
}

extension ConclaveRoom: SharedRoom {}
