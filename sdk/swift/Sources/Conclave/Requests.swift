import Foundation

/// The requests that have no response yet. Each takes effect at most once, over any number of sockets.
final class Requests {
  enum Kind {
    /// Repeated after a reconnect. A safe refusal goes to the writer, which keeps the order of writes.
    case write
    /// Repeated after a reconnect and retried after a safe refusal, for as long as this client is the same peer.
    case ofPeer
    /// Neither repeated nor retried.
    case once
  }

  final class Request {
    let body: JSONValue
    let kind: Kind
    let completion: (Result<JSONValue, ConclaveError>) -> Void
    /// It takes one for each write that it has.
    var ids = 1
    /// Called when an `acquire` has to wait.
    var onWaiting: (() -> Void)?
    /// Assigned when the request is first sent, so that ids grow on the wire. A repeat has the same text.
    fileprivate var sent: (id: Int, text: String)?
    fileprivate(set) var repeats = 0
    /// Since when a response is due.
    fileprivate var dueSince = TimeInterval.infinity
    fileprivate var retry: Monitor.Timer?
    fileprivate var isCancelled = false

    var id: Int? { sent?.id }
    fileprivate var bytes: Int { sent?.text.utf8.count ?? 0 }

    init(_ body: JSONValue, _ kind: Kind, completion: @escaping (Result<JSONValue, ConclaveError>) -> Void) {
      self.body = body
      self.kind = kind
      self.completion = completion
    }
  }

  private static let maxBytes = 2 << 20

  private unowned let core: Core
  private(set) var uplink = Uplink()
  private var lastID = 0
  private var open: [Request] = []
  /// The last id that was sent before the server was unavailable.
  private var unavailableUpTo: Int?

  init(_ core: Core) { self.core = core }

  var waits: Bool { !open.isEmpty }

  func nextID() -> Int {
    lastID += 1
    return lastID
  }

  func send(_ body: JSONValue, _ kind: Kind, completion: @escaping (Result<JSONValue, ConclaveError>) -> Void) {
    send(Request(body, kind, completion: completion))
  }

  func send(_ request: Request) {
    if let error = core.closure { return request.completion(.failure(error)) }
    if request.kind == .once && !core.isConnected {
      return request.completion(.failure(.unavailable("there is no connection")))
    }
    open.append(request)
    if core.isConnected { transmit(request) } else { core.connection.endDelay() }
  }

  /// Withdraws an `acquire`. Its completion is still called, with a grant if the servers were faster.
  func cancel(_ request: Request) {
    guard open.contains(where: { $0 === request }) else { return }
    request.isCancelled = true
    guard let id = request.sent?.id else { return finish(request, .failure(.unavailable("the wait was cancelled"))) }
    send(["do": "cancel", "request": JSONValue(id)], .ofPeer) { _ in }
  }

  /// Sends all open requests over a new socket. Ids must grow, so those that have none yet go last.
  func resend() {
    (unavailableUpTo, uplink) = (nil, Uplink())
    for request in open.sorted(by: { ($0.id ?? .max) < ($1.id ?? .max) }) { transmit(request) }
  }

  /// When the oldest request that should have a response was sent.
  var dueSince: TimeInterval { open.map(\.dueSince).min() ?? .infinity }

  /// For how long a ping may have to wait behind the requests.
  var backlog: TimeInterval { uplink.time(for: open.filter { $0.dueSince < .infinity }.reduce(0) { $0 + $1.bytes }) }

  /// Fails the open requests of one kind, or all of them.
  func fail(_ kind: Kind? = nil, with error: ConclaveError) {
    for request in open where kind == nil || request.kind == kind {
      finish(request, .failure(request.kind == .write && request.sent != nil ? error.mayBeApplied : error))
    }
  }

  func receive(response: JSONValue, id: Int) {
    guard let request = open.first(where: { $0.sent?.id == id }) else { return }
    if let result = response["ok"] {
      if request.kind != .once { unavailableUpTo = nil }
      if request.kind == .write { uplink.measure(bytes: request.bytes, took: now() - request.dueSince) }
      finish(request, .success(result))
    } else if let error = response["error"].map(ConclaveError.init(wire:)) {
      let isUnavailable = error.code == .unavailable && request.kind != .once
      if isUnavailable && unavailableUpTo == nil { unavailableUpTo = lastID }
      refused(request, error)
      // A server that is unavailable twice in a row may be cut off from the leader.
      if isUnavailable, core.isConnected, id > unavailableUpTo ?? id { core.connection.retry(after: error) }
    } else if response["waiting"] != nil {
      request.dueSince = .infinity
      if request.isCancelled { cancel(request) } else { request.onWaiting?() }
    }
  }

  private func transmit(_ request: Request) {
    request.retry = nil
    request.dueSince = now()
    if let sent = request.sent {
      request.repeats += 1
      return core.connection.send(sent.text)
    }
    let id = nextID()
    lastID += request.ids - 1
    var body = request.body
    body["id"] = JSONValue(id)
    var text = body.description
    if request.kind != .once {
      let fields = floors(for: id)
      if text.utf8.count + fields.utf8.count <= Self.maxBytes {
        text.unicodeScalars.removeLast()
        text += fields + "}"
      }
    }
    // A larger frame would end the room.
    guard text.utf8.count <= Self.maxBytes else {
      let details: JSONValue = ["max": JSONValue(Self.maxBytes), "actual": JSONValue(text.utf8.count)]
      let error = ConclaveError(.limitExceeded, "a request can have at most 2 MiB", details: details)
      return finish(request, .failure(error))
    }
    request.sent = (id, text)
    core.connection.send(text)
  }

  /// Returns the fields with which a new request acknowledges the responses so far (W14).
  private func floors(for id: Int) -> String {
    let repeatable = open.filter { $0.kind != .once }
    let oldest = repeatable.compactMap(\.id).min() ?? id
    let floor = repeatable.filter { $0.dueSince < .infinity }.compactMap(\.id).min() ?? id
    return oldest < floor ? #","floor":\#(floor),"wait_floor":\#(oldest)"# : #","floor":\#(floor)"#
  }

  private func refused(_ request: Request, _ error: ConclaveError) {
    if request.kind == .once { return finish(request, .failure(error)) }
    // `safe` describes only this copy: an earlier one may have been applied. Only a repeat with the same id finds that
    // out, and a socket responds to each id once.
    if error.retry == .safe ? request.repeats > 0 : error.retry == .unknown && error.code == .unknownOutcome {
      let backoff = min(2, 0.05 * pow(2, Double(request.repeats)))
      return core.connection.retry(after: error, atLeast: error.retryAfter + .random(in: 0...backoff))
    }
    if error.retry == .safe && request.kind == .ofPeer && !request.isCancelled {
      request.sent = nil
      request.dueSince = .infinity
      request.retry = core.after((0.05 + error.retryAfter) * .random(in: 1...2)) { [self] in
        if core.isConnected { transmit(request) }
      }
      return
    }
    if request.repeats > 0 && request.kind == .write && error.code == .badRequest {
      let message = "the write may have been applied; its repeat was refused: \(error.message)"
      return finish(request, .failure(ConclaveError(.unknownOutcome, message, retry: .unknown)))
    }
    // The servers check that the user may be in the room before they look for an earlier copy, and other rights after.
    let isShutOut = error.code == .forbidden && (error.details["action"] == "join" || error.reason == "barred")
    finish(request, .failure(request.repeats > 0 && isShutOut ? error.mayBeApplied : error))
  }

  private func finish(_ request: Request, _ result: Result<JSONValue, ConclaveError>) {
    guard let index = open.firstIndex(where: { $0 === request }) else { return }
    open.remove(at: index)
    request.retry = nil
    request.completion(result)
  }
}
