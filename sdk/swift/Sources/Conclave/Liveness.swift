import Foundation

/// Notices that a socket has fallen silent: it pings, then looks for another server, and at last gives up.
final class Liveness {
  private static let minPatience: TimeInterval = 0.4
  private static let maxPatience: TimeInterval = 3
  private static let pingTimeout: TimeInterval = 5
  private static let movesForgotten: TimeInterval = 60

  private unowned let core: Core
  /// `nil` while there is no connection.
  private var pingInterval: TimeInterval?
  private var heardAt: TimeInterval = 0
  /// Finite from a ping until the next frame.
  private var giveUpAt = TimeInterval.infinity
  private var searchAt = TimeInterval.infinity
  private var search: Race?
  private var next: (at: TimeInterval, timer: Monitor.Timer)?
  private var moves = 0
  private var movedAt = -TimeInterval.infinity

  init(_ core: Core) { self.core = core }

  private var recentMoves: Int { now() < movedAt + Self.movesForgotten ? moves : 0 }

  /// It doubles with each move, because a large frame on a slow link looks like silence on every socket.
  private var patience: TimeInterval {
    min(Self.maxPatience, max(Self.minPatience, 4 * core.clock.roundTrip) * pow(2, Double(recentMoves)))
  }

  func start(pingInterval: TimeInterval) {
    self.pingInterval = pingInterval
    expect()
  }

  func stop() {
    heard()
    (pingInterval, next) = (nil, nil)
  }

  func heard() {
    search?.cancel()
    (heardAt, giveUpAt, searchAt, search) = (now(), .infinity, .infinity, nil)
  }

  /// A request has been sent.
  func expect() { check(by: now() + patience) }

  /// Sends a ping unless one is under way, and gives up if nothing arrives within the timeout.
  func probe(timeout: TimeInterval) {
    let leavesAt = now() + core.requests.backlog
    if giveUpAt == .infinity {
      searchAt = leavesAt + patience
      core.clock.ping()
    }
    giveUpAt = min(giveUpAt, leavesAt + timeout)
    check(by: min(searchAt, giveUpAt))
  }

  func moved() { (moves, movedAt) = (recentMoves + 1, now()) }

  private func check(by time: TimeInterval) {
    guard pingInterval != nil, time < next?.at ?? .infinity else { return }
    next = (time, core.after(time - now()) { [self] in check() })
  }

  private func check() {
    next = nil
    guard let pingInterval else { return }
    if now() >= giveUpAt { return core.connection.giveUp() }
    if now() >= searchAt { (searchAt, search) = (.infinity, core.connection.search()) }
    if giveUpAt < .infinity { return check(by: min(searchAt, giveUpAt)) }
    let pingAt = min(max(heardAt, core.requests.dueSince) + patience, heardAt + pingInterval + 1)
    if now() >= pingAt { probe(timeout: Self.pingTimeout) } else { check(by: pingAt) }
  }
}
