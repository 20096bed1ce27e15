import Foundation

#if canImport(FoundationNetworking)
  import FoundationNetworking
#endif

/// Opens WebSockets. Implement it to use another library, or to pin certificates.
public protocol WebSocketTransport: Sendable {
  /// Starts to connect, and returns at once.
  ///
  /// Report messages in order, and never call `onEvent` from within this method or those of the socket. Events after
  /// the first `closed` are ignored.
  func open(_ url: URL, onEvent: @escaping @Sendable (WebSocketEvent) -> Void) -> any WebSocketConnection
}

/// One WebSocket. Its methods must not block. It must answer pings, and receive messages of several megabytes.
public protocol WebSocketConnection: Sendable {
  /// Sends a text message, after those that were sent before.
  func send(_ text: String)
  /// Closes the socket with this code, and frees its resources. It is called once, even if the socket has failed.
  func close(code: Int)
}

/// What a WebSocket reports.
public enum WebSocketEvent: Sendable {
  /// The handshake has succeeded.
  case opened
  /// A whole text message has arrived.
  case text(String)
  /// The socket has ended, or could not be opened. `code` is that of the server's close frame, if there was one.
  case closed(code: Int?, reason: String)
}

/// The default transport, which uses `URLSessionWebSocketTask`.
///
/// On Linux, use it only for experiments. There, Foundation hides Conclave's close codes, and crashes if it splits a
/// message above about 4 KB within a non-ASCII character.
public struct URLSessionTransport: WebSocketTransport {
  /// Creates the transport.
  public init() {}

  public func open(_ url: URL, onEvent: @escaping @Sendable (WebSocketEvent) -> Void) -> any WebSocketConnection {
    var request = URLRequest(url: url)
    #if canImport(FoundationNetworking)
      request.setValue("Upgrade", forHTTPHeaderField: "Connection")
    #endif
    let session = URLSession(configuration: .ephemeral, delegate: Delegate(onEvent), delegateQueue: nil)
    let task = session.webSocketTask(with: request)
    task.maximumMessageSize = 16 << 20
    task.resume()
    let (texts, outbox) = AsyncStream.makeStream(of: String.self)
    Task {
      // A failure also ends the socket, which the delegate reports.
      for await text in texts { try? await task.send(.string(text)) }
    }
    return Socket(session: session, task: task, outbox: outbox)
  }

  private struct Socket: WebSocketConnection {
    let session: URLSession
    let task: URLSessionWebSocketTask
    let outbox: AsyncStream<String>.Continuation

    func send(_ text: String) { outbox.yield(text) }

    func close(code: Int) {
      outbox.finish()
      task.cancel(with: code == 1000 ? .normalClosure : .goingAway, reason: nil)
      session.finishTasksAndInvalidate()
    }
  }

  private final class Delegate: NSObject, URLSessionWebSocketDelegate {
    let onEvent: @Sendable (WebSocketEvent) -> Void

    init(_ onEvent: @escaping @Sendable (WebSocketEvent) -> Void) { self.onEvent = onEvent }

    func urlSession(_: URLSession, webSocketTask task: URLSessionWebSocketTask, didOpenWithProtocol _: String?) {
      onEvent(.opened)
      Task {
        do {
          while true { onEvent(.text(try await Self.nextMessage(from: task))) }
        } catch {
          ended(task, error)
        }
      }
    }

    func urlSession(
      _: URLSession, webSocketTask task: URLSessionWebSocketTask, didCloseWith _: URLSessionWebSocketTask.CloseCode,
      reason _: Data?
    ) {
      ended(task, nil)
    }

    func urlSession(_: URLSession, task: URLSessionTask, didCompleteWithError error: (any Error)?) {
      if let task = task as? URLSessionWebSocketTask { ended(task, error) }
    }

    private static func nextMessage(from task: URLSessionWebSocketTask) async throws -> String {
      var message = ""
      while true {
        if case .string(let text) = try await task.receive() { message += text }
        #if canImport(FoundationNetworking)
          // Linux delivers a message in pieces, without marking the last. Each message is one JSON object.
          guard message.utf8.last == UInt8(ascii: "}"), (try? JSONValue(parsing: message)) != nil else { continue }
        #endif
        return message
      }
    }

    private func ended(_ task: URLSessionWebSocketTask, _ error: (any Error)?) {
      var reason = task.closeReason.map { String(decoding: $0, as: UTF8.self) } ?? error?.localizedDescription ?? ""
      if let status = (task.response as? HTTPURLResponse)?.statusCode, status != 101 { reason = "HTTP \(status)" }
      onEvent(.closed(code: task.closeCode == .invalid ? nil : task.closeCode.rawValue, reason: reason))
    }
  }
}
