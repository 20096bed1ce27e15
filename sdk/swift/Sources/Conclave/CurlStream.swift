#if os(Linux)
  import Foundation

  /// A TCP or TLS connection that libcurl opens, with the system's resolver, proxy settings and certificates.
  ///
  /// Foundation depends on libcurl too. It is loaded at run time, so that building the package needs no headers. Only
  /// the thread that has made a stream may use it.
  final class CurlStream {
    private typealias Handle = OpaquePointer
    private typealias Transfer = @convention(c) (Handle, UnsafeRawPointer?, Int, UnsafeMutablePointer<Int>) -> Int32
    /// These functions are variadic. On Linux, one integer or pointer is passed to them like any other argument.
    private typealias Option = @convention(c) (Handle, Int32, Int) -> Int32

    private struct Library: @unchecked Sendable {
      let create: @convention(c) () -> Handle?
      let setOption: Option
      let getInfo: Option
      let perform: @convention(c) (Handle) -> Int32
      let send: Transfer
      let receive: Transfer
      let cleanUp: @convention(c) (Handle) -> Void
      let describe: @convention(c) (Int32) -> UnsafePointer<CChar>

      init() throws {
        guard let library = dlopen("libcurl.so.4", RTLD_NOW) else {
          throw SocketEnd("libcurl.so.4 is missing: install libcurl, or set Options.transport")
        }
        func function<Function>(_ name: String) throws -> Function {
          guard let symbol = dlsym(library, name) else { throw SocketEnd("libcurl has no \(name)") }
          return unsafeBitCast(symbol, to: Function.self)
        }
        let initialize: @convention(c) (Int) -> Int32 = try function("curl_global_init")
        guard initialize(3) == 0 else { throw SocketEnd("libcurl could not be initialized") }
        create = try function("curl_easy_init")
        setOption = try function("curl_easy_setopt")
        getInfo = try function("curl_easy_getinfo")
        perform = try function("curl_easy_perform")
        send = try function("curl_easy_send")
        receive = try function("curl_easy_recv")
        cleanUp = try function("curl_easy_cleanup")
        describe = try function("curl_easy_strerror")
      }
    }

    /// The numbers of curl.h.
    private enum Code: Int32 {
      case url = 10002
      case proxyTunnel = 61
      case connectTimeout = 78
      case noSignal = 99
      case connectOnly = 141
      case enableALPN = 226
      case activeSocket = 0x50002C
      case wouldBlock = 81
    }

    private static let library = Result { try Library() }

    private let curl: Library
    private let handle: Handle
    /// The socket, for `poll`.
    private(set) var descriptor: Int32 = -1

    /// Connects to the host of a `ws` or `wss` URL. It blocks for up to 10 s.
    init(_ url: URL) throws {
      curl = try Self.library.get()
      guard let handle = curl.create() else { throw SocketEnd("libcurl is out of memory") }
      self.handle = handle
      // Some TLS libraries raise SIGPIPE, which would end the process.
      var signals = sigset_t()
      sigaddset(&signals, SIGPIPE)
      pthread_sigmask(SIG_BLOCK, &signals, nil)

      let address = "http" + url.absoluteString.dropFirst("ws".count)
      try check(address.withCString { curl.setOption(handle, Code.url.rawValue, Int(bitPattern: $0)) })
      let options: [Code: Int] = [.connectOnly: 1, .noSignal: 1, .proxyTunnel: 1, .enableALPN: 0, .connectTimeout: 10]
      for (option, value) in options { _ = curl.setOption(handle, option.rawValue, value) }
      try check(curl.perform(handle))
      var socket: Int32 = -1
      try check(
        withUnsafeMutablePointer(to: &socket) { curl.getInfo(handle, Code.activeSocket.rawValue, Int(bitPattern: $0)) })
      descriptor = socket
    }

    deinit { curl.cleanUp(handle) }

    /// Returns how many of the bytes could be sent without waiting.
    func send(_ bytes: ArraySlice<UInt8>) throws -> Int {
      var count = 0
      let status = bytes.withUnsafeBytes { curl.send(handle, $0.baseAddress, $0.count, &count) }
      if status == Code.wouldBlock.rawValue { return 0 }
      try check(status)
      return count
    }

    /// Returns how many bytes had arrived.
    func receive(into buffer: inout [UInt8]) throws -> Int {
      var count = 0
      let status = buffer.withUnsafeMutableBytes { curl.receive(handle, $0.baseAddress, $0.count, &count) }
      if status == Code.wouldBlock.rawValue { return 0 }
      try check(status)
      guard count > 0 else { throw SocketEnd("the connection broke") }
      return count
    }

    private func check(_ status: Int32) throws {
      if status != 0 { throw SocketEnd(String(cString: curl.describe(status))) }
    }
  }
#endif
