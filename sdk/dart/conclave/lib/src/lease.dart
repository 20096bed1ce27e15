import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'connection.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'model.dart';
import 'replica.dart';
import 'requests.dart';

/// How long this peer may trust its locks and claims. Changes are announced under [Topic.lease].
///
/// The servers keep them for one grace period after they have seen the connection end, which can be long before this
/// client notices. So trust counts from the time at which the last confirmed request was sent. While the peer holds
/// something, a linearizable read renews the lease after each third of its term.
final class Lease {
  Lease(this._connection, this._replica, this._hub) {
    _hub.on(Topic.status, (change) => _statusChanged(change as ConclaveStatusChange));
    _hub.on(Topic.snapshot, (_) => _ask());
    _connection.holds = () => _probes.isNotEmpty && !isOver;
  }

  final Connection _connection;
  final Replica _replica;
  final Hub _hub;
  final _probes = <Object, ({Json request, void Function()? invalid})>{};
  final _deadlines = <Object, int? Function()>{};
  Timer? _timer;
  int _until = 0;
  int _askedAt = 0;
  bool _wasOver = true;
  bool _ended = false;

  int get _grace => _connection.welcome['grace_ms'] as int? ?? 15000;

  // Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does.
  int get _term => _grace < 1000 ? 3000 : _grace * 9 ~/ 10;

  bool get isOver => now() >= _until;

  /// Reports whether a request that was sent at this time says enough about the present.
  bool covers(int sentAt) => now() - sentAt < _term / 2;

  /// Reports whether the grant of an acquire that was first sent at this time needs no confirmation (L3).
  bool isRecent(int sentAt) => now() - sentAt <= _term / 3;

  /// Keeps the lease alive with [probe] until [drop]. [invalid] is called if a response says that the grant is over.
  /// [left] returns the milliseconds until a claim's deadline, which is announced like the end of the lease.
  void hold(Object holder, Json probe, [void Function()? invalid, int? Function()? left]) {
    if (left != null) _deadlines[holder] = left;
    if (_probes.isEmpty) _askedAt = _until - _term;
    _probes[holder] = (request: probe, invalid: invalid);
    _check();
  }

  void drop(Object holder) {
    _deadlines.remove(holder);
    if (_probes.remove(holder) != null) _check();
  }

  /// Records that the servers have served a request of this peer that was sent at [sentAt] or later.
  void confirm(int sentAt) {
    if (_ended || _replica.peers[_connection.peer]?.isAttached == false) return;
    _until = max(_until, sentAt + _term);
    _check();
  }

  /// Ends the lease now. With [forGood], nothing renews it.
  void end({bool forGood = false}) {
    _ended |= forGood;
    _until = 0;
    _wasOver = false; // so that the holders are told in any case
    _check();
  }

  void _statusChanged(ConclaveStatusChange change) {
    if (change.status == ConclaveStatus.closed) return end(forGood: true);
    if (change.newPeer) end();
    if (change.status == ConclaveStatus.connected) {
      confirm(_connection.helloSentAt);
      _ask();
    } else {
      _until = min(_until, now() + _grace);
    }
    _check();
  }

  void _check() {
    if (_wasOver != isOver) {
      _wasOver = !_wasOver;
      _hub.emit(Topic.lease);
    }
    final before = _deadlines.length;
    _deadlines.removeWhere((_, left) => (left() ?? 1) <= 0);
    if (_deadlines.length < before) _hub.emit(Topic.lease);
    _timer?.cancel();
    if (_ended || _probes.isEmpty) return;
    if (now() >= _askedAt + _term ~/ 3) _ask();
    final askAt = _askedAt + _term ~/ 3;
    final wait = (_wasOver ? askAt : min(askAt, _until)) - now();
    _timer = after(_deadlines.values.fold(wait, (wait, left) => min(wait, left() ?? wait)), _check);
  }

  void _ask() {
    final sentAt = _askedAt = now();
    if (!_connection.isConnected) return;
    for (final probe in _probes.values) {
      isValid(probe.request, Delivery.once).then((valid) {
        if (!valid) probe.invalid?.call();
        confirm(sentAt);
      }).ignore();
    }
  }

  /// Sends a probe, and returns false if its grant is over.
  Future<bool> isValid(Json probe, Delivery delivery) async {
    try {
      return (await _connection.requests.add(encodeJson(probe), delivery).response)['valid'] != false;
    } on ConclaveException catch (e) {
      if (e.code == 'not_holder') return false;
      if (e.code != 'forbidden' || probe['do'] != 'validate') rethrow;
      // This peer has lost its rights to the key, but may still hold the lock.
      return isValid({...probe, 'do': 'renew'}, delivery);
    }
  }
}
