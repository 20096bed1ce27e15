import Foundation

/// The error of every call in this package, apart from `CancellationError` and what your own closures throw.
public struct ConclaveError: Error, Equatable, Sendable {
  /// What went wrong. Newer servers may add codes.
  public struct Code: RawRepresentable, Hashable, Sendable {
    public let rawValue: String
    public init(rawValue: String) { self.rawValue = rawValue }

    /// An argument is invalid.
    public static let badRequest = Code(rawValue: "bad_request")
    /// The token is missing, invalid, expired or revoked.
    public static let unauthenticated = Code(rawValue: "unauthenticated")
    /// The policy does not allow this, or the peer was removed from the room.
    public static let forbidden = Code(rawValue: "forbidden")
    /// The key, lock or peer does not exist.
    public static let notFound = Code(rawValue: "not_found")
    /// The room has no session.
    public static let noSession = Code(rawValue: "no_session")
    /// A condition failed, or another connection has taken over the peer.
    public static let conflict = Code(rawValue: "conflict")
    /// Somebody else holds the key's lock.
    public static let locked = Code(rawValue: "locked")
    /// The lock was lost.
    public static let staleFence = Code(rawValue: "stale_fence")
    /// This peer does not hold the lock.
    public static let notHolder = Code(rawValue: "not_holder")
    /// The wait for a lock ended without a grant.
    public static let lockTimeout = Code(rawValue: "lock_timeout")
    /// The stored value does not have the type that the call needs.
    public static let wrongType = Code(rawValue: "wrong_type")
    /// A size or a count is above its limit.
    public static let limitExceeded = Code(rawValue: "limit_exceeded")
    /// There were too many calls in a short time.
    public static let rateLimited = Code(rawValue: "rate_limited")
    /// The room's session has ended.
    public static let sessionEnded = Code(rawValue: "session_ended")
    /// No server could be reached, or the room was left.
    public static let unavailable = Code(rawValue: "unavailable")
    /// The write may or may not have been applied.
    public static let unknownOutcome = Code(rawValue: "unknown_outcome")
    /// The `add` was applied, but its response was lost, and the servers no longer have the sum.
    public static let unknownResult = Code(rawValue: "unknown_result")
    /// The server has failed.
    public static let `internal` = Code(rawValue: "internal")
  }

  /// Whether the call can be made again.
  public enum Retry: String, Sendable {
    /// The same call would fail in the same way.
    case never
    /// The call had no effect.
    case safe
    /// The call may have taken effect.
    case unknown
  }

  /// What went wrong, for programs.
  public let code: Code
  /// What went wrong, for developers.
  public let message: String
  /// Whether the call can be made again.
  public let retry: Retry
  /// An object with more about the error, such as `limit`, `max` and `actual`.
  public let details: JSONValue

  /// Creates an error.
  public init(_ code: Code, _ message: String, retry: Retry = .never, details: JSONValue = [:]) {
    self.code = code
    self.message = message
    self.retry = retry
    self.details = details
  }

  init(wire: JSONValue) {
    let code = wire["code"]?.string ?? "internal"
    self.init(
      Code(rawValue: code), wire["message"]?.string ?? code,
      retry: wire["retry"]?.string.flatMap(Retry.init) ?? .never, details: wire["details"] ?? [:])
  }

  static let roomLeft = ConclaveError(.unavailable, "the room was left")
  static let peerReplaced = ConclaveError(.lockTimeout, "this peer was away for longer than the grace period")

  static func unavailable(_ message: String) -> ConclaveError { ConclaveError(.unavailable, message, retry: .safe) }

  /// The same error, for a write that the servers may have applied before.
  var mayBeApplied: ConclaveError { ConclaveError(code, message, retry: .unknown, details: details) }

  /// A conflict with an entry that the caller may not read. The local copy will never have it, so no retry can help.
  var isHiddenConflict: Bool { code == .conflict && details["exists"] == true && details["rev"]?.int == 0 }

  /// The rule of the policy that has refused the call, such as `exists`, `value`, `own` or `every`.
  public var reason: String? { details["reason"]?.string }

  /// How many seconds the servers ask the caller to wait, for example in slow mode (`every`). Otherwise it is 0.
  public var retryAfter: TimeInterval { (details["retry_after_ms"]?.double ?? 0) / 1000 }
}

extension ConclaveError: LocalizedError, CustomStringConvertible {
  public var errorDescription: String? { message }
  public var description: String { "\(code.rawValue): \(message)" + (details == [:] ? "" : " \(details)") }
}
