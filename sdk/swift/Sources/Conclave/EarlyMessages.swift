import Foundation

/// Holds the messages since the join for the first stream of each topic, and for those that start beside it.
///
/// It has its own lock, because a stream may end on any thread, with or without the monitor's lock.
final class EarlyMessages: @unchecked Sendable {
  /// After the join.
  static let heldFor: TimeInterval = 1
  /// After the first stream of a topic.
  private static let sharedFor: TimeInterval = 0.1
  private static let maxHeld = 1000

  private let lock = NSLock()
  private var held: [ConclaveRoom.Message]? = []
  private var sharedUntil: [Name: TimeInterval] = [:]

  func hold(_ message: ConclaveRoom.Message) {
    lock.withLock {
      if held?.count == Self.maxHeld { held?.removeFirst() }
      held?.append(message)
    }
  }

  /// Returns the messages with which a new stream begins.
  func replay(_ topic: Name) -> [ConclaveRoom.Message] {
    lock.withLock {
      guard let held else { return [] }
      let time = now()
      let until = sharedUntil[topic] ?? time + Self.sharedFor
      sharedUntil[topic] = until
      return time < until ? held.filter { Name($0.topic) == topic } : []
    }
  }

  func streamEnded(_ topic: Name) { lock.withLock { if held != nil { sharedUntil[topic] = -.infinity } } }

  func end() { lock.withLock { held = nil } }
}
