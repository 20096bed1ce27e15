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

let maxMessageBytes = 16 << 20

/// The default transport, which uses `URLSessionWebSocketTask`. On Linux, where that is not reliable, it uses libcurl.
public struct URLSessionTransport: WebSocketTransport {
  private var session: URLSession?

  /// Creates the transport.
  public init() {}

  #if !os(Linux)
    /// Creates a transport that uses your session, with its proxy settings, headers and certificate pinning.
    @available(iOS 15, macOS 12, tvOS 15, watchOS 8, *)
    public init(session: URLSession) { self.session = session }
  #endif

  public func open(_ url: URL, onEvent: @escaping @Sendable (WebSocketEvent) -> Void) -> any WebSocketConnection {
    #if os(Linux)
      LinuxSocket(url, onEvent: onEvent)
    #else
      FoundationSocket(url, in: session, onEvent: onEvent)
    #endif
  }
}
