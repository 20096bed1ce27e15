import Foundation

/// The servers' clock. A sample is wrong by up to half of its round trip, so the fastest one counts.
final class RoomClock {
  /// A round trip that tells the time well enough.
  private static let fastEnough: TimeInterval = 0.25
  private static let maxSamples = 5

  private unowned let core: Core
  private var ahead = Date().timeIntervalSince1970 - now()
  private(set) var roundTrip = TimeInterval.infinity

  init(_ core: Core) { self.core = core }

  var time: Date { Date(timeIntervalSince1970: now() + ahead) }

  func connected(_ welcome: JSONValue, helloSentAt: TimeInterval) {
    sample(welcome, sentAt: helloSentAt)
    if roundTrip > Self.fastEnough { ping(times: Self.maxSamples) }
  }

  /// Sends a ping, and more while the samples are slow.
  func ping(times: Int = 1) {
    let sentAt = now()
    core.requests.send(["do": "ping"], .once) { [self] result in
      guard case .success(let response) = result else { return }
      sample(response, sentAt: sentAt)
      if times > 1 && roundTrip > Self.fastEnough { ping(times: times - 1) }
    }
  }

  private func sample(_ response: JSONValue, sentAt: TimeInterval) {
    let receivedAt = now()
    guard let time = response["now"].flatMap(Date.init(wire:))?.timeIntervalSince1970 else { return }
    // A slower sample still counts if it proves the estimate wrong.
    if receivedAt - sentAt > roundTrip && (sentAt...receivedAt).contains(time - ahead) { return }
    roundTrip = receivedAt - sentAt
    ahead = time - (sentAt + receivedAt) / 2
  }
}

extension Date {
  /// Parses the protocol's form of a time, such as `2026-01-31T09:30:00.000Z`.
  init?(wire: JSONValue) {
    let parts = (wire.string ?? "").split { !$0.isNumber }.compactMap { Int32($0) }
    guard parts.count == 7 else { return nil }
    var time = tm()
    (time.tm_year, time.tm_mon, time.tm_mday) = (parts[0] - 1900, parts[1] - 1, parts[2])
    (time.tm_hour, time.tm_min, time.tm_sec) = (parts[3], parts[4], parts[5])
    self.init(timeIntervalSince1970: TimeInterval(timegm(&time)) + TimeInterval(parts[6]) / 1000)
  }
}
