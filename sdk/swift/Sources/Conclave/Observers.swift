import Foundation

/// Who wants to know about which changes of a room.
struct Observers {
  enum Topic: Hashable {
    case key(Place)
    case store(String)
    case messages(Name)
    case peers, presence, status, lease, errors, kept, tally
  }

  enum Payload {
    case none
    case keys([Name])
    case message(ConclaveRoom.Message)
    case frame(JSONValue)
    case error(ConclaveError)
  }

  fileprivate var handlers: [Topic: [Int: (Payload) -> Void]] = [:]
  private var finishers: [Int: () -> Void] = [:]
  private var lastID = 0

  @discardableResult
  mutating func add(_ topics: [Topic], finish: @escaping () -> Void = {}, handler: @escaping (Payload) -> Void) -> Int {
    lastID += 1
    finishers[lastID] = finish
    for topic in topics { handlers[topic, default: [:]][lastID] = handler }
    return lastID
  }

  mutating func remove(_ id: Int, from topics: [Topic]) {
    finishers[id] = nil
    for topic in topics {
      handlers[topic]?[id] = nil
      if handlers[topic]?.isEmpty == true { handlers[topic] = nil }
    }
  }

  mutating func finishAll() {
    for finish in finishers.values { finish() }
    (handlers, finishers) = ([:], [:])
  }
}

extension Core {
  func notify(_ topic: Observers.Topic, _ payload: Observers.Payload = .none) {
    guard let handlers = observers.handlers[topic] else { return }
    for handler in handlers.values { handler(payload) }
  }

  /// Reports an error that no caller waits for.
  func report(_ error: ConclaveError) {
    if observers.handlers[.errors] != nil { return notify(.errors, .error(error)) }
    let line = "Conclave: \(error)\n"
    _ = write(STDERR_FILENO, line, line.utf8.count)
  }

  /// Returns a stream that `feed` fills: once now, and then after each change in the topics. It ends with the room.
  func stream<Element: Sendable>(
    of topics: [Observers.Topic], keeping limit: Int, ended: (@Sendable () -> Void)? = nil,
    feed: @escaping (Observers.Payload, AsyncStream<Element>.Continuation) -> Void
  ) -> AsyncStream<Element> {
    let (stream, continuation) = AsyncStream.makeStream(of: Element.self, bufferingPolicy: .bufferingNewest(limit))
    sync {
      feed(.none, continuation)
      guard closure == nil else { return continuation.finish() }
      let id = observers.add(topics, finish: { continuation.finish() }, handler: { feed($0, continuation) })
      continuation.onTermination = { [weak self] _ in
        ended?()
        guard let self else { return }
        self.async { self.observers.remove(id, from: topics) }
      }
    }
    return stream
  }

  /// Returns a stream of the current state and its changes. A consumer that falls behind skips to the newest.
  func states<State: Equatable & Sendable>(
    of topics: [Observers.Topic], read: @escaping (Core) -> State
  ) -> AsyncStream<State> {
    var last: State?
    return stream(of: topics, keeping: 1) { [unowned self] _, continuation in
      let state = read(self)
      guard last != .some(state) else { return }
      last = .some(state)
      continuation.yield(state)
    }
  }
}
