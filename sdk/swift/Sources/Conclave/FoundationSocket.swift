import Foundation

#if canImport(FoundationNetworking)
  import FoundationNetworking
#endif

/// A `URLSessionWebSocketTask`. Linux does not use it, but compiles it, so that the tests there can run it.
struct FoundationSocket: WebSocketConnection {
  private let task: URLSessionWebSocketTask
  private let ownSession: URLSession?
  private let outbox: AsyncStream<String>.Continuation

  init(_ url: URL, in session: URLSession?, onEvent: @escaping @Sendable (WebSocketEvent) -> Void) {
    var request = URLRequest(url: url)
    #if canImport(FoundationNetworking)
      request.setValue("Upgrade", forHTTPHeaderField: "Connection")
    #endif
    let delegate = Delegate(onEvent)
    let used = session ?? URLSession(configuration: .ephemeral, delegate: delegate, delegateQueue: nil)
    let task = used.webSocketTask(with: request)
    // What this delegate does not implement, such as the check of a certificate, goes to that of the app's session.
    if session != nil, #available(iOS 15, macOS 12, tvOS 15, watchOS 8, *) { task.delegate = delegate }
    task.maximumMessageSize = maxMessageBytes
    task.resume()
    let (texts, outbox) = AsyncStream.makeStream(of: String.self)
    Task {
      // A failure also ends the socket, which the delegate reports.
      for await text in texts { try? await task.send(.string(text)) }
    }
    (self.task, self.outbox, ownSession) = (task, outbox, session == nil ? used : nil)
  }

  func send(_ text: String) { outbox.yield(text) }

  func close(code: Int) {
    outbox.finish()
    task.cancel(with: code == 1000 ? .normalClosure : .goingAway, reason: nil)
    ownSession?.finishTasksAndInvalidate()
  }

  final class Delegate: NSObject, URLSessionWebSocketDelegate {
    /// How long a failed `receive` waits for the delegate, which may be the only one to learn the close code.
    private static let closeCodeDelay: TimeInterval = 0.5

    private let onEvent: @Sendable (WebSocketEvent) -> Void

    init(_ onEvent: @escaping @Sendable (WebSocketEvent) -> Void) { self.onEvent = onEvent }

    func urlSession(_: URLSession, webSocketTask task: URLSessionWebSocketTask, didOpenWithProtocol _: String?) {
      onEvent(.opened)
      Task {
        do {
          while true {
            if case .string(let text) = try await task.receive() { onEvent(.text(text)) }
          }
        } catch {
          DispatchQueue.global().asyncAfter(deadline: .now() + Self.closeCodeDelay) { self.ended(task, error) }
        }
      }
    }

    func urlSession(
      _: URLSession, webSocketTask _: URLSessionWebSocketTask, didCloseWith code: URLSessionWebSocketTask.CloseCode,
      reason: Data?
    ) {
      onEvent(.closed(code: code.rawValue, reason: String(decoding: reason ?? Data(), as: UTF8.self)))
    }

    func urlSession(_: URLSession, task: URLSessionTask, didCompleteWithError error: (any Error)?) {
      if let task = task as? URLSessionWebSocketTask { ended(task, error) }
    }

    private func ended(_ task: URLSessionWebSocketTask, _ error: (any Error)?) {
      if let error = error as NSError?, error.domain == NSPOSIXErrorDomain, error.code == Int(EMSGSIZE) {
        return onEvent(.closed(code: UnreadableFrames.closeCode, reason: error.localizedDescription))
      }
      var reason = task.closeReason.map { String(decoding: $0, as: UTF8.self) } ?? error?.localizedDescription ?? ""
      if let status = (task.response as? HTTPURLResponse)?.statusCode, status != 101 { reason = "HTTP \(status)" }
      onEvent(.closed(code: task.closeCode == .invalid ? nil : task.closeCode.rawValue, reason: reason))
    }
  }
}
