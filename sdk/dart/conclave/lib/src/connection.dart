import 'dart:async';
import 'dart:math';

import 'clock.dart';
import 'digits.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'liveness.dart';
import 'model.dart';
import 'race.dart';
import 'replica.dart';
import 'requests.dart';
import 'socket.dart';
import 'unreadable.dart';

const _agent = 'dart/0.19.0';
const _attemptTimeout = 10000;

/// Shorter, so that a join has time for a second server.
const _firstHelloTimeout = 5000;

/// A timer that is later than this has stood still.
const _sleepGap = 3000;
const _pingTimeout = 2000;
const _draining = 4002;

/// A revocation covers the tokens of its whole second, so only one that is signed this much later is accepted.
const _revokedFor = 1000;

// After the crash of a node, the holders of locks and claims reconnect first (C14).
const _bystanderDelay = 300;

/// The jitter keeps a holder's pause below 400 ms.
const _holderBackoff = 110;
const sessionEnded = ConclaveException('session_ended', 'the session of the room has ended');
const _finalCodes = {
  4100: 'unauthenticated',
  4101: 'forbidden',
  4102: 'forbidden',
  4103: 'session_ended',
  4104: 'bad_request',
  4105: 'conflict',
};

/// One client of a room, over all of its sockets. It announces its status under [Topic.status].
final class Connection {
  Connection(this.urls, this._connect, this._token, this._identity, this._hub, this._replica) {
    _replica.onSession = _followSession;
  }

  final List<Uri> urls;
  final ConclaveConnector _connect;
  final FutureOr<String> Function()? _token;

  /// The fields of `hello` that the application has chosen.
  final Json _identity;
  final Hub _hub;
  final Replica _replica;
  final _client = randomId();
  final clock = RoomClock();
  late final requests = Requests(_retry, endDelay);
  late final _liveness = Liveness(
    roundTrip: () => clock.roundTrip,
    dueSince: () => requests.dueSince,
    backlog: () => requests.backlog,
    ping: _askForTime,
    search: () => Race(_connect, _nextUrls, _move, (_) {}),
    giveUp: () => _retry(unavailable('the server has not responded to a ping')),
  );

  /// The next server to try. It counts on through the list.
  late int _server = random.nextInt(urls.length);

  ConclaveStatus status = ConclaveStatus.connecting;
  ConclaveException? lastError;

  /// The response to the last successful `hello`, and the time at which that `hello` was sent.
  Json welcome = const {};
  int helloSentAt = 0;

  /// Called when the session turns out to have ended, before the next one is joined.
  void Function(ConclaveException error)? onSessionLost;

  /// Whether the peer has a lock or a claim whose lease has not run out.
  bool Function() holds = () => false;

  /// Whether a write waits for the connection.
  bool Function() hasWrites = () => false;

  ConclaveSocket? _socket;
  Race? _race;
  final _unreadable = UnreadableFrames();

  /// Grows whenever a socket or an attempt is given up, so that its late callbacks do nothing.
  int _attempt = 0;
  int _failures = 0;
  bool _pausing = false;

  /// How long the first attempt after this connection is delayed, if the client holds nothing and waits for nothing.
  int _delay = 0;
  bool _isDelayed = false;

  /// The time limit of the current attempt, or the pause before the next one.
  Timer? _step;
  Timer? _ticker;

  /// A `hello` without a response keeps its id, so that the client joins only once.
  Json? _hello;
  Json? _resume;
  bool _needsToken = true;
  bool _tokenRefused = false;

  /// When the servers first reported a revocation since they last accepted a `hello`.
  int? _revokedAt;
  bool _newSession = false;
  bool _leaving = false;
  int _checkedAt = now();

  bool get isConnected => status == ConclaveStatus.connected;

  String? get peer => welcome['peer'] as String?;

  /// Whether the client can resume without a token. An observer cannot.
  bool get _hasKey => _resume?['key'] != null;

  void start() {
    _ticker = Timer.periodic(const Duration(seconds: 1), (_) => _check());
    _dial();
  }

  List<Uri> get _nextUrls => [for (var i = 0; i < urls.length; i++) urls[(_server + i) % urls.length]];

  /// Goes on with a socket that has opened while the present one was silent.
  void _move(int index, ConclaveSocket socket) {
    _liveness.moved();
    _retry(unavailable('the server has gone silent'));
    if (!_pausing) return socket.close(givenUp);
    _server += index + 1;
    _dial(socket);
  }

  void _dial([ConclaveSocket? open]) {
    _drop();
    _socket = open;
    _step = after(_attemptTimeout, () => _retry(unavailable("the application's token function has not returned")));
    unawaited(_open(_attempt));
  }

  Future<void> _open(int attempt) async {
    bool isCurrent() => attempt == _attempt;
    String? token;
    try {
      if (_needsToken || !_hasKey) token = (await _token?.call())?.trim();
    } catch (e) {
      if (e is ConclaveException && e.code == 'forbidden') {
        if (isCurrent()) close(ConclaveException(e.code, e.message, details: e.details));
        return;
      }
      final message = "the application's token function has failed: $e";
      if (isCurrent()) _retry(ConclaveException('unauthenticated', message, retry: ConclaveRetry.safe));
      return;
    }
    if (!isCurrent()) return;
    if (_socket case final socket?) return _sayHello(socket, token);
    final candidates = _nextUrls;
    final server = candidates.first.authority;
    _server++;
    _step?.cancel();
    _step = after(_attemptTimeout, () => _retry(unavailable('$server has not responded')));
    // Every second attempt is patient, because something on the way may delay only sockets.
    _race = Race(
      _connect,
      candidates,
      isPatient: _failures.isOdd,
      (index, socket) {
        _server += index;
        _sayHello(_socket = socket, token);
      },
      (e) => _retry(unavailable('cannot connect to $server: ${e is ConclaveException ? e.message : e}')),
    );
  }

  void _sayHello(ConclaveSocket socket, String? token) {
    final attempt = _attempt;
    bool isCurrent() => attempt == _attempt;
    final server = urls[(_server - 1) % urls.length].authority;
    _step?.cancel();
    _step = after(
      _failures == 0 ? _firstHelloTimeout : _attemptTimeout,
      () => _retry(unavailable('$server has not responded')),
    );
    try {
      socket.frames.listen(
        (text) => isCurrent() ? _receive(text) : null,
        onError: (Object e) => isCurrent() ? _retry(unavailable('the connection has failed: $e')) : null,
        onDone: () => isCurrent() ? _ended(socket.closeCode ?? 1006, socket.closeReason ?? '') : null,
      );
    } catch (e) {
      return _retry(unavailable('cannot connect to $server: $e'));
    }
    _hello ??= {
      'id': requests.nextId(),
      if (_resume case final resume?) 'resume': {...resume, 'rev': ?_replica.rev},
    };
    helloSentAt = now();
    _send(
      encodeJson({
        ...?_hello,
        'do': 'hello',
        'v': 1,
        'agent': _agent,
        'floors': true,
        'client': _client,
        ..._identity,
        'token': ?token,
      }),
    );
  }

  void _send(String text) {
    final attempt = _attempt;
    try {
      _liveness.expect();
      _socket?.send(text);
    } catch (e) {
      scheduleMicrotask(() => attempt == _attempt ? _retry(unavailable('the connection has failed: $e')) : null);
    }
  }

  void _receive(String text) {
    _liveness.heard();
    try {
      final exact = decodeJson(text);
      final frame = (_replica.rounds ? roundFractions(exact) : exact) as Json;
      if (frame['id'] == null) return _replica.apply(frame);
      if (frame['id'] != _hello?['id']) return requests.receive(frame);
      if (frame['error'] case final Json error) return _turnedAway(errorFromWire(error));
      _greeted(frame['ok'] as Json);
    } catch (e) {
      _cannotRead('the server has sent an unreadable frame: $e');
    }
  }

  void _cannotRead(String message) {
    final count = isConnected ? _unreadable.count(_replica.rev) : 0;
    if (count >= UnreadableFrames.giveUpAfter) return close(ConclaveException('internal', message));
    if (count >= UnreadableFrames.snapshotAfter) _replica.reset();
    _retry(unavailable(message));
  }

  void _greeted(Json ok) {
    final newPeer = peer != null && ok['peer_resumed'] != true;
    final newSession = _newSession;
    final key = ok['resume_key'] ?? _resume?['key'];
    _resume = ok['session'] == null ? null : {'session': ok['session'], 'peer': ?ok['peer'], 'key': ?key};
    _step?.cancel();
    welcome = ok;
    _replica.self = peer;
    // An observer has made its waiting writes while its local copy still showed the old session.
    if (newSession && peer == null) onSessionLost?.call(sessionEnded);
    _hello = lastError = null;
    _revokedAt = null;
    _needsToken = _tokenRefused = _newSession = false;
    _failures = 0;
    _delay = min(_bystanderDelay, (ok['grace_ms'] as int? ?? 0) ~/ 50);
    // The next server is a random other one. Otherwise all clients of this node would move to the same one.
    _server += random.nextInt(max(1, urls.length - 1));
    if (ok['stream_resumed'] != true) _replica.reset();
    status = ConclaveStatus.connected;
    _liveness.start(ok['ping_ms'] as int? ?? 20000);
    requests.connected(_send, newPeer: newPeer);
    clock.samples = 0;
    if (clock.sample(ok['now'] as String, helloSentAt)) _askForTime();
    _hub.emit(Topic.status, ConclaveStatusChange(status, newPeer: newPeer, newSession: newSession));
  }

  /// The session that an observer's local copy shows. It is null for a peer.
  String? get observedSession => peer == null ? (_resume?['session'] as String?) : null;

  /// Records which session an observer sees, so that a reconnect asks for it. An observer stays connected when a
  /// session ends, so its waiting writes must be failed here.
  void _followSession(String? session) {
    final before = _resume?['session'];
    if (peer != null || session == before) return;
    _resume = session == null ? null : {'session': session};
    if (before != null) onSessionLost?.call(sessionEnded);
  }

  void _turnedAway(ConclaveException e) {
    if (e.code == 'unauthenticated' && e.details['reason'] == 'revoked') return _revoked(e);
    if (e.code == 'unauthenticated' && _token != null && !_tokenRefused) {
      _tokenRefused = _needsToken || !_hasKey;
      _needsToken = true;
      return _dial();
    }
    if (e.retry != ConclaveRetry.never) return _retry(e, retryAfter(e));
    _hello = null;
    if (_resume != null && (e.code == 'session_ended' || (e.code == 'forbidden' && e.details['reason'] != 'barred'))) {
      _resume = null;
      _newSession = true;
      _replica.reset();
      requests.failAll(sessionEnded);
      onSessionLost?.call(sessionEnded);
      return _dial();
    }
    // A user who is back in a LiveKit call may arrive before the webhook that says so. Seven attempts take about 10 s.
    e.details['action'] == 'call' && _resume == null && _failures < 7 ? _retry(e) : close(e);
  }

  /// Asks for a token that the revocation does not cover, or ends the room if that was refused too.
  void _revoked(ConclaveException e) {
    final pause = (_revokedAt ??= now()) + _revokedFor - now();
    _needsToken = true;
    _token != null && pause > 0 ? _retry(e, pause) : close(e);
  }

  void _ended(int code, String reason) {
    final message = reason.isEmpty ? 'the connection has ended with code $code' : reason;
    if (code == UnreadableFrames.closeCode) return _cannotRead(message);
    if (code == _draining) _delay = 0; // the node paces its clients itself
    if (_leaving || code < 4100 || code > 4199) return _retry(unavailable(message));
    final e = ConclaveException(_finalCodes[code] ?? 'unavailable', message);
    e.code == 'unauthenticated' ? _revoked(e) : close(e);
  }

  void _retry(ConclaveException why, [int atLeast = 0]) {
    if (_leaving) return close();
    _drop();
    // The jitter spreads out the clients of a node that has failed.
    final pause = _failures == 0 ? 0 : min(holds() ? _holderBackoff : 1650, 50 << min(_failures, 6));
    _failures++;
    _pausing = true;
    _step = after(max(atLeast, pause + random.nextInt(2 * pause + 50)), isConnected ? _dialAfterHolders : _dial);
    lastError = why;
    requests.disconnected(why);
    if (!isConnected) return;
    status = ConclaveStatus.reconnecting;
    _hub.emit(Topic.status, ConclaveStatusChange(status, error: why));
  }

  void _dialAfterHolders() {
    if (_delay == 0 || holds() || hasWrites() || requests.waits) return _dial();
    _isDelayed = true;
    _step = after(_delay, _dial);
  }

  /// Stops letting the holders go first, because a request waits.
  void endDelay() {
    if (!_isDelayed) return;
    _isDelayed = false;
    _step?.cancel();
    _step = after(0, _dial);
  }

  void _drop([int code = givenUp]) {
    _attempt++;
    _pausing = _isDelayed = false;
    _step?.cancel();
    _liveness.stop();
    _race?.cancel();
    _socket?.close(code);
    _socket = null;
  }

  /// Checks the connection now, or ends the pause before the next attempt.
  void wake() {
    if (_pausing) return _dial();
    if (isConnected) _liveness.probe(_pingTimeout);
  }

  void _askForTime() {
    final sentAt = now();
    final pong = requests.add('{"do":"ping"}', Delivery.once).response;
    pong.then((ok) => clock.sample(ok['now'] as String, sentAt) ? _askForTime() : null).ignore();
  }

  void _check() {
    final slept = now() - _checkedAt > _sleepGap;
    _checkedAt = now();
    if (slept && isConnected) wake();
  }

  /// Asks the servers to remove the peer, and closes the connection within a second.
  Future<void> leave() async {
    _leaving = true;
    try {
      await requests.add('{"do":"leave"}', Delivery.once).response.timeout(const Duration(seconds: 1));
    } on Exception {
      // The close code 1000 removes the peer too. Without a connection, the end of the grace period does.
    }
    close();
  }

  /// Ends the connection for good. Without an error, the application has left.
  void close([ConclaveException? error]) {
    if (status == ConclaveStatus.closed) return;
    status = ConclaveStatus.closed;
    lastError = error;
    _ticker?.cancel();
    _drop(1000);
    requests.failAll(error ?? roomLeft, forGood: true);
    _hub.emit(Topic.status, ConclaveStatusChange(status, error: error));
    _hub.close();
  }
}
