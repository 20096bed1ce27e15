import 'dart:async';
import 'dart:math';

import 'address.dart';
import 'batch.dart';
import 'clock.dart';
import 'connection.dart';
import 'core.dart';
import 'exception.dart';
import 'hub.dart';
import 'json.dart';
import 'model.dart';
import 'presence.dart';
import 'replica.dart';
import 'requests.dart';
import 'scope.dart';
import 'socket.dart';
import 'socket_io.dart' if (dart.library.js_interop) 'socket_web.dart';
import 'store.dart';
import 'watch.dart';

/// A room that this client has joined, with a live copy of its state. It reconnects by itself until [leave].
///
/// ```dart
/// final room = await ConclaveRoom.join('standup', servers: ['http://127.0.0.1:7400']);
/// room.watch('slide').listen(print);
/// await room.change<int>('slide', (n) => (n ?? 0) + 1);
/// ```
interface class ConclaveRoom extends ConclaveStore {
  ConclaveRoom._(this._core) : _presence = Presence(_core), super.internal(Scope(_core), 'default');

  final Core _core;
  final Presence _presence;
  final _stores = <String, ConclaveStore>{};
  Future<void>? _left;

  /// Joins [room], and completes when the local copy is complete.
  ///
  /// [servers] are the `http:` or `https:` addresses of the nodes. [token] is called whenever the servers need a
  /// token, and must return a fresh one, or end the room by throwing a [ConclaveException] with the code
  /// `forbidden`. The other peers see [name], [ref] (your own id for this peer) and [data].
  ///
  /// [profile], [grace], [linger] and [lasting] apply if this client starts the session. They choose its limits, how
  /// long a disconnected peer stays, how long an empty room keeps its data, and whether the room is persistent.
  ///
  /// [keep] says how many messages each topic keeps for late joiners, and needs the right `open`. [watch] limits what
  /// this client receives.
  ///
  /// With [observe], the client watches the room without becoming a peer, and cannot hold locks or claims. With
  /// [roundFractions], every fraction is read as the nearest double, and never as an `ExactNumber`.
  ///
  /// After [heartbeatTimeout] of silence, the node treats the connection as broken, and the grace period begins. The
  /// node clamps it to between 6 s and its own limit, which is the default.
  ///
  /// [timeout] limits the join, and is the default for each write. [connector] replaces the platform's WebSocket.
  static Future<ConclaveRoom> join(
    String room, {
    required List<String> servers,
    FutureOr<String> Function()? token,
    String? name,
    String? ref,
    Object? data,
    String? profile,
    Duration? grace,
    Duration? linger,
    Duration? heartbeatTimeout,
    bool lasting = false,
    bool observe = false,
    bool roundFractions = false,
    Map<String, int>? keep,
    ConclaveWatch watch = const ConclaveWatch(),
    Duration timeout = const Duration(seconds: 10),
    ConclaveConnector? connector,
  }) async {
    final selection = Selection(watch);
    final identity = encodeRequest({
      'name': ?name,
      'ref': ?ref,
      'data': ?data,
      'profile': ?profile,
      'grace_ms': ?grace?.inMilliseconds,
      'linger_ms': ?linger?.inMilliseconds,
      'heartbeat_timeout_ms': ?heartbeatTimeout?.inMilliseconds,
      if (lasting) 'lasting': true,
      if (observe) 'observe': true,
      'keep': ?keep,
      ...selection.hello,
    });
    final hub = Hub();
    final replica = Replica(hub, rounds: roundFractions, keptLast: watch.messages);
    final urls = socketUrls(room, servers);
    final connection = Connection(
      urls,
      connector ?? PlatformSocket.new,
      token,
      decodeJson(identity) as Json,
      hub,
      replica,
    );
    final joined = ConclaveRoom._(Core(hub, replica, connection, timeout, selection));
    await joined._start(timeout);
    return joined;
  }

  Future<void> _start(Duration timeout) async {
    final Core(:hub, :connection) = _core;
    final settled = Completer<void>();
    void settle(Object? _) => settled.isCompleted ? null : settled.complete();
    hub.on(Topic.snapshot, settle);
    hub.on(Topic.status, (_) => status == ConclaveStatus.closed ? settle(null) : null);
    final timer = after(timeout.inMilliseconds, () {
      final servers = connection.urls.map((url) => url.authority).join(', ');
      connection.close(
        connection.lastError ?? unavailable('no response from $servers within ${timeout.inMilliseconds} ms'),
      );
    });
    connection.start();
    await settled.future;
    timer.cancel();
    if (status == ConclaveStatus.closed) throw connection.lastError!;
  }

  /// The state of the connection.
  ConclaveStatus get status => _core.connection.status;

  /// Every change of [status]. The last one is [ConclaveStatus.closed].
  Stream<ConclaveStatusChange> get statusChanges => _core.hub.events(Topic.status);

  /// Errors that no call waits for: refusals of presence values and of ephemeral messages, and warnings about locks.
  Stream<ConclaveException> get errors => _core.hub.events(Topic.errors);

  /// The id of this client's peer. It changes after an outage that is longer than the grace period.
  ///
  /// An observer has none, so for it this throws `bad_request`.
  String get peerId => _core.connection.peer ?? (throw badRequest('an observer is not a peer'));

  /// The time on the servers' clock, which is the same for everybody in the room.
  DateTime get time => _core.connection.clock.time;

  /// The peers in the room, including this one.
  List<ConclavePeer> get peers => List.unmodifiable(_core.replica.peers.values);

  /// The current [peers], and then every change.
  Stream<List<ConclavePeer>> watchPeers() => _core.hub.state(Topic.peers, [Topic.peers], () => peers);

  /// The number of peers, including this one. It is also available with [ConclaveWatch.peerCount].
  int get peerCount => _core.replica.peerCount ?? _core.replica.peers.length;

  /// The current [peerCount], and then every change.
  Stream<int> watchPeerCount() => _core.hub.state(Topic.peerCount, [Topic.peers, Topic.peerCount], () => peerCount);

  /// Returns another store of this room. It exists on the servers once it has a key.
  ConclaveStore store(String name) =>
      name == 'default' ? this : _stores[name] ??= ConclaveStore.internal(Scope(_core), name);

  /// Sends a message to the other peers, or only to the peers whose ids are in [to]. With [echo], this one gets it too.
  ///
  /// A message is ordered with this room's writes, and is sent exactly once. An [ephemeral] one is faster, but is
  /// dropped without a connection. Its future completes at once, and a refusal goes to [errors].
  Future<void> send(
    String topic,
    Object? data, {
    List<String>? to,
    bool echo = false,
    bool ephemeral = false,
    Duration? timeout,
  }) async {
    if (_core.writer.refusal case final error?) throw error;
    final message = messageWrite(topic, data, to, echo);
    if (ephemeral) return unawaited(_cast(encodeRequest({...message, 'ephemeral': true})));
    await Scope(_core).write(message, timeout);
  }

  Future<void> _cast(String request) async {
    try {
      await _core.connection.requests.add(request, Delivery.once).response;
    } on ConclaveException catch (e) {
      if (e.retry == ConclaveRetry.never) _core.hub.emit(Topic.errors, e);
    }
  }

  /// The messages on [topic] that arrive from now on.
  ///
  /// Right after the join, a listener first gets the messages since the join, unless the topic keeps them.
  Stream<ConclaveMessage> messages(String topic) => _core.early.andLater(_core.selection.checkTopic(topic));

  /// The messages that [topic] keeps, oldest first. They include this client's own.
  List<ConclaveKeptMessage> kept(String topic) => _core.replica.kept(_core.selection.checkTopic(topic));

  /// The current result of [kept], and then every change.
  Stream<List<ConclaveKeptMessage>> watchKept(String topic) => _core.hub.state(
    (kept: _core.selection.checkTopic(topic)),
    [(kept: topic), Topic.snapshot],
    () => _core.replica.kept(topic),
  );

  /// Whether the servers may keep older messages than [kept] has, because of [ConclaveWatch.messages].
  bool hasOlder(String topic) => _core.replica.hasOlder(topic);

  /// Adds up to [limit] older messages, at most 1,000, to the start of [kept].
  ///
  /// Calls that overlap add the same page once. After a long outage, the list has only the last messages again.
  Future<void> loadOlder(String topic, {int limit = 50}) async {
    if (!hasOlder(topic)) return;
    final request = {'do': 'messages', 'topic': topic, 'limit': min(limit, 1000)};
    await _core.replica.loadOlder(topic, (before) => _call({...request, 'before': before}));
  }

  /// Deletes a kept message for everybody, if it exists.
  Future<void> deleteMessage(String topic, String id) => _call({'do': 'delete_message', 'topic': topic, 'message': id});

  /// Removes the peer with this [id] from the room. Its user is also banned, unless [bar] is false.
  Future<void> removePeer(String id, {bool bar = true}) => _call({'do': 'remove_peer', 'peer': id, 'bar': bar});

  /// Gives the peer with this [id] another role.
  Future<void> setRole(String id, String role) => _call({'do': 'set_role', 'peer': id, 'role': role});

  /// Ends the session, which deletes its data and closes the room for everybody.
  Future<void> end() async {
    _core.endsSession = true;
    try {
      await _call({'do': 'end'});
    } on ConclaveException catch (e) {
      _core.endsSession = e.code != 'forbidden';
      rethrow;
    }
  }

  Future<Json> _call(Json request) async => _core.writer.add(Write.alone(request), _core.timeout);

  /// Shows the others a value that changes often, such as a cursor. It is sent at most 20 times a second.
  void setPresence(Object? value) => _presence.set(value);

  /// The presence values of the other peers, by peer id.
  Map<String, Object?> get presence {
    _core.selection.checkPresence();
    return _presence.others;
  }

  /// The current [presence], and then every change.
  Stream<Map<String, Object?>> watchPresence() {
    _core.selection.checkPresence();
    return _core.hub.state(Topic.presence, [Topic.presence], () => presence, jsonEquals);
  }

  /// Checks the connection now. Call it when the app returns to the foreground, and when the network changes.
  void wake() => _core.connection.wake();

  /// Leaves the room, which frees this peer's locks and claims, and ends all streams.
  ///
  /// Earlier writes are completed first, unless the connection is lost. Later writes fail.
  Future<void> leave() => _left ??= _leave();

  Future<void> _leave() async {
    _core.writer.refusal ??= roomLeft;
    await _core.whileConnected(_core.writer.flushed);
    _core.lease.end(forGood: true); // before the servers can grant this peer's locks to others
    await _core.connection.leave();
  }
}
