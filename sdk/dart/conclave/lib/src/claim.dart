import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'core.dart';
import 'draft.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'replica.dart';
import 'scope.dart';

/// A claim with less time left than this and a round trip would be over when a `take` returns.
const _lastMoment = 250;

/// A write of a claim that is being sent.
final class SentClaim {
  SentClaim(this.replaces, this.ttl);

  /// The revision of the entry when it was sent.
  final int? replaces;

  /// The milliseconds that it leaves the claim.
  final int? ttl;
  final int at = now();
}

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

  /// Whether another peer of this client's user has the claim. Without tokens, `ref` identifies the user.
  bool get _isBoundToSameUser {
    final entry = _core.replica.entry(_at);
    final own = _core.replica.peers[_core.connection.peer];
    if (entry == null || own == null || holder == null || _isBoundToSelf) return false;
    final peer = _core.replica.peers[holder];
    // Without the list of peers, only the author tells who the holder is.
    if (peer == null && entry.by.peer != holder) return false;
    final (user, ref) = peer == null ? (entry.by.user, entry.by.ref) : (peer.user, peer.ref);
    return own.user != null ? own.user == user : own.ref != null && own.ref == ref;
  }

  void _follow([Object? _]) {
    _count();
    _isBoundToSelf
        ? _core.lease.hold(_at, {'do': 'locks', 'store': _at.store, 'key': _at.key}, null, () => _left)
        : _core.lease.drop(_at);
  }

  /// For how many more milliseconds the entry is certain to stay, whatever has become of the last write.
  int? get _left {
    if (_core.sentClaims[_at] case SentClaim(:final at, :final ttl?)) {
      final left = at + ttl * 999 ~/ 1000 - now();
      return min(left, _untilExpiry ?? left);
    }
    return _untilExpiry;
  }

  /// For how many more milliseconds the entry is certain not to expire. It is null without a deadline.
  int? get _untilExpiry {
    final expiry = _core.replica.entry(_at)?.expiresAt;
    if (expiry == null) return null;
    final clock = _core.connection.clock;
    final left = expiry.difference(clock.time).inMilliseconds - clock.roundTrip ~/ 2;
    final counted = _core.deadlines[_at];
    return counted != null && counted.expiry == expiry ? min(left, counted.until - now()) : left;
  }

  /// Counts the entry's time to live from before its write was sent. Unlike the room's clock, that cannot be late.
  void _count() {
    final (entry, sent) = (_core.replica.entry(_at), _core.sentClaims[_at]);
    if (sent == null || sent.replaces == entry?.rev) return;
    if (entry == null && sent.ttl != 0) return; // a take can still be applied
    _core.sentClaims.remove(_at);
    final expiry = entry?.expiresAt;
    if (entry == null || expiry == null || entry.by.peer != _core.connection.peer) return;
    if (_core.deadlines[_at]?.expiry == expiry) return;
    _core.deadlines[_at] = (expiry: expiry, until: sent.at + timeToLive(entry) * 999 ~/ 1000);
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

  Future<bool> _take(Object? value, Duration? ttl, Duration? timeout, {bool takeOver = false}) async {
    // The write must not change with the application's value.
    final put = decodeJson(encodeRequest({...keyWrite('put', _at, _scope.fences, ttl), 'value': value})) as Json;
    Json build() {
      final left = _untilExpiry;
      final isEnding = left != null && left - _lastMoment < _core.connection.clock.roundTrip;
      final renews = _isBoundToSelf && (isEnding || _core.sentClaims[_at]?.ttl == 0);
      final replaces = renews || (takeOver && _isBoundToSameUser);
      return {
        ...put,
        'bind': true,
        'if': replaces ? {'rev': _core.replica.entry(_at)!.rev} : {'absent': true},
        if (replaces && !isEnding && left != null) 'ttl_ms': min(left, put['ttl_ms'] as int? ?? left),
      };
    }

    try {
      await _write(build, timeout);
    } on ConclaveException catch (e) {
      if (e.code != 'conflict') rethrow;
    }
    return mine;
  }

  /// Gives the claim back, if this client has it. [mine] ends when the request is sent.
  Future<void> release({Duration? timeout}) {
    final delete = keyWrite('delete', _at, _scope.fences);
    Json? build() {
      if (!_isBoundToSelf) return null;
      return {
        ...delete,
        'if': {'rev': _core.replica.entry(_at)!.rev},
      };
    }

    return _write(build, timeout);
  }

  Future<void> _write(Json? Function() build, Duration? timeout) async {
    SentClaim? sent;
    void withdraw() {
      if (sent != null && _core.sentClaims[_at] == sent) _core.sentClaims.remove(_at);
    }

    bool attempt(Draft draft) {
      withdraw(); // its earlier attempt was not applied
      final write = draft.follows(_at) ? null : build(); // without a request, it waits for the next batch
      if (write == null) return false;
      draft.write(write);
      final ttl = write['do'] == 'delete' ? 0 : write['ttl_ms'] as int?;
      _core.sentClaims[_at] = sent = SentClaim(_core.replica.entry(_at)?.rev, ttl);
      scheduleMicrotask(_follow);
      return (write['if']! as Json).containsKey('rev');
    }

    try {
      await _scope.decide(attempt, timeout);
    } on ConclaveException catch (e) {
      if (e.retry != ConclaveRetry.unknown && e.code != 'unknown_outcome') {
        withdraw();
        _follow();
        _core.hub.emit(Topic.lease);
      }
      rethrow;
    }
  }
}

/// Claims with a deadline.
extension ConclaveTimedClaim on ConclaveClaim {
  /// Like [take], but the claim ends after [ttl]. A claim that this client has already stays as it is, unless it is
  /// just ending.
  Future<bool> takeFor(Duration ttl, {Object? value = true, Duration? timeout}) => _take(value, ttl, timeout);
}

/// Claims that this app has held before a restart.
extension ConclaveClaimTakeOver on ConclaveClaim {
  /// Like [take], but also takes the claim from another peer of the same user, such as this app before a restart.
  /// Without tokens, `ref` identifies the user. The claim keeps its deadline, unless [ttl] ends sooner.
  Future<bool> takeOver({Object? value = true, Duration? ttl, Duration? timeout}) =>
      _take(value, ttl, timeout, takeOver: true);
}

ConclaveClaim newClaim(Scope scope, Place at) => ConclaveClaim._(scope, at);
