import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'socket.dart';
import 'socket_io.dart' if (dart.library.js_interop) 'socket_web.dart';

/// The close code for a socket that is given up. With 1000, the peer would leave the room.
const givenUp = 4000;
const _headStart = 1000;

/// The least number of sockets that a race may open. Behind one address, each may reach another node.
const _minEntrants = 6;

/// Opens a socket to the first of several servers that responds. Each has a head start before the next is tried too.
final class Race {
  /// Calls [_won] with the first open socket, or [_failed] with the first server's error if all that were tried fail.
  Race(this._connect, this._urls, this._won, this._failed, {this.isPatient = false}) {
    unawaited(_tryNext());
  }

  final ConclaveConnector _connect;
  final List<Uri> _urls;
  final void Function(int index, ConclaveSocket socket) _won;
  final void Function(Object error) _failed;

  /// Whether sockets are kept even if ordinary requests are much faster.
  final bool isPatient;
  final _opening = <ConclaveSocket>{};
  final _errors = <int, Object>{};
  int _tried = 0;
  Timer? _next;
  Timer? _drop;
  final _over = Completer<void>();

  bool get _isOver => _over.isCompleted;

  Future<void> _tryNext() async {
    _next?.cancel();
    if (_tried == max(_urls.length, _minEntrants)) return;
    final index = _tried++;
    _next = after(_headStart, _tryNext);
    final url = _urls[index % _urls.length];
    if (index >= _urls.length && !isPatient) _measure(url).ignore();
    ConclaveSocket? socket;
    try {
      _opening.add(socket = _connect(url));
      await socket.ready;
    } catch (e) {
      if (_isOver || (socket != null && !_opening.remove(socket))) return;
      socket?.close(givenUp);
      _errors[index] = e;
      if (_opening.isNotEmpty) return _tryNext();
      cancel();
      return _failed(_errors[0] ?? e);
    }
    if (!_opening.remove(socket)) return;
    cancel();
    _won(index, socket);
  }

  /// A browser opens one socket to an address at a time, so one that hangs holds up the later ones. If an ordinary
  /// request shows that a slow link is not the cause, the oldest sockets are given up, each after a longer wait.
  Future<void> _measure(Uri url) async {
    final begun = now();
    if (_drop != null || !await respondsToBrowser(url, _over.future)) return;
    if (!_isOver && _drop == null) _dropOldest(4 * (now() - begun), 0);
  }

  void _dropOldest(int handshake, int slack) {
    _drop = after(handshake + slack, () {
      if (_opening.length > 1) _opening.remove(_opening.first..close(givenUp));
      _dropOldest(handshake, max(1.3 * slack, 1.2 * _headStart).round());
    });
  }

  void cancel() {
    if (!_isOver) _over.complete();
    _drop?.cancel();
    _next?.cancel();
    for (final socket in _opening) {
      socket.close(givenUp);
    }
    _opening.clear();
  }
}
