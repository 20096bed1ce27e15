import 'dart:async';

import 'clock.dart';
import 'socket.dart';

/// The close code for a socket that is given up. With 1000, the peer would leave the room.
const givenUp = 4000;
const _headStart = 1000;

/// Opens a socket to the first of several servers that responds. Each has a head start before the next is tried too.
final class Race {
  /// Calls [_won] with the first open socket, or [_failed] with the first server's error if all that were tried fail.
  Race(this._connect, this._urls, this._won, this._failed) {
    unawaited(_tryNext());
  }

  final ConclaveConnector _connect;
  final List<Uri> _urls;
  final void Function(int index, ConclaveSocket socket) _won;
  final void Function(Object error) _failed;
  final _opening = <ConclaveSocket>{};
  final _errors = <int, Object>{};
  int _tried = 0;
  Timer? _next;
  bool _isOver = false;

  Future<void> _tryNext() async {
    _next?.cancel();
    if (_tried == _urls.length) return;
    final index = _tried++;
    _next = after(_headStart, _tryNext);
    ConclaveSocket? socket;
    try {
      _opening.add(socket = _connect(_urls[index]));
      await socket.ready;
    } catch (e) {
      if (_isOver) return;
      if (_opening.remove(socket)) socket?.close(givenUp);
      _errors[index] = e;
      if (_opening.isNotEmpty) return _tryNext();
      cancel();
      return _failed(_errors[0]!);
    }
    if (_isOver) return;
    _opening.remove(socket);
    cancel();
    _won(index, socket);
  }

  void cancel() {
    _isOver = true;
    _next?.cancel();
    for (final socket in _opening) {
      socket.close(givenUp);
    }
    _opening.clear();
  }
}
