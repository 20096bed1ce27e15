/// What is known about a call that has failed.
enum ConclaveRetry {
  /// The same call would fail again.
  never,

  /// The call was not applied, so it is safe to make it again.
  safe,

  /// The call may have been applied.
  unknown,
}

/// The only exception that this package throws.
final class ConclaveException implements Exception {
  /// Creates an exception.
  const ConclaveException(this.code, this.message, {this.retry = ConclaveRetry.never, this.details = const {}});

  /// The cause, for programs: `forbidden`, `limit_exceeded`, `locked`, or another code of the server's API.
  final String code;

  /// The cause, for people.
  final String message;

  /// Whether the call may have been applied, and whether another try can succeed.
  final ConclaveRetry retry;

  /// More about the cause, such as `limit`, `max` and `actual`.
  final Map<String, Object?> details;

  /// The rule of the policy that has refused the call, such as `exists`, `value`, `own` or `every`.
  String? get reason => details['reason'] as String?;

  /// How long the servers ask the caller to wait, for example in slow mode (`every`).
  Duration? get retryAfter => switch (details['retry_after_ms']) {
    final num milliseconds => Duration(milliseconds: milliseconds.ceil()),
    _ => null,
  };

  @override
  String toString() => 'ConclaveException($code): $message';
}

const roomLeft = ConclaveException('unavailable', 'the room was left');

const peerReplaced = ConclaveException('lock_timeout', 'this peer was away for longer than its grace period');

ConclaveException badRequest(String message) => ConclaveException('bad_request', message);

ConclaveException unavailable(String message) => ConclaveException('unavailable', message, retry: ConclaveRetry.safe);

/// Returns the same error for a request that the servers may have applied.
ConclaveException mayBeApplied(ConclaveException e) =>
    ConclaveException(e.code, e.message, retry: ConclaveRetry.unknown, details: e.details);

ConclaveException errorFromWire(Map<String, Object?> error) {
  final code = error['code'] as String;
  final details = error['details'] as Map<String, Object?>? ?? const {};
  final message = '${error['message'] ?? code}';
  // A longer message has its own numbers, and ends with advice.
  final onlyNamesLimit = details['max'] != null && message.endsWith('${details['limit']}');
  return ConclaveException(
    code,
    onlyNamesLimit ? '$message (at most ${details['max']})' : message,
    retry: ConclaveRetry.values.asNameMap()[error['retry']] ?? ConclaveRetry.never,
    details: details,
  );
}

/// Returns how many milliseconds the servers want the client to wait.
int retryAfter(ConclaveException e) => e.retryAfter?.inMilliseconds ?? 0;
