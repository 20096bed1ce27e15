import Conclave
import XCTest

#if canImport(FoundationNetworking)
  import FoundationNetworking
#endif

/// Returns a variable that sdk/swift/check sets.
func setting(_ name: String) throws -> String {
  try XCTUnwrap(ProcessInfo.processInfo.environment[name], "\(name) is not set; run sdk/swift/check")
}

/// Joins a room on the node that sdk/swift/check has started.
func join(
  _ room: String = UUID().uuidString, as name: String? = nil, transport: any WebSocketTransport = URLSessionTransport(),
  watch: ConclaveRoom.Watch = .init()
) async throws -> ConclaveRoom {
  let options = ConclaveRoom.Options(name: name, joinTimeout: 60, writeTimeout: 60, transport: transport, watch: watch)
  return try await ConclaveRoom.join(room, servers: [setting("CONCLAVE_SERVER")], options: options)
}

/// Joins a room with further options.
func join(_ room: String, with configure: (inout ConclaveRoom.Options) -> Void) async throws -> ConclaveRoom {
  var options = ConclaveRoom.Options(joinTimeout: 60, writeTimeout: 60)
  configure(&options)
  return try await ConclaveRoom.join(room, servers: [setting("CONCLAVE_SERVER")], options: options)
}

/// Takes a lock away from its holder, as an operator would.
func breakLock(_ key: String, in room: String) async throws {
  let address = try "\(setting("CONCLAVE_SERVER"))/v1/rooms/\(room)/locks/default/\(key)?break=true"
  var request = URLRequest(url: try XCTUnwrap(URL(string: address)))
  request.httpMethod = "DELETE"
  // On Linux, Foundation can deadlock if the request is cancelled, so it gets a task of its own.
  _ = try await Task { [request] in try await URLSession.shared.data(for: request) }.value
}

/// Joins a new room twice.
func joinTwice() async throws -> (ConclaveRoom, ConclaveRoom) {
  let name = UUID().uuidString
  return try await (join(name, as: "Ada"), join(name, as: "Bob"))
}

/// Waits for a condition.
func eventually(
  file: StaticString = #filePath, line: UInt = #line, isolation: isolated (any Actor)? = #isolation,
  _ condition: () -> Bool
) async throws {
  let deadline = now() + 60
  while !condition() {
    guard now() < deadline else { return XCTFail("the condition has not become true", file: file, line: line) }
    try await Task.sleep(nanoseconds: 10_000_000)
  }
}

/// Checks that `body` throws a ConclaveError with this code, whose description names the cause.
func assertThrows(
  _ code: ConclaveError.Code, _ cause: String, file: StaticString = #filePath, line: UInt = #line,
  _ body: () async throws -> Void
) async {
  do {
    try await body()
    XCTFail("nothing was thrown", file: file, line: line)
  } catch {
    XCTAssertEqual((error as? ConclaveError)?.code, code, "\(error)", file: file, line: line)
    XCTAssert("\(error)".contains(cause), "\(error)", file: file, line: line)
  }
}

extension AsyncStream {
  /// Waits for the next element.
  func next(isolation: isolated (any Actor)? = #isolation) async throws -> Element where Element: Sendable {
    var iterator = makeAsyncIterator()
    let element = await iterator.next(isolation: isolation)
    return try XCTUnwrap(element, "the stream has ended")
  }
}
