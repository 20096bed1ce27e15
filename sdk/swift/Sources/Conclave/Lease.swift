import Foundation

/// How long this peer may trust its locks and claims.
///
/// The servers keep them for one grace period after they have seen the connection end, which may be long before this
/// client notices. So trust counts from the time at which the last confirmed request was sent, and ends a little before
/// the grace period does. While the peer holds something, it renews the lease after each third of its term.
final class Lease {
  /// A write of a claim that the servers may have applied.
  private struct Sent {
    let call: UUID
    /// The revision of the entry. It cannot be applied to any other.
    let replaces: Int?
    let at = now()
    /// The time that it leaves the claim.
    let ttl: TimeInterval
  }

  /// A claim with less time left than this and a round trip would be over when the call that takes it returns.
  private static let lastMoment: TimeInterval = 0.25

  private unowned let core: Core
  private var grace: TimeInterval = 15
  private var until = -TimeInterval.infinity
  private var confirmedAt = -TimeInterval.infinity
  private var askedAt = -TimeInterval.infinity
  private var wasOver = true
  private var hasEnded = false
  private var timer: Monitor.Timer?
  /// The keys that are bound to this peer.
  private var claims: Set<Place> = []
  /// Those of them whose deadline has passed, as the listeners know.
  private var overdue: Set<Place> = []
  /// The deadline of each claim after it was last taken, and when it ends by this client's clock.
  private var counted: [Place: (expiry: Date, until: TimeInterval)] = [:]
  private var sent: [Place: Sent] = [:]

  init(_ core: Core) { self.core = core }

  /// Renewals cannot keep up with a grace period below a second. Such a lease ends when the connection does.
  private var term: TimeInterval { grace < 1 ? 3 : grace * 0.9 }
  private var holdsAnything: Bool { !claims.isEmpty || !core.locks.held.isEmpty }

  var isOver: Bool { now() >= until }
  /// Whether the peer has a lock or a claim that it may still trust.
  var holds: Bool { holdsAnything && !isOver }

  /// Reports whether a request that was sent at this time says enough about the present.
  func covers(sentAt: TimeInterval) -> Bool { now() - sentAt < term / 2 }

  /// Reports whether the grant of an acquire that was first sent at this time needs no confirmation (L3).
  func isRecent(sentAt: TimeInterval) -> Bool { now() - sentAt <= term / 3 }

  /// The servers have served a request of this peer, which was sent at this time or later.
  func confirm(sentAt: TimeInterval) {
    guard !hasEnded, sentAt > confirmedAt, core.replica.peers[core.peerID]?.isConnected != false else { return }
    if isOver { check() }  // A lapse that no timer has reported yet still counts.
    confirmedAt = sentAt
    until = max(until, sentAt + term)
    check()
  }

  func connected(helloSentAt: TimeInterval, grace: TimeInterval?) {
    self.grace = grace ?? self.grace
    // After a lapse, the local copy may show claims that others have taken. Only a read proves that it has caught up.
    if !isOver || !holdsAnything { confirm(sentAt: helloSentAt) }
    ask()
    check()
  }

  func disconnected() {
    until = min(until, now() + grace)
    check()
  }

  /// Ends the lease, because this client is no longer the peer that had it.
  func end(forGood: Bool) {
    hasEnded = hasEnded || forGood
    until = -.infinity
    claims = []
    check()
  }

  /// Returns for how many more seconds an entry is certain to stay, or `nil` if it has no deadline.
  func timeLeft(_ place: Place) -> TimeInterval? {
    guard let write = sent[place], write.ttl.isFinite else { return untilExpiry(place) }
    return min(untilExpiry(place) ?? .infinity, write.at + write.ttl * 0.999 - now())
  }

  /// Returns the time to live with which a write keeps the entry's deadline, unless that is just ending.
  func keptTTL(_ place: Place) -> TimeInterval? { isEnding(place) ? nil : untilExpiry(place) }

  /// Reports whether a claim that is bound to this peer has to be written again to be its own.
  func needsWrite(_ place: Place) -> Bool { isEnding(place) || sent[place] != nil }

  /// Notes a write of a claim that is about to be sent.
  func sending(_ place: Place, ttl: TimeInterval, call: UUID) {
    sent[place] = Sent(call: call, replaces: core.replica[place]?.rev, ttl: ttl)
    check()
  }

  /// Forgets a write that was certainly not applied.
  func withdraw(_ place: Place, call: UUID) {
    guard sent[place]?.call == call else { return }
    sent[place] = nil
    check()
  }

  private func isEnding(_ place: Place) -> Bool {
    (untilExpiry(place) ?? .infinity) < core.clock.roundTrip + Self.lastMoment
  }

  private func untilExpiry(_ place: Place) -> TimeInterval? {
    guard let expiry = core.replica[place]?.expiresAt else { return nil }
    let left = expiry.timeIntervalSince(core.clock.time) - core.clock.roundTrip / 2
    guard let known = counted[place], known.expiry == expiry else { return left }
    return min(left, known.until - now())
  }

  /// Counts a claim's time to live from before its write was sent. Unlike the room's clock, that cannot be late.
  private func count(_ place: Place, sentAt: TimeInterval) {
    guard let entry = core.replica[place], entry.author.peerID == core.peerID, let expiry = entry.expiresAt,
      let writtenAt = entry.writtenAt.flatMap(Date.init(wire:)), counted[place]?.expiry != expiry
    else { return }
    counted[place] = (expiry, sentAt + expiry.timeIntervalSince(writtenAt) * 0.999)
  }

  /// Follows the claims of this peer after the local copy has changed.
  func update(_ places: Set<Place>) {
    var isAffected = false
    for place in places {
      if let write = sent[place], write.replaces != core.replica[place]?.rev {
        count(place, sentAt: write.at)
        (sent[place], isAffected) = (nil, true)
      }
      if core.replica[place]?.boundTo == core.peerID {
        isAffected = claims.insert(place).inserted || core.replica[place]?.writtenAt != nil || isAffected
      } else if claims.remove(place) != nil {
        (counted[place], isAffected) = (nil, true)
      }
    }
    if isAffected { check() }
  }

  /// Reports a lapse, renews the lease if that is due, and sets the timer.
  func check() {
    if isOver { core.locks.loseAll(hasEnded ? "the room has closed" : "the connection was lost for too long") }
    if wasOver != isOver {
      wasOver.toggle()
      core.notify(.lease)
    }
    let deadlines = claims.compactMap { place in timeLeft(place).map { (place: place, left: $0) } }
    let passed = Set(deadlines.filter { $0.left <= 0 }.map(\.place))
    if passed != overdue {
      overdue = passed
      core.notify(.lease)
    }
    timer = nil
    // The request that gets a lock counts as its first probe. Later writes do not show that it is held.
    if !holdsAnything { askedAt = max(askedAt, confirmedAt) }
    guard holdsAnything, !hasEnded else { return }
    if now() >= askedAt + term / 3 { ask() }
    let time = now()
    let ends: [TimeInterval] = deadlines.map { time + $0.left }
    let due = (ends + [until, askedAt + term / 3]).filter { $0 > time }.min()
    timer = due.map { core.after($0 - time) { [self] in check() } }
  }

  private func ask() {
    guard core.isConnected, holdsAnything else { return }
    let sentAt = now()
    askedAt = sentAt
    for (place, fence) in core.locks.held {
      probe(place.request("validate", [("fence", JSONValue(fence))]), sentAt) { [self] in
        core.locks.lose(place, fence: fence, "the servers no longer have this grant")
      }
    }
    if let place = claims.first { probe(place.request("locks"), sentAt) }
  }

  /// Sends a linearizable read. A peer that has lost its rights to the key asks with a renewal instead.
  private func probe(_ request: JSONValue, _ sentAt: TimeInterval, onInvalid: (() -> Void)? = nil) {
    core.requests.send(request, .once) { [self] result in
      switch result {
      case .success(let result):
        if result["valid"] == false { onInvalid?() }
        confirm(sentAt: sentAt)
      case .failure(let error) where error.code == .forbidden && request["do"] == "validate" && core.isConnected:
        var renewal = request
        renewal["do"] = "renew"
        probe(renewal, sentAt, onInvalid: onInvalid)
      case .failure(let error): if error.code == .notHolder { onInvalid?() }
      }
    }
  }
}
