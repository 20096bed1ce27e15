import 'core.dart';
import 'draft.dart';
import 'exception.dart';
import 'hub.dart';
import 'replica.dart';
import 'scope.dart';

/// A key that one peer has at a time, such as a seat or a turn. It becomes free when its holder leaves the room.
interface class ConclaveClaim {
  ConclaveClaim._(this._scope, this._at) {
    if (!_core.claims.add(_at)) return;
    void follow(Object? _) => _isBoundToSelf
        ? _core.lease.hold(this, {'do': 'locks', 'store': _at.store, 'key': _at.key})
        : _core.lease.drop(this);
    _core.hub.on(_at, follow);
    follow(null);
  }

  final Scope _scope;
  final Place _at;

  Core get _core => _scope.core;

  bool get _isBoundToSelf => holder != null && holder == _core.connection.peer;

  /// The id of the peer that has the claim, or null if none has.
  String? get holder => _core.replica.entry(_at)?.boundTo;

  /// Whether this client has the claim. Without a connection, it turns false before anybody else can take the claim.
  bool get mine => _isBoundToSelf && !_core.lease.isOver;

  /// The current state, and then every change of it.
  Stream<({bool mine, String? holder})> watch() =>
      _core.hub.state((claim: _at), [_at, Topic.lease, Topic.status], () => (mine: mine, holder: holder));

  /// Takes the claim if it is free, and returns [mine]. A lost race is not an error. [value] is stored under the key.
  Future<bool> take({Object? value = true, Duration? timeout}) async {
    final put = {
      ..._request('put'),
      'value': value,
      'bind': true,
      'if': {'absent': true},
    };
    try {
      await _scope.write(put, timeout);
    } on ConclaveException catch (e) {
      if (e.code != 'conflict') rethrow;
    }
    return mine;
  }

  /// Gives the claim back. Does nothing if this client does not have it.
  Future<void> release({Duration? timeout}) {
    final delete = _request('delete');
    void build(Draft draft) {
      if (_isBoundToSelf)
        draft.write({
          ...delete,
          'if': {'rev': _core.replica.entry(_at)!.rev},
        });
    }

    return _scope.attempt(build, timeout, leads: true);
  }

  Map<String, Object?> _request(String verb) => keyWrite(verb, _at, _scope.fences);
}

ConclaveClaim newClaim(Scope scope, Place at) => ConclaveClaim._(scope, at);
