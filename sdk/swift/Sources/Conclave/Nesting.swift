import Foundation

/// Finds a task that asks for a lock inside that lock's own closure.
struct Nesting: Sendable {
  private struct Scope: Sendable {
    let core: Core
    let turn: Locks.Turn
    /// The task that the closure certainly waits for. Swift does not tell whether it waits for another one.
    var task: Int?
  }

  /// How long a task that a lock's closure has started may wait for the same lock without a warning.
  private static let patience: TimeInterval = 2
  @TaskLocal private static var scopes: [Scope] = []
  private static var currentTask: Int? { withUnsafeCurrentTask { $0?.hashValue } }

  private let own: Scope

  /// Call it in the task that asks for the lock.
  init(_ turn: Locks.Turn, in core: Core) {
    own = Scope(core: core, turn: turn, task: Self.currentTask)
  }

  /// Throws if the wait could never end. If it only may not, returns the timers of a warning and of a limit for it.
  /// It needs the monitor's lock.
  func check(wait: TimeInterval) throws -> [Monitor.Timer] {
    let (core, turn) = (own.core, own.turn)
    let outer = Self.scopes.last { $0.core === core && $0.turn.place == turn.place && $0.turn.isInScope }
    guard let outer, wait > 0 else { return [] }
    let message = "the lock \(turn.place.key.text) was requested inside its own closure, and locks are not reentrant"
    let error = ConclaveError(.badRequest, message)
    if outer.task == own.task { throw wait.isFinite ? ConclaveError(.lockTimeout, message) : error }
    let warning = core.after(Self.patience) { if outer.turn.isInScope { core.report(error) } }
    // The form without a handle queues without a limit, like any mutex.
    if wait.isFinite || turn.lendsFence && outer.turn.lendsFence { return [warning] }
    let limit = core.after(core.options.writeTimeout) { if outer.turn.isInScope { core.locks.abandon(turn, error) } }
    return [warning, limit]
  }

  /// Runs the lock's closure. Whoever waited for the asking task now waits for the current one.
  func enter<Value: Sendable>(_ body: @Sendable () async throws -> Value) async throws -> Value {
    var scopes = Self.scopes.filter { scope in scope.core.sync { scope.turn.isInScope } } + [own]
    for index in scopes.indices where scopes[index].task == own.task { scopes[index].task = Self.currentTask }
    return try await Self.$scopes.withValue(scopes) { try await body() }
  }
}
