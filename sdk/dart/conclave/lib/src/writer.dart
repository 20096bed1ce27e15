import 'dart:async';
import 'dart:collection';

import 'clock.dart';
import 'connection.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'lease.dart';
import 'model.dart';
import 'replica.dart';
import 'requests.dart';

final class _Write extends LinkedListEntry<_Write> {
  _Write(this.build, this.collapses, this.conditional);

  final String? Function() build;
  final Object? collapses;
  final bool conditional;
  final done = Completer<Json>();
  Timer? deadline;
  int conflicts = 0;

  void finish({Json? ok, Object? error, StackTrace? trace}) {
    if (done.isCompleted) return;
    deadline?.cancel();
    if (list != null) unlink();
    error == null ? done.complete(ok ?? const {}) : done.completeError(error, trace);
  }
}

/// The queue of a room's writes. One is in flight at a time, so that none overtakes another.
final class Writer {
  Writer(this._connection, this._replica, this._lease, Hub hub) {
    hub.on(Topic.snapshot, (_) => _wake());
    hub.on(Topic.status, (_) {
      if (_connection.status == ConclaveStatus.closed) failWaiting(refusal = _connection.lastError ?? roomLeft);
      _wake();
    });
  }

  final Connection _connection;
  final Replica _replica;
  final Lease _lease;

  /// The writes that the servers have certainly not applied.
  final _waiting = LinkedList<_Write>();
  List<_Write> _flight = [];
  Completer<void>? _sleep;
  bool _running = false;

  /// Why no more writes are accepted.
  ConclaveException? refusal;

  /// Completes when all writes that have been made so far have ended.
  Future<void> get flushed => Future.wait([
    for (final write in [..._flight, ..._waiting]) write.done.future.then<void>((_) {}, onError: (Object _) {}),
  ]);

  /// Queues a request. [build] makes it when its turn comes, and returns null if there is nothing to send.
  ///
  /// A [conditional] write is built again after a conflict. Of neighbours with equal [collapses], the last is sent.
  Future<Json> add(String? Function() build, Duration? timeout, {Object? collapses, bool conditional = false}) {
    if (refusal case final error?) return Future.error(error);
    final write = _Write(build, collapses, conditional);
    if (timeout != null) write.deadline = after(timeout.inMilliseconds, () => _expire(write));
    _waiting.add(write);
    if (!_running) unawaited(_run());
    return write.done.future;
  }

  void failWaiting(ConclaveException error) {
    while (_waiting.isNotEmpty) {
      _waiting.first.finish(error: error);
    }
  }

  void _expire(_Write write) {
    const late = 'the request was not confirmed in time';
    final cause = _connection.lastError?.message ?? 'the servers are busy';
    write.finish(
      error: write.list == null
          ? const ConclaveException('unknown_outcome', '$late, and may be applied', retry: ConclaveRetry.unknown)
          : write.conflicts > 3
          ? const ConclaveException('conflict', 'others kept changing the key', retry: ConclaveRetry.safe)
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
    final flight = _flight = [];
    do {
      flight.add(_waiting.first..unlink());
    } while (flight.last.collapses != null && _waiting.firstOrNull?.collapses == flight.last.collapses);
    final write = flight.last;
    final String? request;
    try {
      request = write.build();
    } catch (error, trace) {
      return write.finish(error: error, trace: trace);
    }
    if (request == null) return write.finish();
    try {
      final sentAt = now();
      final ok = await _connection.requests.add(request, Delivery.write).response;
      _lease.confirm(sentAt);
      // The event of a write precedes its response, except after a reset. Then the snapshot has the write.
      while (_replica.rev == null && !_isClosed) {
        await _nextChange();
      }
      for (final each in flight) {
        each.finish(ok: ok);
      }
    } on ConclaveException catch (e) {
      await _refused(flight, e);
    }
  }

  Future<void> _refused(List<_Write> flight, ConclaveException e) async {
    final write = flight.last;
    final conflict = write.conditional && e.code == 'conflict';
    final again = conflict || e.retry == ConclaveRetry.safe;
    final endsAll =
        _isClosed || e.retry == ConclaveRetry.unknown || const {'unknown_outcome', 'session_ended'}.contains(e.code);
    for (final each in flight.reversed) {
      // If the last value is refused, the values that it would have replaced still get their turn.
      if (endsAll || (each == write && !again)) each.finish(error: e);
      if (!each.done.isCompleted) _waiting.addFirst(each);
    }
    if (!again) return;
    final pause = conflict ? backoff(write.conflicts++, base: 2, limit: 500) : retryAfter(e) + 50 + random.nextInt(50);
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
