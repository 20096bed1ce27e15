import Foundation

/// The error from the last run of an app's closure. That may fail only because the local copy is outdated, so a failed
/// run sends its reads without its writes.
final class AppFailure: @unchecked Sendable {
  /// What the client itself throws inside a closure.
  private static let ownCodes: [ConclaveError.Code] = [.badRequest, .wrongType, .limitExceeded]

  private let lock = NSLock()
  private var thrown: (any Error)?

  var error: (any Error)? { lock.withLock { thrown } }

  func clear() { lock.withLock { thrown = nil } }

  /// Returns the request that confirms the reads of a failed run, or throws an error that needs no confirmation.
  func confirmation(of error: any Error, reads: () throws -> [JSONValue]) throws -> JSONValue {
    if let code = (error as? ConclaveError)?.code, Self.ownCodes.contains(code) { throw error }
    if error is Batch.Undecided { throw error }
    let conditions = try reads()
    if conditions.isEmpty { throw error }
    lock.withLock { thrown = error }
    return .transaction(if: conditions, then: [])
  }
}

extension ConclaveStore {
  /// Writes what a closure decides, and throws the closure's error, also if the servers could not confirm its reads.
  func writeConfirming(
    _ traits: Writer.Traits, timeout: TimeInterval?, isolation: isolated (any Actor)?,
    request: @escaping @Sendable (Batch, AppFailure) throws -> JSONValue?
  ) async throws {
    let failure = AppFailure()
    do {
      try await write(traits, timeout: timeout, isolation: isolation) { batch in
        failure.clear()
        return try request(batch, failure)
      }
    } catch let error as ConclaveError {
      throw failure.error ?? error
    }
    if let error = failure.error { throw error }
  }
}
