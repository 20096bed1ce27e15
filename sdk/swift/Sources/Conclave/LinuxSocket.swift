#if os(Linux)
  import Foundation

  /// A WebSocket client (RFC 6455) for Linux. Foundation's hides close codes there, and ends the process if it splits a
  /// message within a character. One thread does all I/O, and ends with the socket.
  package final class LinuxSocket: WebSocketConnection, @unchecked Sendable {
    /// Entered by each socket until its thread has ended.
    package static let threads = DispatchGroup()

    private let lock = NSLock()
    // The lock guards these two.
    private var outbox: [UInt8] = []
    private var closedAt: TimeInterval?
    /// A byte in this pair of sockets wakes the thread.
    private let alarm: [Int32]

    // Only the thread uses the rest.
    private let onEvent: @Sendable (WebSocketEvent) -> Void
    private var input: [UInt8] = []
    private var message: [UInt8] = []
    private var isOpen = false

    init(_ url: URL, onEvent: @escaping @Sendable (WebSocketEvent) -> Void) {
      var pair: [Int32] = [-1, -1]
      socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue), 0, &pair)
      alarm = pair
      self.onEvent = onEvent
      Self.threads.enter()
      Thread.detachNewThread { [self] in
        do { try run(url) } catch { onEvent(.closed(code: (error as? SocketEnd)?.code, reason: "\(error)")) }
        Self.threads.leave()
      }
    }

    deinit { for descriptor in alarm { Glibc.close(descriptor) } }

    package func send(_ text: String) { send(opcode: 1, Array(text.utf8)) }

    package func close(code: Int) {
      lock.withLock { closedAt = now() }
      send(opcode: 8, [UInt8(truncatingIfNeeded: code >> 8), UInt8(truncatingIfNeeded: code)])
    }

    private func send(opcode: UInt8, _ payload: [UInt8]) {
      let count = payload.count
      let (marker, width): (Int, Int) = count < 126 ? (count, 0) : count < 65536 ? (126, 2) : (127, 8)
      let length = (0..<width).reversed().map { UInt8(truncatingIfNeeded: count >> (8 * $0)) }
      let mask = UInt32.random(in: 0...UInt32.max)
      var masked = payload + [0, 0, 0]
      masked.withUnsafeMutableBytes { bytes in
        for offset in stride(from: 0, to: count, by: 4) {
          let word = bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
          bytes.storeBytes(of: word ^ mask, toByteOffset: offset, as: UInt32.self)
        }
      }
      let header: [UInt8] = [0x80 | opcode, 0x80 | UInt8(marker)] + length + withUnsafeBytes(of: mask, Array.init)
      lock.withLock { outbox += header + masked.prefix(count) }
      _ = write(alarm[1], "!", 1)
    }

    private func run(_ url: URL) throws {
      guard alarm[0] >= 0 else { throw SocketEnd("the process has too many open files") }
      let stream = try CurlStream(url)
      var output = ArraySlice(Self.upgradeRequest(url).utf8)
      var scratch = [UInt8](repeating: 0, count: 64 << 10)
      while true {
        while read(alarm[0], &scratch, scratch.count) > 0 {}
        let closedAt = lock.withLock {
          // TLS must be offered the same bytes again after it has blocked.
          if isOpen && output.isEmpty { (output, outbox) = (outbox[...], []) }
          return self.closedAt
        }
        if let closedAt, !isOpen || now() > closedAt + 1 { return }
        let sent = output.isEmpty ? 0 : try stream.send(output)
        output = output.dropFirst(sent)
        let received = try stream.receive(into: &scratch)
        input += scratch.prefix(received)
        if !isOpen { try readUpgrade() }
        if isOpen && received > 0 { try readFrames() }
        guard sent == 0 && received == 0 else { continue }
        var events = [
          pollfd(fd: stream.descriptor, events: Int16(output.isEmpty ? POLLIN : POLLIN | POLLOUT), revents: 0),
          pollfd(fd: alarm[0], events: Int16(POLLIN), revents: 0),
        ]
        poll(&events, 2, closedAt == nil ? -1 : 100)
      }
    }

    private static func upgradeRequest(_ url: URL) -> String {
      let name = url.host ?? ""
      let host = (name.contains(":") ? "[\(name)]" : name) + (url.port.map { ":\($0)" } ?? "")
      let target = url.path(percentEncoded: true) + (url.query(percentEncoded: true).map { "?\($0)" } ?? "")
      let key = Data((0..<16).map { _ in UInt8.random(in: 0...255) }).base64EncodedString()
      return [
        "GET \(target) HTTP/1.1", "Host: \(host)", "Connection: Upgrade", "Upgrade: websocket",
        "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: \(key)", "", "",
      ].joined(separator: "\r\n")
    }

    private func readUpgrade() throws {
      guard let end = input.firstRange(of: [13, 10, 13, 10])?.upperBound else {
        if input.count > 64 << 10 { throw SocketEnd("the server does not speak HTTP") }
        return
      }
      let status = String(decoding: input.prefix { $0 != 13 }.prefix(80), as: UTF8.self)
      guard status.hasPrefix("HTTP/1.1 101") else { throw SocketEnd(status) }
      input.removeFirst(end)
      isOpen = true
      onEvent(.opened)
    }

    private func readFrames() throws {
      var start = 0
      defer { input.removeFirst(start) }
      while input.count >= start + 2 {
        let marker = input[start + 1]
        guard marker < 128 else { throw SocketEnd("the server has sent a masked frame") }
        let begin = start + 2 + (marker == 126 ? 2 : marker == 127 ? 8 : 0)
        guard input.count >= begin else { return }
        let length = marker < 126 ? UInt64(marker) : input[start + 2..<begin].reduce(0) { $0 << 8 | UInt64($1) }
        guard length <= maxMessageBytes - message.count else {
          throw SocketEnd("a message is too large", code: UnreadableFrames.closeCode)
        }
        let end = begin + Int(length)
        guard input.count >= end else { return }
        try handle(head: input[start], Array(input[begin..<end]))
        start = end
      }
    }

    private func handle(head: UInt8, _ payload: [UInt8]) throws {
      switch head & 0x0F {
      case 0, 1:
        message += payload
        guard head & 0x80 != 0 else { return }
        onEvent(.text(String(decoding: message, as: UTF8.self)))
        message = []
      case 8:
        let code = payload.count >= 2 ? Int(payload[0]) << 8 | Int(payload[1]) : nil
        throw SocketEnd(String(decoding: payload.dropFirst(2), as: UTF8.self), code: code)
      case 9: send(opcode: 10, payload)
      case 10: break
      default: throw SocketEnd("the server has sent binary data")
      }
    }
  }

  /// Why a socket has ended. `code` is that of the server's close frame.
  struct SocketEnd: Error, CustomStringConvertible {
    let description: String
    let code: Int?

    init(_ description: String, code: Int? = nil) { (self.description, self.code) = (description, code) }
  }
#endif
