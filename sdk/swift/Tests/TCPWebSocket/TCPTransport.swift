import Conclave
import Foundation

/// A WebSocket client for the tests and the conformance driver, because Foundation's on Linux splits large messages and
/// hides close codes. It only connects to IPv4 addresses without TLS, and trusts the server.
public struct TCPTransport: WebSocketTransport {
  /// Entered by each socket until its thread has ended.
  public static let sockets = DispatchGroup()

  public init() {}

  public func open(_ url: URL, onEvent: @escaping @Sendable (WebSocketEvent) -> Void) -> any WebSocketConnection {
    let socket = Socket()
    Self.sockets.enter()
    Thread.detachNewThread {
      do {
        try socket.run(url, onEvent)
      } catch {
        onEvent(.closed(code: nil, reason: "\(error)"))
      }
      Self.sockets.leave()
    }
    return socket
  }
}

private struct Failure: Error, CustomStringConvertible {
  let description: String
}

private final class Socket: WebSocketConnection {
  private let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
  private let output = DispatchQueue(label: "socket.output")

  deinit { Glibc.close(descriptor) }

  func send(_ text: String) { send(opcode: 1, Array(text.utf8)) }

  func close(code: Int) {
    send(opcode: 8, [UInt8(code >> 8), UInt8(code & 0xFF)])
    output.async { shutdown(self.descriptor, Int32(SHUT_RDWR)) }
  }

  func run(_ url: URL, _ onEvent: (WebSocketEvent) -> Void) throws {
    try handshake(url)
    onEvent(.opened)
    var message: [UInt8] = []
    while true {
      let header = try read(2)
      var length = Int(header[1] & 0x7F)
      if length >= 126 { length = try read(length == 126 ? 2 : 8).reduce(0) { $0 << 8 | Int($1) } }
      let payload = try read(length)
      switch header[0] & 0x0F {
      case 8:
        let code = length >= 2 ? Int(payload[0]) << 8 | Int(payload[1]) : nil
        return onEvent(.closed(code: code, reason: String(decoding: payload.dropFirst(2), as: UTF8.self)))
      case 9: send(opcode: 10, payload)
      case 10: break
      default:
        message += payload
        guard header[0] & 0x80 != 0 else { continue }
        onEvent(.text(String(decoding: message, as: UTF8.self)))
        message = []
      }
    }
  }

  private func handshake(_ url: URL) throws {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = UInt16(url.port ?? 80).bigEndian
    guard url.scheme == "ws", let host = url.host, inet_pton(AF_INET, host, &address.sin_addr) == 1 else {
      throw Failure(description: "only ws:// with an IPv4 address is supported")
    }
    var enabled: Int32 = 1
    setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &enabled, 4)
    let status = withUnsafeBytes(of: &address) {
      connect(descriptor, $0.baseAddress?.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
    }
    guard status == 0 else { throw Failure(description: String(cString: strerror(errno))) }
    let key = Data((0..<16).map { _ in UInt8.random(in: 0...255) }).base64EncodedString()
    let lines = [
      "GET \(url.path(percentEncoded: true)) HTTP/1.1", "Host: \(host):\(url.port ?? 80)", "Connection: Upgrade",
      "Upgrade: websocket", "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: \(key)", "", "",
    ]
    write(Array(lines.joined(separator: "\r\n").utf8))
    var response: [UInt8] = []
    while response.suffix(4) != [13, 10, 13, 10] { response += try read(1) }
    let statusLine = String(decoding: response.prefix { $0 != 13 }, as: UTF8.self)
    guard statusLine.hasPrefix("HTTP/1.1 101") else { throw Failure(description: statusLine) }
  }

  private func send(opcode: UInt8, _ payload: [UInt8]) {
    let count = payload.count
    let (marker, width): (Int, Int) = count < 126 ? (count, 0) : count < 65536 ? (126, 2) : (127, 8)
    let length = (0..<width).reversed().map { UInt8(truncatingIfNeeded: count >> (8 * $0)) }
    let mask: [UInt8] = [0, 0, 0, 0]  // It leaves the payload as it is. No cache is in between that could be poisoned.
    write([0x80 | opcode, 0x80 | UInt8(marker)] + length + mask + payload)
  }

  private func write(_ bytes: [UInt8]) {
    output.async {
      bytes.withUnsafeBytes { buffer in
        var offset = 0
        while offset < buffer.count {
          let sent = Glibc.send(self.descriptor, buffer.baseAddress! + offset, buffer.count - offset, noSignal)
          if sent > 0 { offset += sent } else if errno != EINTR { return }  // The reader reports the failure.
        }
      }
    }
  }

  private func read(_ count: Int) throws -> [UInt8] {
    try [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
      while filled < count {
        let received = recv(descriptor, buffer.baseAddress! + filled, count - filled, 0)
        if received < 0 && errno == EINTR { continue }
        guard received > 0 else { throw Failure(description: "the connection broke") }
        filled += received
      }
    }
  }
}

private let noSignal = Int32(MSG_NOSIGNAL)
