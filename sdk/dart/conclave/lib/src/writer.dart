import 'dart:async';
import 'dart:collection';

import 'batch.dart';
import 'clock.dart';
import 'connection.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'lease.dart';
import 'model.dart';
import 'replica.dart';
import 'requests.dart';
import 'watch.dart';

/// How long after its deadline a write that conflicts have held up waits for the response to its last attempt.
const _overtime = 2000;
const _contention = ConclaveException(
  'conflict',
  'others kept changing what it has read; use an atomic operation such as add, or a lock, whose queue is fair',
  retry: ConclaveRetry.safe,
);

/// The queue of a room's writes.
///
/// One request is in flight at a time, so no write overtakes another. What has queued behind it is sent together.
final class Writer {
  Writer(this._connection, this._replica, this._selection, this._lease, Hub hub) {
    _connection.hasWrites = () => _waiting.isNotEmpty;
    hub.on(Topic.snapshot, (_) => _wake());
    hub.on(Topic.status, (_) {
      if (_connection.status == ConclaveStatus.closed) failWaiting(refusal = _connection.lastError ?? roomLeft);
      _wake();
    });
  }

  final Connection _connection;
  final Replica _replica;
  final Selection _selection;
  final Lease _lease;

  /// The queue serves all callers, so it runs in the room's zone and not in that of the first one.
  final _zone = Zone.current;

  /// The writes that the servers have certainly not applied.
  final _waiting = LinkedList<Write>();
  List<Write> _flight = [];

  /// Why the queue was emptied during this flight. Its writes must not return to the queue then.
  ConclaveException? _dropped;
  Completer<void>? _sleep;
  bool _running = false;
  int _conflicts = 0;

  /// Why no more writes are accepted.
  ConclaveException? refusal;

  /// Completes when all writes that have been made so far have ended.
  Future<void> get flushed => Future.wait([..._flight, ..._waiting].map((write) => write.ended.future));

  Future<Json> add(Write write, Duration? timeout) {
    if (refusal case final error?) return Future.error(error);
    final conflictsBefore = _conflicts;
    void due() {
      write.isOverdue = write.list == null && _conflicts > conflictsBefore && _connection.isConnected;
      write.isOverdue ? write.deadline = after(_overtime, () => _expire(write)) : _expire(write);
    }

    if (timeout != null) write.deadline = after(timeout.inMilliseconds, due);
    _waiting.add(write);
    _connection.endDelay();
    if (!_running) unawaited(_zone.run(_run));
    return write.done.future;
  }

  void failWaiting(ConclaveException error) {
    _dropped = error;
    while (_waiting.isNotEmpty) {
      _waiting.first.finish(error: error);
    }
  }

  void _expire(Write write) {
    const late = 'the request was not confirmed in time';
    final cause = _connection.lastError?.message ?? 'the servers are busy';
    write.finish(
      error: write.list == null
          ? const ConclaveException('unknown_outcome', '$late, and may be applied', retry: ConclaveRetry.unknown)
          : write.conflicts > (_connection.isConnected ? 0 : 3)
          ? _contention
          : unavailable('$late, and was not applied: $cause'),
    );
  }

  Future<void> _run() async {
    _running = true;
    while (_waiting.isNotEmpty) {
      await (_connection.isConnected && _replica.rev != null ? _sendNext() : _nextChange());
    }
    _running = false;
  }

  Future<void> _sendNext() async {
    final maxWrites = _connection.welcome['max_writes'] as int? ?? 1;
    final frameLength = _connection.requests.uplink.frameLength;
    final batch = Batch(_replica, _selection, maxWrites, frameLength, _connection.observedSession);
    final first = _waiting.first;
    _dropped = null;
    final flight = _flight = batch.writes;
    try {
      while (_waiting.isNotEmpty && batch.add(_waiting.first)) {
        flight.last.unlink();
      }
    } catch (error, trace) {
      return first.finish(error: error, trace: trace); // its function has thrown, or has made too large a request
    }
    final request = batch.request();
    if (request == null) return first.finish();
    final (earlier, conflictsBefore) = ([...flight, ..._waiting], _conflicts);
    int? pause;
    try {
      final ok = await _send(request, flight.length);
      if (flight.length == 1) _answered(first, ok);
      for (final (i, outcome) in (ok['outcomes'] as List<Object?>? ?? const []).cast<Json>().indexed) {
        final error = outcome['error'] as Json?;
        error == null ? _answered(flight[i], outcome['ok'] as Json) : _refused(flight[i], errorFromWire(error));
      }
    } on ConclaveException catch (e) {
      if (e.retry == ConclaveRetry.safe) pause = retryAfter(e) + 50 + random.nextInt(50);
      // A value that is nested too deeply makes the whole frame unreadable.
      final isUnreadable = e.code == 'bad_request' && e.retry == ConclaveRetry.never && flight.length > 1;
      for (final write in flight) {
        isUnreadable ? write.leads = true : _refused(write, e);
      }
    }
    _flight = [];
    if (_conflicts > conflictsBefore) {
      // All earlier events arrive before a conflict's response.
      for (final write in earlier) {
        write.isCaughtUp = true;
      }
    }
    for (final write in flight.reversed.where((write) => !write.done.isCompleted)) {
      _dropped == null ? _waiting.addFirst(write) : write.finish(error: _dropped);
      if (write.isOverdue) _expire(write);
    }
    if (pause != null || !first.done.isCompleted) await _pause(pause ?? backoff(first.conflicts, base: 1, limit: 500));
  }

  Future<Json> _send(String request, int writes) async {
    final sentAt = now();
    final ok = await _connection.requests.add(request, Delivery.write, ids: writes).response;
    _lease.confirm(sentAt);
    // The event of a write precedes its response, except after a reset. Then the snapshot has the write.
    while (_replica.rev == null && !_isClosed) {
      await _nextChange();
    }
    return ok;
  }

  void _answered(Write write, Json ok) {
    if (ok['applied'] != false) {
      write.finish(ok: ok);
    } else if (write.conditional) {
      _conflicts++;
      write.conflicts++;
    } else if (write.guards.isEmpty) {
      write.finish(error: sessionEnded); // its only condition was an observer's session
    } else {
      write.finish(error: const ConclaveException('stale_fence', 'the servers have refused the fence of the lock'));
    }
  }

  /// Fails a write, unless it is to be tried again.
  void _refused(Write write, ConclaveException e) {
    if (e.code == 'conflict' && e.retry == ConclaveRetry.never && write.conditional && e.details['reason'] != 'bound') {
      _conflicts++;
      write.conflicts++;
    } else if (e.retry != ConclaveRetry.safe) {
      write.finish(error: e);
    }
  }

  Future<void> _pause(int pause) async {
    final until = now() + pause;
    final timer = after(pause, _wake);
    while (timer.isActive && now() < until && !_isClosed) {
      await _nextChange();
    }
    timer.cancel();
  }

  bool get _isClosed => _connection.status == ConclaveStatus.closed;

  Future<void> _nextChange() => (_sleep = Completer()).future;

  void _wake() {
    _sleep?.complete();
    _sleep = null;
  }
}
