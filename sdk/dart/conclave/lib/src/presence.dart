import 'dart:async';

import 'clock.dart';
import 'core.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'model.dart';
import 'requests.dart';

const _topic = '~presence';

/// The shortest time between two values of one peer, in milliseconds.
const _interval = 50;

/// The values that peers show each other without storing them.
final class Presence {
  Presence(this._core) {
    final Core(:hub, :connection, :replica) = _core;
    hub.on((topic: _topic), (event) {
      final message = event as ConclaveMessage;
      final peer = message.from.peer;
      if (peer == null || !replica.peers.containsKey(peer)) return;
      _values[peer] = message.data;
      hub.emit(Topic.presence);
    });
    hub.on(Topic.peers, (_) {
      _values.removeWhere((peer, _) => !replica.peers.containsKey(peer));
      hub.emit(Topic.presence);
    });
    hub.on(Topic.status, (_) => connection.isConnected ? _schedule() : _timer?.cancel());
    hub.on(Topic.snapshot, (_) => _refused ? _schedule() : null); // a new role or policy comes with a snapshot
  }

  final Core _core;
  final _values = <String, Object?>{};
  String? _request;
  Timer? _timer;
  int _sentAt = -_interval;

  /// Whether the last value was refused. The application is told only once, because cursors move all the time.
  bool _refused = false;

  Map<String, Object?> get others => Map.unmodifiable({..._values}..remove(_core.connection.peer));

  void set(Object? value) {
    final request = encodeRequest({'do': 'send', 'topic': _topic, 'data': value, 'ephemeral': true});
    if (request == _request) return;
    _request = request;
    _schedule();
  }

  void _schedule([int? pause]) {
    if (_request == null || !_core.connection.isConnected || (_timer?.isActive ?? false)) return;
    _timer = after(pause ?? _sentAt + _interval - now(), _send);
  }

  Future<void> _send() async {
    _sentAt = now();
    try {
      await _core.connection.requests.add(_request!, Delivery.once).response;
      _refused = false;
    } on ConclaveException catch (e) {
      if (e.retry != ConclaveRetry.never) return _schedule(retryAfter(e) + 10 * _interval);
      if (!_refused) _core.hub.emit(Topic.errors, e);
      _refused = true;
    }
  }
}
