import Foundation

/// The values that peers show each other without storing them.
final class Presence {
  static let topic = "~presence"
  /// The shortest time between two values of this peer.
  private static let interval: TimeInterval = 0.05

  private unowned let core: Core
  /// The values of the other peers, by peer id.
  private(set) var others: [String: JSONValue] = [:]
  private var own: JSONValue?
  private var timer: Monitor.Timer?
  private var sentAt = -TimeInterval.infinity
  /// The policy has refused the last value. The app is told only once, because cursors move all the time.
  private var isForbidden = false

  init(_ core: Core) { self.core = core }

  func set(_ value: JSONValue) {
    guard value != own else { return }
    own = value
    send()
  }

  func receive(_ value: JSONValue, from peer: String?) {
    guard let peer, core.replica.peers[peer] != nil else { return }
    others[peer] = value
    core.notify(.presence)
  }

  func dropAbsentPeers() {
    others = others.filter { core.replica.peers[$0.key] != nil }
    core.notify(.presence)
  }

  /// Tries again after a refusal, because the policy or this peer's role may have changed.
  func rightsChanged() {
    if isForbidden { send() }
  }

  /// Sends the newest value as soon as the interval allows.
  func send(after delay: TimeInterval = 0) {
    guard own != nil, core.isConnected, timer == nil else { return }
    timer = core.after(max(delay, sentAt + Self.interval - now())) { [self] in transmit() }
  }

  func stop() { timer = nil }

  private func transmit() {
    timer = nil
    sentAt = now()
    let request: JSONValue = ["do": "send", "topic": JSONValue(Self.topic), "data": own ?? .null, "ephemeral": true]
    core.requests.send(request, .once) { [self] result in
      guard case .failure(let error) = result else {
        isForbidden = false
        return
      }
      // Without another try, the others would keep an outdated value until the next change.
      if error.retry == .safe { return send(after: max(error.retryAfter, Self.interval)) }
      if core.isConnected && !(isForbidden && error.code == .forbidden) { core.report(error) }
      isForbidden = error.code == .forbidden
    }
  }
}
