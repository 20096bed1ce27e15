import 'dart:async';
import 'dart:collection';

import 'clock.dart';
import 'hub.dart';
import 'model.dart';

const _maxHeld = 1000;

/// In milliseconds: after the join, and after the first listener of a topic.
const _heldFor = 1000, _sharedFor = 100;

/// Holds the messages since the join for the first listener of each topic, and for those that start beside it.
final class EarlyMessages {
  EarlyMessages(this._hub) {
    _stopHolding = _hub.on(Topic.unkeptMessage, (message) {
      if (_held.length == _maxHeld) _held.removeFirst();
      _held.add(message as ConclaveMessage);
    });
    _hub.on(Topic.snapshot, (_) => _timer ??= after(_heldFor, _end));
    _hub.on(Topic.closing, (_) => _end());
  }

  final Hub _hub;
  final _held = Queue<ConclaveMessage>();

  /// Until when the listeners of a topic get the held messages. It is null once one of them has ended.
  final _sharedUntil = <String, int?>{};
  late final void Function() _stopHolding;
  Timer? _timer;

  void _end() {
    _timer?.cancel();
    _stopHolding();
    _held.clear();
  }

  /// Returns the held messages of a topic, and then the new ones.
  Stream<ConclaveMessage> andLater(String topic) => _hub.stream((topic: topic), (out) {
    final time = now();
    final until = _sharedUntil.putIfAbsent(topic, () => time + _sharedFor);
    if (until != null && time < until) _held.where((message) => message.topic == topic).forEach(out.add);
    return [
      _hub.on((topic: topic), (message) => out.add(message as ConclaveMessage)),
      () => _sharedUntil[topic] = null,
    ];
  });
}
