import 'dart:async';
import 'dart:collection';
import 'dart:math';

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

/// After a refusal, only so many writes are tried together, so that later refusals do not hold up all of them.
const _waryCompany = 32;

/// The queue of a room's writes.
///
/// One request is in flight at a time, so no write overtakes another. What has queued behind it is sent together.
final class Writer {
  Writer(this._connection, this._replica, this._selection, this._lease, Hub hub) {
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
  Completer<void>? _sleep;
  bool _running = false;

  /// Why no more writes are accepted.
  ConclaveException? refusal;

  /// Completes when all writes that have been made so far have ended.
  Future<void> get flushed => Future.wait([..._flight, ..._waiting].map((write) => write.ended.future));

  Future<Json> add(Write write, Duration? timeout) {
    if (refusal case final error?) return Future.error(error);
    if (timeout != null) write.deadline = after(timeout.inMilliseconds, () => _expire(write));
    _waiting.add(write);
    if (!_running) unawaited(_zone.run(_run));
    return write.done.future;
  }

  void failWaiting(ConclaveException error) {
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
          : write.conflicts > 3
          ? const ConclaveException('conflict', 'others kept changing what it has read', retry: ConclaveRetry.safe)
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
    final batch = Batch(_replica, _selection);
    final first = _waiting.first;
    final flight = _flight = batch.writes;
    final String? request;
    try {
      while (_waiting.isNotEmpty && batch.add(_waiting.first)) {
        flight.last.unlink();
      }
      request = batch.request();
    } catch (error, trace) {
      return first.finish(error: error, trace: trace); // its function has thrown, or has made too large a request
    }
    try {
      final ok = request == null ? null : await _send(request);
      if (ok?['applied'] == false) {
        throw first.conditional || flight.length > 1
            ? const ConclaveException('conflict', 'what the function has read has changed')
            : const ConclaveException('stale_fence', 'the servers have refused the fence of the lock');
      }
      for (final write in flight) {
        write.finish(ok: ok);
      }
    } on ConclaveException catch (e) {
      await _refused(batch, e);
    }
  }

  Future<Json> _send(String request) async {
    final sentAt = now();
    final ok = await _connection.requests.add(request, Delivery.write).response;
    _lease.confirm(sentAt);
    // The event of a write precedes its response, except after a reset. Then the snapshot has the write.
    while (_replica.rev == null && !_isClosed) {
      await _nextChange();
    }
    return ok;
  }

  Future<void> _refused(Batch batch, ConclaveException e) async {
    final flight = batch.writes;
    _flight = [];
    final endsAll =
        _isClosed || e.retry == ConclaveRetry.unknown || const {'unknown_outcome', 'session_ended'}.contains(e.code);
    for (final write in flight.reversed) {
      if (endsAll) write.finish(error: e);
      if (!write.done.isCompleted) _waiting.addFirst(write);
    }
    if (endsAll) return;
    if (e.retry == ConclaveRetry.safe) return _pause(retryAfter(e) + 50 + random.nextInt(50));
    // Nothing was applied. Each caller must get the outcome that its write would have had alone.
    if (batch.condemned(e) case final condemned when condemned.isNotEmpty && flight.length > 1) {
      for (final write in condemned) {
        write.finish(error: ConclaveException(e.code, e.message, details: {...e.details}..remove('index')));
      }
      final others = flight.where((write) => !write.done.isCompleted).toList();
      for (final write in others) {
        write.company = min(write.company, min(others.length, _waryCompany));
      }
      return;
    }
    switch (batch.culprit(e)) {
      case null:
        for (final write in flight) {
          write.company = flight.length ~/ 2;
        }
      case final write when write.conditional && e.code == 'conflict':
        write.leads = true; // so that its conflicts do not hold up the writes before it
        await _pause(backoff(write.conflicts++, base: 2, limit: 500));
      case final write when flight.length > 1:
        write.company = 1;
      case final write:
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
