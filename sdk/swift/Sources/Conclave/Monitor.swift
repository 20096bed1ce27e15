import Foundation

/// Seconds on a monotonic clock that keeps running while the device sleeps.
package func now() -> TimeInterval {
  var time = timespec()
  #if os(Linux) || os(Android)
    clock_gettime(CLOCK_BOOTTIME, &time)
  #else
    clock_gettime(CLOCK_MONOTONIC, &time)
  #endif
  return TimeInterval(time.tv_sec) + TimeInterval(time.tv_nsec) / 1e9
}

/// The lock that guards all state of one room, and the ways to run code under it.
///
/// It is a lock and not an actor because reads are synchronous, and because a write must enter the queue before its
/// caller is suspended. It is recursive, so that the room's parts can use its public reads. No closure or coder of
/// the app may run under it.
class Monitor: @unchecked Sendable {
  /// A closure that only ever runs under the lock, so it may capture guarded state.
  private struct Guarded: @unchecked Sendable { let run: () -> Void }

  /// A timer. Releasing it cancels it.
  final class Timer {
    fileprivate let source: any DispatchSourceTimer
    fileprivate init(_ source: any DispatchSourceTimer) { self.source = source }
    deinit { source.cancel() }
  }

  private let lock = NSRecursiveLock()
  private let queue = DispatchQueue(label: "conclave.room")

  func sync<Value>(_ body: () throws -> Value) rethrows -> Value {
    lock.lock()
    defer { lock.unlock() }
    return try body()
  }

  /// Runs `body` soon. Cancellation handlers must use this: they hold a lock of their task, which resuming it needs.
  func async(_ body: @escaping () -> Void) {
    let body = Guarded(run: body)
    queue.async { self.sync(body.run) }
  }

  func after(_ delay: TimeInterval, _ body: @escaping () -> Void) -> Timer {
    let timer = Timer(DispatchSource.makeTimerSource(queue: queue))
    let fire = Guarded { [weak timer] in if timer != nil { body() } }
    timer.source.schedule(deadline: .now() + (delay > 0 ? min(delay, 1e9) : 0))
    timer.source.setEventHandler { @Sendable in self.sync(fire.run) }
    timer.source.resume()
    return timer
  }

  /// Starts an operation under the lock, without leaving the caller's actor, and waits for its result.
  func perform<Value: Sendable>(
    isolation: isolated (any Actor)?, cancellable: Bool = true, _ start: (Call<Value>) -> Void
  ) async throws -> Value {
    let call = Call<Value>()
    return try await withTaskCancellationHandler(
      operation: {
        try await withCheckedThrowingContinuation(isolation: isolation) { continuation in
          sync {
            call.onFinish = { continuation.resume(with: $0) }
            if cancellable && Task.isCancelled { call.fail(CancellationError()) } else { start(call) }
          }
        }
      }, onCancel: { self.async { call.onCancel?() } }, isolation: isolation)
  }
}

/// An operation that somebody waits for. Only its first result counts. The room's monitor guards it.
final class Call<Value: Sendable>: @unchecked Sendable {
  var onFinish: ((Result<Value, any Error>) -> Void)?
  var onCancel: (() -> Void)?

  init(onFinish: ((Result<Value, any Error>) -> Void)? = nil) { self.onFinish = onFinish }

  var isFinished: Bool { onFinish == nil }

  func succeed(_ value: Value) { finish(.success(value)) }
  func fail(_ error: any Error) { finish(.failure(error)) }

  private func finish(_ result: Result<Value, any Error>) {
    let handler = onFinish
    (onFinish, onCancel) = (nil, nil)
    handler?(result)
  }
}
