import Foundation

extension ConclaveStore {
  /// How often each value, or each item, occurs among the keys under a prefix.
  public struct Tally: Equatable, Sendable {
    /// The number of keys with each value. Strings appear as they are, and other scalars as their JSON text.
    public let counts: [String: Int]
    /// The number of keys with an object, an array, a value over 256 bytes, or none of the 64 most frequent values.
    /// A tally by item lists about 1,000 short items.
    public let other: Int
    /// The number of keys under the prefix.
    public let total: Int
    /// In a tally by item, the number of different people who have written the keys.
    public let users: Int?
    /// The revision at which the counts are exact.
    public let rev: Int

    /// Creates a tally, for a fake store in tests.
    public init(counts: [String: Int], other: Int = 0, users: Int? = nil, rev: Int = 0) {
      (self.counts, self.other, self.users, self.rev) = (counts, other, users, rev)
      total = counts.values.reduce(other, +)
    }

    init?(wire: JSONValue) {
      guard let fields = wire["counts"]?.fields else { return nil }
      // The servers tell the two spellings of "é" apart, and `String` does not.
      counts = Dictionary(fields.map { ($0.name, $0.value.int ?? 0) }, uniquingKeysWith: +)
      other = wire["other"]?.int ?? 0
      total = wire["total"]?.int ?? 0
      users = wire["users"]?.int
      rev = wire["rev"]?.int ?? 0
    }
  }

  /// Returns the counts by value of the keys under a prefix, and then each change. The keys need not be watched.
  ///
  /// The element is `nil` while the policy hides the counts. If the servers refuse the tally, the stream throws.
  public func tally(_ prefix: String) -> AsyncThrowingStream<Tally?, any Error> { follow(prefix, by: nil) }

  /// Like ``tally(_:)``, but counts by what follows the prefix and one segment: `up/ada/q7` counts for `q7`.
  public func tallyItems(_ prefix: String) -> AsyncThrowingStream<Tally?, any Error> { follow(prefix, by: "item") }

  private func follow(_ prefix: String, by grouping: JSONValue?) -> AsyncThrowingStream<Tally?, any Error> {
    let (stream, output) = AsyncThrowingStream<Tally?, any Error>.makeStream(bufferingPolicy: .bufferingNewest(1))
    var body: JSONValue = ["do": "tally", "store": JSONValue(storeName), "prefix": JSONValue(prefix)]
    if let grouping { body["by"] = grouping }
    core.sync { TallyFeed(core, body: body, output: output).start() }
    return stream
  }
}

/// Feeds one stream of a tally, under the monitor's lock. A tally ends with its socket, so it is requested again after
/// every `hello`.
private final class TallyFeed: @unchecked Sendable {
  typealias Output = AsyncThrowingStream<ConclaveStore.Tally?, any Error>.Continuation

  private let core: Core
  private let body: JSONValue
  private let output: Output
  private var request: Requests.Request?
  private var pause: Monitor.Timer?

  init(_ core: Core, body: JSONValue, output: Output) {
    self.core = core
    self.body = body
    self.output = output
  }

  func start() {
    guard core.closure == nil else { return output.finish() }
    let observer = core.observers.add([.status, .tally], finish: { self.output.finish() }, handler: handle)
    output.onTermination = { [self] _ in core.async { self.stop(observer) } }
    ask()
  }

  private func handle(_ payload: Observers.Payload) {
    guard case .frame(let frame) = payload else {
      if case .connected(_, newSession: true) = core.status { output.yield(nil) }
      return ask()
    }
    guard frame["for"]?.int == request?.id, let tally = frame["tally"] else { return }
    output.yield(ConclaveStore.Tally(wire: tally))
  }

  private func ask() {
    (request, pause) = (nil, nil)
    guard core.isConnected else { return }
    let request = Requests.Request(body, .once) { [weak self] result in
      if case .failure(let error) = result { self?.refused(error) }
    }
    self.request = request
    core.requests.send(request)
  }

  private func refused(_ error: ConclaveError) {
    request = nil
    guard core.isConnected else { return }
    if error.retry == .never { return output.finish(throwing: error) }
    pause = core.after(max(1, error.retryAfter)) { [weak self] in self?.ask() }
  }

  private func stop(_ observer: Int) {
    core.observers.remove(observer, from: [.status, .tally])
    if let id = request?.id { core.requests.send(["do": "unwatch", "watch": JSONValue(id)], .once) { _ in } }
    (request, pause) = (nil, nil)
  }
}
