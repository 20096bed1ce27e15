import Foundation

/// How fast requests reach the server. A ping waits behind them, so a thin link must not be taken for a dead one.
struct Uplink {
  /// In bytes a second.
  private static let slowest = 8_000.0
  private static let fastest = 128_000.0

  private var rate = slowest

  /// How large a request with several writes may be: what the link carries in two seconds.
  var frameBytes: Int { Int(2 * rate) }

  mutating func measure(bytes: Int, took: TimeInterval) {
    rate = min(Self.fastest, max(Self.slowest, Double(bytes) / max(took, 0.001)))
  }

  /// Returns the time to allow for so many bytes, even if the link has become half as fast.
  func time(for bytes: Int) -> TimeInterval { min(30, Double(bytes) / max(Self.slowest, rate / 2)) }
}
