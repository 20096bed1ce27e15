import Foundation

/// A WebSocket whose events arrive under the room's monitor, and go to whoever owns it at that time.
final class Socket: @unchecked Sendable {
  /// The close code for a socket that is given up. With 1000, the peer would leave the room.
  static let givenUp = 4000

  /// Gets each event, and a text message also as JSON.
  var onEvent: ((WebSocketEvent, JSONValue?) -> Void)?
  private var connection: (any WebSocketConnection)?

  init(_ url: URL, in core: Core) {
    connection = core.options.transport.open(url) { [core, weak self] event in
      // Parsing a large frame must not make readers wait for the lock.
      let frame: JSONValue? = if case .text(let text) = event { try? JSONValue(parsing: text) } else { nil }
      core.sync { self?.onEvent?(event, frame) }
    }
  }

  func send(_ text: String) { connection?.send(text) }

  func close(code: Int = Socket.givenUp) {
    connection?.close(code: code)
    (connection, onEvent) = (nil, nil)
  }
}

/// Opens a socket to the first of several servers that responds. Each has a head start before the next is tried too.
final class Race {
  private static let headStart: TimeInterval = 1
  /// The least number of sockets that a race may open. Behind one address, each may reach another node.
  private static let minEntrants = 6

  private unowned let core: Core
  private let urls: [URL]
  private let won: (Int, Socket) -> Void
  private let failed: (String) -> Void
  private var opening: [Int: Socket] = [:]
  private var tried = 0
  private var firstFailure = ""
  private var next: Monitor.Timer?

  /// Calls `won` with the first open socket, or `failed` with the first server's reason if all that were tried fail.
  init(_ urls: [URL], in core: Core, won: @escaping (Int, Socket) -> Void, failed: @escaping (String) -> Void) {
    (self.urls, self.core, self.won, self.failed) = (urls, core, won, failed)
    tryNext()
  }

  func cancel() {
    for socket in opening.values { socket.close() }
    (opening, next) = ([:], nil)
  }

  private func tryNext() {
    guard tried < max(urls.count, Self.minEntrants) else { return }
    let (index, socket) = (tried, Socket(urls[tried % urls.count], in: core))
    tried += 1
    opening[index] = socket
    socket.onEvent = { [self] event, _ in receive(event, from: index) }
    next = core.after(Self.headStart) { [self] in tryNext() }
  }

  private func receive(_ event: WebSocketEvent, from index: Int) {
    guard let socket = opening.removeValue(forKey: index) else { return }
    guard case .closed(_, let reason) = event else {
      socket.onEvent = nil
      cancel()
      return won(index % urls.count, socket)
    }
    socket.close()
    if index == 0 { firstFailure = reason }
    guard opening.isEmpty else { return tryNext() }
    cancel()
    failed(firstFailure)
  }
}
