import 'core.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'replica.dart';

/// A key that one peer has at a time, such as a seat or a turn. It becomes free when its holder leaves the room.
final class ConclaveClaim {
  ConclaveClaim._(this._core, this._at) {
    void follow(Object? _) => _isBoundToSelf
        ? _core.lease.hold(this, {'do': 'locks', 'store': _at.store, 'key': _at.key})
        : _core.lease.drop(this);
    _core.hub.on(_at, follow);
    follow(null);
  }

  final Core _core;
  final Place _at;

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
    final request = encodeRequest({
      ..._request('put'),
      'value': value,
      'bind': true,
      'if': {'absent': true},
    });
    try {
      await _core.writer.add(() => request, timeout ?? _core.timeout);
    } on ConclaveException catch (e) {
      if (e.code != 'conflict') rethrow;
    }
    return mine;
  }

  /// Gives the claim back. Does nothing if this client does not have it.
  Future<void> release({Duration? timeout}) async {
    final request = _request('delete');
    String? build() => _isBoundToSelf
        ? encodeRequest({
            ...request,
            'if': {'rev': _core.replica.entry(_at)!.rev},
          })
        : null;
    await _core.writer.add(build, timeout ?? _core.timeout, conditional: true);
  }

  Json _request(String verb) => {'do': verb, 'store': _at.store, 'key': _at.key, 'fence': ?_core.fences[_at]};
}

ConclaveClaim newClaim(Core core, Place at) => ConclaveClaim._(core, at);
