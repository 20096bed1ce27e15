// The Dart driver of the conformance suite. ../../README.md describes its protocol.
import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'package:conclave/conclave.dart';

typedef Json = Map<String, Object?>;

Future<void> main() async {
  final clients = <String, Client>{};
  await for (final line in stdin.transform(utf8.decoder).transform(const LineSplitter())) {
    final call = jsonDecode(line) as Json;
    final name = call['client'] as String;
    unawaited(respond(clients[name] ??= Client(name), call));
  }
  await Future.wait(clients.values.map((client) => client.leave()));
}

void write(Json line) => stdout.add(utf8.encode('${jsonEncode(line)}\n'));

Future<void> respond(Client client, Json call) async {
  try {
    write({'id': call['id'], 'ok': await client.run(call)});
  } catch (thrown, trace) {
    final e = thrown is ConclaveException ? thrown : ConclaveException('driver', '$thrown\n$trace');
    write({
      'id': call['id'],
      'error': {
        'code': e.code,
        'retry': e.retry.name,
        'message': e.message,
        'reason': e.reason,
        'retry_after_ms': e.retryAfter?.inMilliseconds,
      },
    });
  }
}

String? textOf(ConclaveEntry? entry) => entry == null ? null : encodeJson(entry.value);

class Client {
  Client(this.name);

  final String name;
  ConclaveRoom? joined;
  final cancels = <String, Completer<void>>{};
  final handles = <String, ConclaveFenced>{};
  final unlocks = <String, Future<void> Function()>{};

  ConclaveRoom get room => joined!;

  void notify(String event, [Json fields = const {}]) => write({'client': name, 'event': event, ...fields});

  Future<void> leave() async => joined?.leave();

  Future<Json> run(Json call) async {
    late final key = call['key'] as String;
    late final topic = call['topic'] as String;
    late final store = handles[call['under']] ?? room.store(call['store'] as String? ?? 'default');
    late final value = call['value'] == 'NaN' ? double.nan : decodeJson(call['value'] as String);
    Duration? duration(String field) => call[field] == null ? null : Duration(milliseconds: call[field] as int);
    final timeout = duration('deadline_ms');
    Json read() => {'value': ?textOf(store.entry(key))};
    Future<Json> written(Future<void> write) => write.then((_) => read());

    switch (call['do']) {
      case 'join':
        return join(call);
      case 'leave':
        await leave();
      case 'wake':
        room.wake();
      case 'read':
        return read();
      case 'read_float':
        return {'value': jsonEncode(room.get<double>(key))};
      case 'clock':
        return {'offset_ms': room.time.difference(DateTime.now()).inMilliseconds};
      case 'peers':
        return {'names': room.peers.map((peer) => peer.name ?? '').toList()..sort()};
      case 'peer_count':
        return {'count': room.peerCount};
      case 'tally':
        final prefix = call['prefix'] as String;
        final tallies = call['by'] == 'item' ? room.tallyItems(prefix) : room.tally(prefix);
        tallies.listen((t) => notify('tally', {'prefix': prefix, 'value': encodeJson(t?.counts), 'users': t?.users}));
      case 'kept':
        return {'value': encodeJson(room.kept(topic).map((m) => m.data).toList()), 'has_older': room.hasOlder(topic)};
      case 'load_older':
        await room.loadOlder(topic, limit: call['count'] as int);
      case 'delete_message':
        await room.deleteMessage(topic, room.kept(topic).firstWhere((m) => encodeJson(m.data) == call['value']).id);
      case 'subscribe':
        subscribe(key, call['other'] as String?, call['listener']);
      case 'set':
        return written(store.set(key, value, timeout: timeout));
      case 'delete':
        return written(store.delete(key, timeout: timeout));
      case 'update':
        return written(store.update(key, value as Json, timeout: timeout));
      case 'append':
        return written(store.append(key, value as List<Object?>, timeout: timeout));
      case 'remove':
        return written(store.remove(key, value as List<Object?>, timeout: timeout));
      case 'add':
        return written(store.add(key, value as num, timeout: timeout));
      case 'change':
        final plus = call['plus'] as int;
        return written(switch (call['field']) {
          final String field => store.change<Json>(key, (old) => {...?old, field: (old?[field] as int? ?? 0) + plus}),
          _ => store.change<int>(key, (old) => (old ?? 0) + plus, timeout: timeout),
        });
      case 'change_to_nothing':
        await store.tryChange<Json>(key, (_) => null);
      case 'scale':
        return written(store.change<double>(key, (old) => old! * (call['factor'] as num)));
      case 'buy':
        await store.addWith(key, 1, path: ['tries'], max: 4, initial: {'stock': 2});
        await store.transact(
          (tx) => tx
            ..add(key, -1, path: ['stock'], min: 0)
            ..append(key, ['x'], path: ['sold'], maxLength: call['count'] as int),
        );
      case 'ticket':
        final plus = call['plus'] as int;
        await store.transact((tx) {
          if (tx.containsKey(key) != plus > 0) return;
          plus > 0 ? tx.delete(key) : tx.set(key, {'seat': 4});
          tx.add('stock', plus, min: 0);
        });
      case 'spend':
        int less(int? credit) => (credit ?? 0) > 0 ? credit! - 1 : throw const FormatException('no credit');
        void spend(ConclaveTransaction tx) => tx
          ..set('tried', true)
          ..set(key, less(tx.get<int>(key)));
        try {
          await (call['alone'] == true ? store.change<int>(key, less) : store.transact(spend));
          return {'spent': true};
        } on FormatException {
          return {'spent': false};
        }
      case 'check':
        final seen = call['alone'] == true
            ? store.tryChange<int>(key, (_) => ConclaveChange.keep)
            : store.transact((tx) => tx.get<int>(key));
        return {'value': encodeJson(await seen)};
      case 'count':
        final prefix = call['prefix'] as String;
        await store.transact(
          (tx) => tx
            ..set(key, tx.toMap(prefix).length)
            ..deletePrefix(prefix),
        );
      case 'survey':
        await store.transact((tx) {
          for (var i = 0; i < (call['count'] as int); i++) {
            tx.containsKey('$key$i');
          }
          for (var i = 0; i < (call['writes'] as int); i++) {
            tx.set('$key$i', 1);
          }
        });
      case 'listen':
        listen(topic);
      case 'send':
        await room.send(topic, value, ephemeral: call['ephemeral'] == true);
      case 'set_presence':
        room.setPresence(value);
      case 'presence':
        final id = room.peers.where((peer) => peer.name == call['name']).firstOrNull?.id;
        return {if (room.presence.containsKey(id)) 'value': encodeJson(room.presence[id])};
      case 'lock':
        return lock(key, duration('wait_ms'), call['fenced'] == true);
      case 'work':
        await room.lock<Object?>(key, call['lazy'] == true ? (_) async* {} : (_) => null);
      case 'unlock':
        await unlocks.remove(key)?.call();
      case 'cancel':
        cancels.remove(key)?.complete();
      case 'claim':
        final stored = call['value'] == null ? true : value;
        return {'mine': await room.claim(key).takeOver(value: stored, ttl: duration('ttl_ms'))};
      case 'unclaim':
        await room.claim(key).release();
      case 'mine':
        return {'mine': room.claim(key).mine};
      case 'time_writes':
        return timeWrites(key, call['count'] as int);
      case 'time_prefix':
        return timePrefix(key, call['prefix'] as String, call['count'] as int);
      case 'memory':
        return {'bytes': ProcessInfo.currentRss}; // a compiled program can neither measure nor collect its heap
      default:
        throw UnsupportedError('unknown call ${call['do']}');
    }
    return {};
  }

  Future<Json> join(Json call) async {
    final tokens = [...?call['tokens'] as List<Object?>?];
    String token() {
      notify('token');
      final next = (tokens.length > 1 ? tokens.removeAt(0) : tokens.first) as String;
      if (next == 'stop') throw const ConclaveException('forbidden', 'the call is over');
      return next.isEmpty ? throw StateError('the backend is down') : next;
    }

    final watch = Stopwatch()..start();
    joined = await ConclaveRoom.join(
      call['room'] as String,
      servers: (call['servers'] as List<Object?>).cast(),
      name: call['name'] as String?,
      token: tokens.isEmpty ? null : token,
      timeout: const Duration(seconds: 120),
      watch: ConclaveWatch(
        keys: (call['keys'] as List<Object?>?)?.cast(),
        peerCount: call['peer_count'] == true,
        interval: call['interval_ms'] == null ? null : Duration(milliseconds: call['interval_ms'] as int),
        messages: call['kept_last'] as int?,
      ),
    );
    room.statusChanges.listen(
      (change) => notify('status', {
        'status': change.status.name,
        'new_peer': change.newPeer,
        'new_session': change.newSession,
        'code': ?change.error?.code,
      }),
    );
    if (call['topic'] case final String topic) listen(topic);
    return {'took_us': watch.elapsedMicroseconds};
  }

  void listen(String topic) =>
      room.messages(topic).listen((m) => notify('message', {'topic': m.topic, 'value': encodeJson(m.data)}));

  void subscribe(String key, String? other, Object? listener) {
    // As in Flutter, the zone catches what a listener throws.
    runZonedGuarded(() {
      late final StreamSubscription<void> subscription;
      subscription = room.watchEntry(key).listen((entry) {
        notify('value', {'key': key, 'value': ?textOf(entry), if (other != null) 'other': ?textOf(room.entry(other))});
        if (listener == 'throws') throw StateError('this listener throws');
        if (listener == 'stalls') subscription.pause();
      });
    }, (error, _) => stderr.writeln(error));
  }

  Future<Json> lock(String key, Duration? wait, bool fenced) {
    final entered = Completer<Json>();
    final unlocked = Completer<void>();
    late final Future<void> scope;
    final form = fenced ? room.fenced<void> : room.lock<void>;
    scope = form(key, wait: wait, cancel: (cancels[key] = Completer()).future, (ConclaveLock lock) async {
      if (lock is ConclaveFenced) handles[key] = lock;
      unlocks[key] = () {
        unlocked.complete();
        return scope.onError<ConclaveException>((_, _) {}); // a loss is reported as an event
      };
      entered.complete({'fence': lock.fence});
      await Future.any([unlocked.future, lock.lost]);
      if (!unlocked.isCompleted) notify('lost', {'key': key});
    });
    return Future.any([entered.future, scope.then((_) => entered.future)]);
  }

  Future<Json> timeWrites(String key, int count) async {
    final times = <int>[];
    for (var i = 0; i < count; i++) {
      final watch = Stopwatch()..start();
      await room.set(key, i);
      times.add(watch.elapsedMicroseconds);
    }
    return {'p50_us': (times..sort())[count ~/ 2]};
  }

  Future<Json> timePrefix(String key, String prefix, int count) async {
    final times = <int>[];
    for (var i = 0; i < count; i++) {
      final watch = Stopwatch()..start();
      await room.transact((tx) => tx.set(key, tx.toMap(prefix).length + i));
      times.add(watch.elapsedMicroseconds);
    }
    return {'transact_ns': 1000 * (times..sort())[count ~/ 2]};
  }
}
