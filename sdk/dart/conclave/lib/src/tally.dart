import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'core.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'model.dart';
import 'requests.dart';

/// How often each value, or each item, occurs among the keys under a prefix.
final class ConclaveTally {
  /// Reads a tally from the server's JSON.
  ConclaveTally.fromJson(Map<String, Object?> json)
    : counts = Map.unmodifiable(json['counts'] as Map<String, Object?>),
      other = json['other'] as int,
      total = json['total'] as int,
      users = json['users'] as int?,
      rev = json['rev'] as int;

  /// The number of keys with each value. Strings appear as they are, and other scalars as their JSON text.
  final Map<String, int> counts;

  /// The number of keys with an object, an array, a value over 256 bytes, or none of the 64 most frequent values.
  /// A tally by item lists about 1,000 short items.
  final int other;

  /// The number of keys under the prefix.
  final int total;

  /// In a tally by item, the number of different people who have written the keys.
  final int? users;

  /// The revision at which the counts are exact.
  final int rev;
}

/// Feeds one listener of a tally. A tally ends with its socket, so it is requested again after every `hello`.
final class TallyFeed {
  TallyFeed(this._core, this._body, this._out);

  final Core _core;
  final String _body;
  final MultiStreamController<ConclaveTally?> _out;
  Request? _request;
  Timer? _pause;

  /// Starts the tally, and returns the functions that end it.
  List<void Function()> start() {
    unawaited(_ask());
    return [_core.hub.on(Topic.status, _statusChanged), _core.hub.on(Topic.tally, _receive), _stop];
  }

  void _statusChanged(Object? change) {
    _request = null;
    if ((change as ConclaveStatusChange).newSession) _out.add(null);
    unawaited(_ask());
  }

  Future<void> _ask() async {
    _pause?.cancel();
    if (!_core.connection.isConnected) return;
    final request = _request = _core.connection.requests.add(_body, Delivery.once);
    try {
      await request.response;
    } on ConclaveException catch (e) {
      if (_request != request) return;
      _request = null;
      if (e.retry == ConclaveRetry.never) {
        _out.addError(e);
        _out.close().ignore();
      } else {
        _pause = after(max(1000, retryAfter(e)), _ask);
      }
    }
  }

  void _receive(Object? event) {
    final frame = event as Json;
    final tally = frame['tally'] as Json;
    if (frame['for'] != _request?.id) return;
    _out.add(tally['counts'] == null ? null : ConclaveTally.fromJson(tally));
  }

  void _stop() {
    _pause?.cancel();
    if (_request?.id case final id?) {
      _core.connection.requests.add(encodeJson({'do': 'unwatch', 'watch': id}), Delivery.once).response.ignore();
    }
    _request = null;
  }
}
