import 'dart:math';

import 'clock.dart';
import 'core.dart';
import 'draft.dart';
import 'exception.dart';
import 'hub.dart';
import 'replica.dart';
import 'scope.dart';

/// A key that one peer has at a time, such as a seat or a turn. It becomes free when its holder leaves the room, or at
/// its deadline. To make it permanent, as for a paid seat, `set` the key: `change` keeps the binding and the deadline.
interface class ConclaveClaim {
  ConclaveClaim._(this._scope, this._at) {
    if (_core.claims.add(_at)) _core.hub.on(_at, _follow);
    _follow();
  }

  final Scope _scope;
  final Place _at;

  Core get _core => _scope.core;

  bool get _isBoundToSelf => holder != null && holder == _core.connection.peer;

  void _follow([Object? _]) => _isBoundToSelf
      ? _core.lease.hold(_at, {'do': 'locks', 'store': _at.store, 'key': _at.key}, null, () => _left)
      : _core.lease.drop(_at);

  /// For how many more milliseconds the entry is certain not to expire. It is null without a deadline.
  int? get _left {
    final expiry = _core.replica.entry(_at)?.expiresAt;
    if (expiry == null) return null;
    final clock = _core.connection.clock;
    final left = expiry.difference(clock.time).inMilliseconds - clock.roundTrip ~/ 2;
    final counted = _core.deadlines[_at];
    return counted != null && counted.expiry == expiry ? min(left, counted.until - now()) : left;
  }

  /// Counts the entry's time to live from before its write was sent. Unlike the room's clock, that cannot be late.
  void _count(int sentAt) {
    final entry = _core.replica.entry(_at);
    final expiry = entry?.expiresAt;
    if (entry == null || expiry == null || _core.deadlines[_at]?.expiry == expiry) return;
    _core.deadlines[_at] = (expiry: expiry, until: sentAt + timeToLive(entry) * 999 ~/ 1000);
    _follow();
  }

  /// The id of the peer that has the claim, or null if none has.
  String? get holder => _core.replica.entry(_at)?.boundTo;

  /// Whether this client has the claim. Without a connection, it turns false before anybody else can take the claim.
  bool get mine => _isBoundToSelf && !_core.lease.isOver && (_left ?? 1) > 0;

  /// The current state, and then every change of it.
  Stream<({bool mine, String? holder})> watch() =>
      _core.hub.state((claim: _at), [_at, Topic.lease, Topic.status], () => (mine: mine, holder: holder));

  /// Takes the claim if it is free, and returns [mine]. A lost race is not an error. [value] is stored under the key.
  Future<bool> take({Object? value = true, Duration? timeout}) => _take(value, null, timeout);

  Future<bool> _take(Object? value, Duration? ttl, Duration? timeout) async {
    final put = {
      ...keyWrite('put', _at, _scope.fences, ttl),
      'value': value,
      'bind': true,
      'if': {'absent': true},
    };
    final sentAt = now();
    try {
      await _scope.write(put, timeout);
    } on ConclaveException catch (e) {
      if (e.code != 'conflict') rethrow;
    } finally {
      _count(sentAt);
    }
    return mine;
  }

  /// Gives the claim back. Does nothing if this client does not have it.
  Future<void> release({Duration? timeout}) {
    final delete = keyWrite('delete', _at, _scope.fences);
    void build(Draft draft) {
      if (_isBoundToSelf)
        draft.write({
          ...delete,
          'if': {'rev': _core.replica.entry(_at)!.rev},
        });
    }

    return _scope.attempt(build, timeout, leads: true);
  }
}

/// Claims with a deadline.
extension ConclaveTimedClaim on ConclaveClaim {
  /// Like [take], but the claim ends after [ttl]. A claim that this client has already stays as it is.
  Future<bool> takeFor(Duration ttl, {Object? value = true, Duration? timeout}) => _take(value, ttl, timeout);
}

ConclaveClaim newClaim(Scope scope, Place at) => ConclaveClaim._(scope, at);
