import 'dart:collection';

import 'digits.dart';
import 'hub.dart';
import 'json.dart';
import 'model.dart';

/// A key in a store. It is also the topic under which the key's changes are announced.
typedef Place = ({String store, String key});

final _exactValues = Expando<Object>();

/// Returns the value of an entry of the local copy with all its digits.
Object? exactValue(ConclaveEntry entry) => _exactValues[entry] ?? entry.value;

final _writtenAt = Expando<DateTime>();

/// Returns the milliseconds from the last write of an entry of the local copy to its deadline, which it must have.
int timeToLive(ConclaveEntry entry) => entry.expiresAt!.difference(_writtenAt[entry]!).inMilliseconds;

/// Where the next page of a topic's older messages ends.
final class _Older {
  _Older(this.before);

  String before;

  /// For each request for that page, the ids of the messages that were deleted since it began.
  final waits = <Set<Object?>>[];
}

final class _State {
  final stores = <String, Map<String, ConclaveEntry>>{};
  final peers = <String, ConclavePeer>{};

  /// The sorted keys of each store of which a prefix has been read. Only the map can find the key after another one.
  final indexes = <String, SplayTreeMap<String, void>>{};

  /// The owner of each grant, by lock and fence.
  final grants = <(Place, int), Object?>{};

  /// The kept messages of each topic by id, oldest first.
  final kept = <String, Map<String, ConclaveKeptMessage>>{};

  /// The topics whose lists may lack older messages.
  final older = <String, _Older>{};

  Iterable<Place> get places => stores.entries.expand((s) => s.value.keys.map((key) => (store: s.key, key: key)));

  void put(String store, Json json) {
    final entry = (stores[store] ??= {})[json['key'] as String] = ConclaveEntry.fromJson(json);
    indexes[store]?[entry.key] = null;
    if (entry.expiresAt != null) _writtenAt[entry] = DateTime.parse(json['at'] as String);
    if (unrounded(json) case final exact when !identical(exact, json)) _exactValues[entry] = exact['value'];
  }

  void keep(Json json) {
    final message = ConclaveKeptMessage.fromJson(json);
    (kept[message.topic] ??= {})[message.id] = message;
  }

  void putPeer(Json peer) => peers[peer['peer'] as String] = ConclavePeer.fromJson(peer);
}

/// The local copy of a room. It always shows one whole revision.
final class Replica {
  Replica(this._hub, {required this.rounds, this.keptLast});

  /// Whether the application sees all fractions as doubles.
  final bool rounds;

  /// To how many messages the servers cut each topic of a snapshot.
  final int? keptLast;
  final Hub _hub;
  _State _state = _State();
  _State? _pages;

  /// The revision to resume from. It is null until a snapshot is complete, and again after a reset.
  int? rev;

  /// The id of this client's peer.
  String? self;

  /// The number of peers, if the node sends it instead of their list.
  int? peerCount;

  /// Called with the room's session, or null if it has none, after each snapshot and when a session starts or ends.
  void Function(String? session)? onSession;

  List<ConclaveKeptMessage> kept(String topic) => List.unmodifiable(_state.kept[topic]?.values ?? const <Never>[]);

  bool hasOlder(String topic) => _state.older.containsKey(topic);

  /// Puts the page that [read] returns before the kept messages of [topic].
  Future<void> loadOlder(String topic, Future<Json> Function(String before) read) async {
    final older = _state.older[topic];
    if (older == null) return;
    // A response is not ordered with the events, so it may have a message whose deletion has already arrived.
    final (before, deleted) = (older.before, <Object?>{});
    older.waits.add(deleted);
    final page = await read(before).whenComplete(() => older.waits.remove(deleted));
    // A snapshot has replaced the list, so this page may not connect to it.
    if (_state.older[topic] != older) return loadOlder(topic, read);
    if (older.before != before) return; // another call has added this page
    final newer = _state.kept.remove(topic)!;
    _objects(page['messages']).where((message) => !deleted.contains(message['id'])).forEach(_state.keep);
    (_state.kept[topic] ??= {}).addAll(newer);
    if (page['next'] case final String next) {
      older.before = next;
    } else {
      _state.older.remove(topic);
    }
    _hub.emit((kept: topic));
  }

  Map<String, ConclavePeer> get peers => _state.peers;

  Map<String, ConclaveEntry> store(String name) => _state.stores[name] ?? const {};

  /// Returns the entries whose keys start with [prefix]. A whole store needs no index.
  List<ConclaveEntry> under(String name, String prefix) {
    final entries = store(name);
    if (prefix.isEmpty || entries.isEmpty) return entries.values.toList();
    final index = _state.indexes[name] ??= SplayTreeMap.fromIterable(entries.keys, value: (_) {});
    final found = <ConclaveEntry>[];
    var key = entries.containsKey(prefix) ? prefix : index.firstKeyAfter(prefix);
    while (key != null && key.startsWith(prefix)) {
      found.add(entries[key]!);
      key = index.firstKeyAfter(key);
    }
    return found;
  }

  ConclaveEntry? entry(Place at) => _state.stores[at.store]?[at.key];

  bool isLocked(Place at) => _state.grants.keys.any((grant) => grant.$1 == at);

  bool hasGrant(Place at, int fence) => _state.grants.containsKey((at, fence));

  /// Returns the fence with which a peer holds a lock.
  int? fenceOf(Place at, String? peer) =>
      _state.grants.entries.where((grant) => grant.key.$1 == at && grant.value == peer).firstOrNull?.key.$2;

  /// Discards an incomplete snapshot. The old state stays readable until the next snapshot is complete.
  void reset() {
    rev = null;
    _pages = null;
  }

  /// Applies a frame, and only then notifies the listeners.
  void apply(Json frame) {
    final changed = <Object>{};
    final notices = <(Object, Object)>[];
    if (frame['reset'] != null) return reset();
    if (frame['tally'] != null) return _hub.emit(Topic.tally, frame);
    if (frame.containsKey('peer_count')) {
      peerCount = frame['peer_count'] as int?;
      return _hub.emit(Topic.peerCount);
    }
    if (frame['snapshot'] case final Json page) {
      final next = _addPage(page);
      if (frame['more'] == true) return;
      rev = frame['rev'] as int;
      changed.addAll([..._state.places, ...next.places, Topic.peers, Topic.locks, Topic.snapshot]);
      for (final MapEntry(key: topic, value: messages) in next.kept.entries) {
        if (messages.length == keptLast) next.older[topic] = _Older(messages.keys.first);
      }
      _state = next;
      _pages = null;
      onSession?.call(page['session'] as String?);
    }
    for (final event in _objects(frame['events'])) {
      _applyEvent(event, changed, notices);
    }
    notices.addAll(_objects(frame['ephemeral']).expand(_message));
    if (rev != null) rev = frame['rev'] as int? ?? rev;
    changed.addAll({for (final at in changed.whereType<Place>()) (store: at.store)});
    changed.forEach(_hub.emit);
    for (final (topic, event) in notices) {
      _hub.emit(topic, event);
    }
  }

  _State _addPage(Json page) {
    final next = _pages ??= _State();
    for (final MapEntry(key: store, value: entries) in (page['stores'] as Json).entries) {
      for (final entry in _objects(entries)) {
        next.put(store, entry);
      }
    }
    _objects(page['peers']).forEach(next.putPeer);
    _objects(page['messages']).forEach(next.keep);
    for (final lock in _objects(page['locks'])) {
      for (final holder in _objects(lock['holders'])) {
        next.grants[(_place(lock), holder['fence'] as int)] = holder['owner'];
      }
    }
    return next;
  }

  void _applyEvent(Json event, Set<Object> changed, List<(Object, Object)> notices) {
    switch (event) {
      case {'type': 'put'}:
        _state.put(event['store'] as String, event);
        changed.add(_place(event));
      case {'type': 'delete'}:
        final at = _place(event);
        _state.stores[at.store]?.remove(at.key);
        _state.indexes[at.store]?.remove(at.key);
        if (store(at.store).isEmpty) {
          _state.stores.remove(at.store);
          _state.indexes.remove(at.store);
        }
        changed.add(at);
      case {'type': 'lock', 'state': 'acquired', 'fence': final int fence}:
        _state.grants[(_place(event), fence)] = event['owner'];
        changed.add(Topic.locks);
      case {'type': 'lock', 'state': 'released' || 'expired' || 'broken', 'fence': final int fence}:
        _state.grants.remove((_place(event), fence));
        changed.add(Topic.locks);
      case {'type': 'peer', 'state': final String state, 'peer': final Json peer}:
        state == 'left' ? peers.remove(peer['peer']) : _state.putPeer(peer);
        changed.add(Topic.peers);
      case {'type': 'session', 'state': 'ended'} when self == null: // an observer stays for the next session
        changed.addAll([..._state.places, for (final topic in _state.kept.keys) (kept: topic), Topic.peers]);
        _state = _State();
        onSession?.call(null);
      case {'type': 'session', 'state': 'started', 'session': final String session}:
        onSession?.call(session);
      case {'type': 'message_deleted', 'topic': final String topic}:
        _state.kept[topic]?.remove(event['id']);
        for (final deleted in _state.older[topic]?.waits ?? const <Set<Object?>>[]) {
          deleted.add(event['id']);
        }
        changed.add((kept: topic));
      case {'type': 'message', 'id': String(), 'topic': final String topic, 'from': final Json from}:
        _state.keep(event);
        changed.add((kept: topic));
        // The sender gets a kept message for its list, even if it has not asked for an echo.
        if (self == null || from['peer'] != self || event['echo'] == true) notices.addAll(_message(event));
      case {'type': 'message'}:
        notices.addAll(_message(event));
    }
  }
}

Iterable<Json> _objects(Object? list) => (list as List<Object?>? ?? const []).cast();

Place _place(Json json) => (store: json['store'] as String, key: json['key'] as String);

List<(Object, Object)> _message(Json json) {
  final message = ConclaveMessage.fromJson(json);
  final isUnkept = json['id'] == null && message.topic != '~presence';
  return [((topic: message.topic), message), if (isUnkept) (Topic.unkeptMessage, message)];
}
