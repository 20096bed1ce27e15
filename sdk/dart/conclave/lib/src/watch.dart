import 'exception.dart';
import 'json.dart';
import 'replica.dart';

/// Limits what a client receives, for rooms with many people or much data. Pass it to `ConclaveRoom.join`.
///
/// Whatever you leave out is watched in full. A pattern is an exact name, or a prefix followed by `*`.
final class ConclaveWatch {
  /// Creates a choice of what to watch.
  const ConclaveWatch({
    this.keys,
    this.stores,
    this.topics,
    this.peerCount = false,
    this.ownLocks = false,
    this.interval,
    this.messages,
  });

  /// The patterns to watch in the default store. Reading another key from the local copy throws `bad_request`, and so
  /// does `change`, a lock or a claim on it. The other writes and `fetch` work for every key.
  final List<String>? keys;

  /// The patterns to watch in other stores, by store. With [keys] or [stores], no other store is watched.
  final Map<String, List<String>>? stores;

  /// The patterns of the topics to receive. Presence uses the topic `~presence`.
  final List<String>? topics;

  /// Whether to receive the number of peers instead of their list. Then `peers` has only this peer, and reading
  /// `presence` throws.
  final bool peerCount;

  /// Whether to receive only the lock events of this peer.
  final bool ownLocks;

  /// The shortest time between two updates, from 10 ms to 10 s. Each update is a consistent state. No message is
  /// skipped, and this client's own writes show immediately.
  final Duration? interval;

  /// How many of each topic's last kept messages to receive. `loadOlder` fetches earlier ones.
  final int? messages;
}

/// What a client watches. The local copy knows nothing about the rest, so it must not answer for it.
final class Selection {
  Selection(this._watch)
    : _topics = _watch.topics?.toList(),
      _stores = _watch.keys == null && _watch.stores == null
          ? null
          : {
              'default': _watch.keys?.toList() ?? const ['*'],
              ...?_watch.stores?.map((store, keys) => MapEntry(store, keys.toList())),
            };

  final ConclaveWatch _watch;
  final List<String>? _topics;
  final Map<String, List<String>>? _stores;

  /// The fields of `hello` that ask for it. Nodes that do not know one of them ignore it, and send more.
  Json get hello => {
    'watch': _stores == null && _topics == null ? [<String, Object?>{}] : _filters.toList(),
    'kept': true,
    'kept_last': ?_watch.messages,
    if (_watch.peerCount) 'peer_count': true,
    if (_watch.ownLocks) 'own_locks': true,
    'interval_ms': ?_watch.interval?.inMilliseconds,
  };

  Iterable<Json> get _filters sync* {
    final types = ['peer', 'session'];
    if (_stores == null) types.addAll(['put', 'delete', 'lock']);
    yield {'types': types};
    for (final MapEntry(key: store, value: keys) in (_stores ?? const {}).entries) {
      if (keys.isNotEmpty) yield {'store': store, 'keys': keys};
    }
    const messages = ['message'];
    if (_topics?.isEmpty != true) yield {'types': messages, 'topics': ?_topics};
  }

  Place checkKey(Place at) {
    if (_stores == null || _matches(_stores[at.store], at.key)) return at;
    final option = at.store == 'default' ? 'keys' : 'stores';
    throw badRequest('"${at.key}" is not watched: add it to ConclaveWatch.$option, or read it with fetch');
  }

  String checkStore(String store) {
    if (_stores == null || (_stores[store]?.isNotEmpty ?? false)) return store;
    throw badRequest('the store "$store" is not watched: add its keys to ConclaveWatch');
  }

  String checkTopic(String topic) {
    if (_topics == null || _matches(_topics, topic)) return topic;
    throw badRequest('the topic "$topic" is not watched: add it to ConclaveWatch.topics');
  }

  void checkPresence() {
    if (_watch.peerCount) throw badRequest('the other peers are not watched, and presence needs them');
    checkTopic('~presence');
  }
}

bool _matches(List<String>? patterns, String name) =>
    patterns?.any((p) => p.endsWith('*') ? name.startsWith(p.substring(0, p.length - 1)) : p == name) ?? false;
