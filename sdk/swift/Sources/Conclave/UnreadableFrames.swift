import Foundation

/// Counts the frames that the client cannot read. A resume may bring the same frame again.
struct UnreadableFrames {
  /// The close code for a frame that is too large.
  static let closeCode = 1009
  static let snapshotAfter = 2
  static let giveUpAfter = 5
  private static let forgetAfter: TimeInterval = 60

  private var inARow = 0
  private var lastRev: Int?
  private var lastAt = -TimeInterval.infinity

  /// Counts one more, and returns how many there were since the local copy has last advanced.
  mutating func count(at rev: Int?) -> Int {
    let isStuck = (rev == nil || rev == lastRev) && now() < lastAt + Self.forgetAfter
    inARow = isStuck ? inARow + 1 : 1
    (lastRev, lastAt) = (rev, now())
    return inARow
  }
}
