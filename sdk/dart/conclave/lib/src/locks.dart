import 'dart:async';
import 'dart:math';

import 'batch.dart';
import 'clock.dart';
import 'core.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'nesting.dart';
import 'replica.dart';
import 'requests.dart';

/// A grant of a lock, as the function that runs under it sees it.
abstract interface class ConclaveLock {
  /// Grows with each grant of this lock. Other systems can refuse a smaller one than they have already seen.
  int get fence;

  /// Completes with the reason if the lock is lost while the function runs. It never completes with an error.
  Future<ConclaveException> get lost;

  /// Whether the lock can still be trusted. It reads the clock, so it is also correct right after a suspension.
  bool get isHeld;
}

final class Grant implements ConclaveLock {
  Grant._(this._core, this.at, this.fence);

  final Core _core;
  final Place at;
  @override
  final int fence;
  final _lost = Completer<ConclaveException>();
  bool _ended = false;
  ConclaveException? loss;

  /// Whether its function has not returned yet.
  bool isRunning = true;

  @override
  Future<ConclaveException> get lost => _lost.future;

  @override
  bool get isHeld => !_ended && !_core.lease.isOver;

  void check() {
    if (!isHeld) throw loss ?? ConclaveException('stale_fence', 'the lock "${at.key}" is no longer held');
  }
}

const _longestWait = 24 * 60 * 60 * 1000;
const _gone = ConclaveException('stale_fence', 'the servers have ended this grant of the lock');
const _waitOver = ConclaveException('lock_timeout', 'the wait for the lock is over');

/// The locks of a room. The servers see one owner for each peer, so the callers of one room take turns here.
final class Locks {
  Locks(this._core);

  final Core _core;

  /// For each lock, the end of the last caller's turn.
  final _turns = <Place, Future<void>>{};

  /// The locks that a caller in this room object holds while its function runs.
  final _inUse = <Place>{};

  /// The callers with `wait: Duration.zero` that are queued behind another caller. They fail if that one gets the lock.
  final _tries = <_Waiter>{};

  /// Runs [body] under a lock. If it is [fenced], no other caller gets its fence, and a loss fails the call.
  Future<T> run<T>(
    Place at,
    FutureOr<T> Function(Grant) body,
    Duration? wait,
    Future<void>? cancel, {
    required bool fenced,
  }) async {
    if (_core.writer.refusal case final error?) throw error;
    final before = _turns[at];
    final isTry = before != null && wait != null && wait <= Duration.zero;
    // Report `locked` only if a holder is known. The earlier caller may just be waiting for a connection.
    if (isTry && (_inUse.contains(at) || (_core.connection.isConnected && _core.replica.isLocked(at)))) throw _locked;
    final turn = Completer<void>();
    final last = _turns[at] = before?.then((_) => turn.future) ?? turn.future;
    void endTurn() {
      // Without an earlier caller, the entry goes at once, so that the next call sees a free lock.
      void forget() => _turns.removeWhere((place, future) => place == at && future == last);
      before == null ? forget() : unawaited(before.then((_) => forget()));
      turn.complete();
    }

    final waiter = _Waiter(_core, at, wait);
    cancel?.whenComplete(waiter.abandon).ignore();
    if (isTry) _tries.add(waiter);
    final grant = waiter.acquire(before, isTry: isTry);
    final int fence;
    try {
      final outcome = Future.any([grant, waiter.abandoned]);
      final outer = enclosingGrants.where((outer) => outer._core == _core && outer.at == at).firstOrNull;
      if (outer != null && wait == null) await refuseNesting(outer, outcome, _core.hub);
      fence = await outcome;
    } on ConclaveException {
      waiter.abandon();
      // The grant may still arrive. The turn lasts until it has been released.
      final released = grant.then<void>((fence) => _release(at, fence), onError: (Object _) => _releaseStray(at));
      unawaited(released.whenComplete(endTurn));
      rethrow;
    } finally {
      waiter.stopTimers();
      _tries.remove(waiter);
    }
    for (final other in _tries.where((other) => other._at == at)) {
      other.abandon(_locked);
    }
    _inUse.add(at);
    return _hold(Grant._(_core, at, fence), waiter, body, endTurn, fenced);
  }

  Future<T> _hold<T>(
    Grant lock,
    _Waiter waiter,
    FutureOr<T> Function(Grant) body,
    void Function() endTurn,
    bool fenced,
  ) async {
    final Core(:lease, :hub) = _core;
    final Grant(:at, :fence) = lock;
    Future<void>? released;
    Future<void> release() {
      lock._ended = true;
      lease.drop(lock);
      return released ??= _release(at, fence).then((wasHeld) => lock.loss ??= wasHeld ? null : _gone);
    }

    void lose(String why) {
      if (lock._ended) return;
      lock._lost.complete(lock.loss = ConclaveException('stale_fence', why));
      unawaited(release()); // the servers still have the lock if only this client's clock has run out
    }

    void gone() => lose(_gone.message);
    void check(Object? _) {
      if (lease.isOver) lose('this peer has left the room, or was without a connection for too long');
      if (waiter.hasEnded(fence)) gone();
    }

    final stops = [hub.on(Topic.locks, check), hub.on(Topic.lease, check)];
    if (!fenced) _core.fences[at] = fence;
    final T result;
    try {
      lease.hold(lock, _request('validate', at, fence), gone);
      check(null);
      if (lock._ended) throw await lock.lost;
      result = await awaitLockFunction(lock, () => body(lock));
      check(null);
    } finally {
      lock.isRunning = false;
      _inUse.remove(at);
      _core.fences.remove(at);
      for (final stop in stops) {
        stop();
      }
      await _core.whileConnected(release().whenComplete(endTurn));
    }
    if (_core.isShutOut) lock.loss ??= _gone; // its release has got no response
    if (lock.loss case final loss?) throw loss;
    if (isLazy(result)) {
      throw badRequest(
        'the function of the lock "${at.key}" has returned a stream or generator, which would run without it; '
        'consume it inside the function',
      );
    }
    return result;
  }

  /// Releases a grant after the writes that were made under it. Returns false if the servers had already ended it.
  Future<bool> _release(Place at, int fence) => _core.writer
      .add(Write.alone(_request('release', at, fence)), null)
      .then((_) => true, onError: (Object e) => e is! ConclaveException || e.code != 'not_holder');

  /// Releases the grant that a failed acquire may have left, as when the servers have forgotten its response.
  Future<void> _releaseStray(Place at) async {
    if (_core.replica.fenceOf(at, _core.connection.peer) case final fence?) await _release(at, fence);
  }
}

/// Reports whether a function's result runs code only when somebody listens to it or iterates over it.
bool isLazy(Object? result) => result is Stream ? !result.isBroadcast : '${result.runtimeType}'.contains('SyncStar');

const _locked = ConclaveException('locked', 'another caller holds the lock');

Json _request(String verb, Place at, int fence) => {'do': verb, 'store': at.store, 'key': at.key, 'fence': fence};

/// One caller's wait for a lock.
final class _Waiter {
  _Waiter(this._core, this._at, Duration? wait) : _until = wait == null ? null : now() + wait.inMilliseconds {
    // The servers end a wait that has reached them. The extra time lets their response arrive first.
    if (wait != null) _timer = after(wait.inMilliseconds + 2000, abandon);
  }

  final Core _core;
  final Place _at;
  final int? _until;
  final _abandoned = Completer<int>();
  Timer? _timer;
  Timer? _turnTimer;
  Request? _acquire;

  /// Fails when the caller stops waiting.
  Future<int> get abandoned => _abandoned.future;

  void abandon([ConclaveException error = _waitOver]) {
    if (_abandoned.isCompleted) return;
    _abandoned.completeError(error);
    if (_acquire case final request?) _core.connection.requests.cancel(request);
  }

  void stopTimers() {
    _timer?.cancel();
    _turnTimer?.cancel();
  }

  /// Reports whether the local copy shows that a grant has ended. A fence is the revision of its grant, so an older
  /// copy cannot have the lock.
  bool hasEnded(int fence) => (_core.replica.rev ?? 0) >= fence && !_core.replica.hasGrant(_at, fence);

  /// Returns the fence of a grant, which can arrive after the wait was abandoned.
  Future<int> acquire(Future<void>? turn, {required bool isTry}) async {
    if (turn != null) {
      if (_until != null && !isTry) _turnTimer = after(_until - now(), abandon);
      await turn;
      _turnTimer?.cancel();
    }
    await _core.writer.flushed;
    var shortestWait = 0;
    while (!_abandoned.isCompleted) {
      if (_core.writer.refusal case final error?) throw error;
      final wait = _until == null ? _longestWait : min(_longestWait, max(shortestWait, _until - now()));
      final sentAt = now();
      final body = encodeRequest({'do': 'acquire', 'store': _at.store, 'key': _at.key, 'wait_ms': wait});
      final request = _acquire = _core.connection.requests.add(body, Delivery.peer);
      try {
        final fence = (await request.response)['fence'] as int;
        final isOldWait = request.waited && (request.wasRepeated || !_core.lease.isRecent(sentAt));
        final confirmedAt = isOldWait || !_core.replica.hasGrant(_at, fence) ? null : sentAt;
        if (await _isCurrent(fence, confirmedAt)) return fence;
      } on ConclaveException catch (e) {
        if (e.code == 'not_holder') continue; // the response was lost, and the grant ended before the repeat
        // A wait that has time left continues as the new peer after an outage, and also after a day.
        final isDayOver = e.code == 'lock_timeout' && wait == _longestWait && now() - sentAt > _longestWait - 60000;
        if (!isDayOver && !(e == peerReplaced && (_until == null || now() < _until))) rethrow;
        shortestWait = 1; // with 0, the error would be `locked` instead of `lock_timeout`
      }
    }
    throw _waitOver;
  }

  /// Validates a grant whose age is unknown, because a response does not say how long it has travelled.
  Future<bool> _isCurrent(int fence, int? confirmedAt) async {
    while (confirmedAt == null || !_core.lease.covers(confirmedAt)) {
      if (_abandoned.isCompleted) return true; // it is released in any case
      confirmedAt = now();
      final probe = _request('validate', _at, fence);
      if (!await _core.lease.isValid(probe, Delivery.peer)) return false;
    }
    _core.lease.confirm(confirmedAt);
    return !hasEnded(fence); // its end can arrive before the response that confirms it
  }
}
