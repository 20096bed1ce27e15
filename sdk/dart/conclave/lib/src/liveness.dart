import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'race.dart';

const _minPatience = 400;
const _maxPatience = 3000;
const _pingTimeout = 5000;
const _movesForgotten = 60000;

/// Notices that a socket has fallen silent: it pings, then looks for another server, and at last gives up.
final class Liveness {
  Liveness({
    required this.roundTrip,
    required this.dueSince,
    required this.backlog,
    required this.ping,
    required this.search,
    required this.giveUp,
  });

  final int Function() roundTrip;
  final int? Function() dueSince;
  final int Function() backlog;
  final void Function() ping;
  final Race Function() search;
  final void Function() giveUp;

  /// Null while there is no connection.
  int? _pingInterval;
  int _heardAt = 0;

  /// Set from a ping until the next frame.
  int? _giveUpAt;
  int _searchAt = 0;
  Race? _search;
  Timer? _timer;
  int _checkAt = 0;
  int _moves = 0;
  int _movedAt = 0;

  int get _recentMoves => now() < _movedAt + _movesForgotten ? _moves : 0;

  /// It doubles with each move, because a large frame on a slow link looks like silence on every socket.
  int get _patience => min(_maxPatience, max(_minPatience, 4 * roundTrip()) << min(_recentMoves, 3));

  void start(int pingInterval) {
    _pingInterval = pingInterval;
    expect();
  }

  void stop() {
    heard();
    _pingInterval = null;
    _timer?.cancel();
  }

  void heard() {
    _heardAt = now();
    _search?.cancel();
    _search = _giveUpAt = null;
  }

  /// A request has been sent.
  void expect() => _checkBy(now() + _patience);

  /// Sends a ping unless one is under way, and gives up if nothing arrives within [timeout].
  void probe(int timeout) {
    final earlier = _giveUpAt;
    final leavesAt = now() + backlog();
    _checkBy(_giveUpAt = min(earlier ?? leavesAt + timeout, leavesAt + timeout));
    if (earlier != null) return;
    _checkBy(_searchAt = leavesAt + _patience);
    ping();
  }

  void moved() {
    _moves = _recentMoves + 1;
    _movedAt = now();
  }

  void _checkBy(int time) {
    if (_pingInterval == null || ((_timer?.isActive ?? false) && _checkAt <= time)) return;
    _timer?.cancel();
    _checkAt = time;
    _timer = after(time - now(), _check);
  }

  void _check() {
    _timer = null;
    if (_giveUpAt case final giveUpAt?) {
      if (now() >= giveUpAt) return giveUp();
      if (now() >= _searchAt) _search ??= search();
      return _checkBy(_search == null ? min(_searchAt, giveUpAt) : giveUpAt);
    }
    var pingAt = _heardAt + _pingInterval! + 1000;
    if (dueSince() case final since?) pingAt = min(pingAt, max(since, _heardAt) + _patience);
    now() >= pingAt ? probe(_pingTimeout) : _checkBy(pingAt);
  }
}
