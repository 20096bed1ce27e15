import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'exception.dart';
import 'json.dart';
import 'uplink.dart';

/// Floors must not make a request too large.
const _maxLengthWithFloors = 500000;

/// What happens to a request when it is refused or its connection breaks.
enum Delivery {
  /// It is repeated under its id. A safe refusal of its first copy goes to the caller, who decides what is next.
  write,

  /// It is repeated and retried for as long as this client is the same peer.
  peer,

  /// It is sent at most once, and fails without a connection.
  once,
}

/// A request that has no response yet.
final class Request {
  Request._(this._body, this._delivery, this._ids);

  final String _body;
  final Delivery _delivery;

  /// One for each write that it has.
  final int _ids;
  final _response = Completer<Json>();

  /// Assigned when the request is first sent, so that ids grow on the wire.
  int? _id;

  /// The fields that go with this id, also in a repeat.
  String _floors = '';
  int _repeats = 0;
  bool _cancelled = false;
  Timer? _pause;

  /// Null while no response is due.
  int? _sentAt;

  /// Whether the servers have queued this `acquire`.
  bool waited = false;

  bool get wasRepeated => _repeats > 0;

  int? get id => _id;

  Future<Json> get response => _response.future;
}

/// The open requests of a room. Each takes effect at most once, over any number of sockets.
final class Requests {
  Requests(this._redial, this._onQueued);

  final void Function(ConclaveException why, int pause) _redial;

  /// Called when a request has to wait for a connection.
  final void Function() _onQueued;
  final _open = <Request>{};
  void Function(String text)? _send;
  ConclaveException? _ended;
  int _lastId = 0;
  Uplink uplink = Uplink();

  /// The last id that was sent before the server was unavailable.
  int? _unavailableUpTo;

  bool get waits => _open.isNotEmpty;

  int nextId() => ++_lastId;

  /// Sends [body], a JSON object without an id, as soon as there is a connection.
  Request add(String body, Delivery delivery, {int ids = 1}) {
    final request = Request._(body, delivery, ids);
    _open.add(request);
    if (_ended case final error?) {
      _fail(request, error);
    } else if (_send != null) {
      _transmit(request);
    } else if (delivery == Delivery.once) {
      _fail(request, unavailable('there is no connection'));
    } else {
      _onQueued();
    }
    return request;
  }

  /// Withdraws an `acquire`. Its response can still be a grant, which the caller must release.
  void cancel(Request request) {
    if (!_open.contains(request)) return;
    request._cancelled = true;
    if (request._id == null) return _fail(request, unavailable('the request was cancelled'));
    add(encodeJson({'do': 'cancel', 'request': request._id}), Delivery.peer).response.ignore();
  }

  /// Repeats the open requests on a new socket.
  void connected(void Function(String text) send, {required bool newPeer}) {
    if (newPeer) _drop(peerReplaced, only: Delivery.peer);
    _send = send;
    uplink = Uplink();
    _unavailableUpTo = null;
    // Ids must grow, so the requests that have none yet go last.
    final repeats = _open.where((request) => request._id != null).toList()..sort((a, b) => a._id! - b._id!);
    [...repeats, ..._open.where((request) => request._id == null && request._pause == null)].forEach(_transmit);
  }

  void disconnected(ConclaveException why) {
    _send = null;
    _drop(unavailable(why.message), only: Delivery.once);
  }

  /// Fails all open requests, and with [forGood] also all later ones.
  void failAll(ConclaveException error, {bool forGood = false}) {
    if (forGood) _ended = error;
    _drop(error);
  }

  /// When the oldest request that should have a response was sent.
  int? get dueSince => _open.map((request) => request._sentAt).nonNulls.fold<int?>(null, (a, b) => min(a ?? b, b));

  /// For how many milliseconds a ping may have to wait behind the requests.
  int get backlog => uplink.timeFor(_open.fold(0, (sum, r) => r._sentAt == null ? sum : sum + r._body.length));

  void receive(Json frame) {
    final request = _open.where((request) => request._id == frame['id']).firstOrNull;
    if (request == null) return;
    if (frame['waiting'] != null) {
      request._sentAt = null;
      request.waited = true;
    } else if (frame['error'] case final Json error) {
      final refusal = errorFromWire(error);
      _refused(request, refusal);
      if (refusal.code == 'unavailable' && request._delivery != Delivery.once && _send != null) {
        // A server that is unavailable twice in a row may be cut off from the leader.
        if ((frame['id'] as int) > (_unavailableUpTo ??= _lastId)) _redial(refusal, 0);
      }
    } else if (frame['ok'] case final Json ok) {
      if (request._delivery != Delivery.once) _unavailableUpTo = null;
      if (request._delivery == Delivery.write) uplink.measure(request._body.length, now() - request._sentAt!);
      _open.remove(request);
      request._response.complete(ok);
    }
  }

  void _transmit(Request request) {
    if (request._id == null) {
      request._id = nextId();
      request._floors = _floorsOf(request);
    } else {
      request._repeats++;
    }
    _lastId = max(_lastId, request._id! + request._ids - 1);
    request._sentAt = now();
    _send!('{"id":${request._id},${request._floors}${request._body.substring(1)}');
  }

  /// The fields with which a new request acknowledges the responses so far (W14).
  String _floorsOf(Request request) {
    if (request._delivery == Delivery.once || request._body.length > _maxLengthWithFloors) return '';
    var floor = request._id!;
    var oldest = floor;
    for (final other in _open) {
      final id = other._id;
      if (id == null || other._delivery == Delivery.once) continue;
      oldest = min(oldest, id);
      if (other._sentAt != null) floor = min(floor, id);
    }
    return oldest < floor ? '"floor":$floor,"wait_floor":$oldest,' : '"floor":$floor,';
  }

  void _refused(Request request, ConclaveException e) {
    if (request._delivery == Delivery.once) return _fail(request, e);
    final isRepeat = request._repeats > 0;
    final safe = e.retry == ConclaveRetry.safe;
    // `safe` describes only this copy, and an earlier one may have been applied. Only a repeat under the same id finds
    // that out, and a socket answers each id once.
    if (safe ? isRepeat : e.retry == ConclaveRetry.unknown && e.code == 'unknown_outcome') {
      return _redial(e, retryAfter(e) + backoff(request._repeats, base: 50, limit: 2000));
    }
    if (isRepeat && request._delivery == Delivery.write && e.code == 'bad_request') {
      final message = 'the write may be applied; its repeat was refused: ${e.message}';
      return _fail(request, ConclaveException('unknown_outcome', message, retry: ConclaveRetry.unknown));
    }
    if (!safe || request._delivery == Delivery.write || request._cancelled) {
      // The servers check that the user may be in the room before they look for an earlier copy, other rights after.
      final isShutOut = e.code == 'forbidden' && (e.details['action'] == 'join' || e.reason == 'barred');
      return _fail(request, isRepeat && isShutOut ? mayBeApplied(e) : e);
    }
    request._id = request._sentAt = null;
    request._pause = after(retryAfter(e) + 50 + random.nextInt(100), () {
      request._pause = null;
      if (_send != null) _transmit(request);
    });
  }

  void _drop(ConclaveException error, {Delivery? only}) {
    for (final request in _open.where((request) => only == null || request._delivery == only).toList()) {
      _fail(request, request._delivery == Delivery.write && request._id != null ? mayBeApplied(error) : error);
    }
  }

  void _fail(Request request, ConclaveException error) {
    _open.remove(request);
    request._pause?.cancel();
    request._response.completeError(error);
  }
}
