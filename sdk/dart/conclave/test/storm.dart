// A seeded storm through the public API, in Dart's own idioms. SEED is the first seed, and ROUNDS their number.
import 'dart:async';
import 'dart:io';
import 'dart:math';

import 'package:conclave/conclave.dart';
import 'package:conclave/src/socket_io.dart';

import 'harness.dart';

typedef _Json = Map<String, Object?>;

Future<void> testStorm(Node node) async {
  int setting(String name) => int.tryParse(Platform.environment[name] ?? '') ?? 1;
  for (var seed = setting('SEED'); seed < setting('SEED') + setting('ROUNDS'); seed++) {
    await test('a storm breaks no promise (SEED=$seed)', () => _Storm(node, 'storm-$seed', Random(seed)).run());
  }
}

class _Storm {
  _Storm(this.node, this.name, this.dice);

  final Node node;
  final String name;
  final Random dice;
  final sockets = <ConclaveSocket>[];
  final appended = <int>{};
  final withheld = <int>{};
  final sums = <int>{};
  int changes = 0;
  int sold = 0;

  Future<void> pause(int ms) => Future.delayed(Duration(milliseconds: dice.nextInt(ms)));

  Future<void> run() async {
    ConclaveSocket connect(Uri url) => (sockets..add(PlatformSocket(url))).last;
    final judge = await node.join(name, profile: 'large');
    await judge.set('count', decodeJson('{"n":0,"newer":3.14159265358979323846}'));
    final rooms = [for (var i = 0; i < 2; i++) await node.join(name, connector: connect, roundFractions: true)];
    rooms.forEach(listen);
    final calls = <Future<void>>[];
    for (var n = 0; n < 300; n++) {
      calls.add(inOwnZone(() => call(rooms, n)));
      if (dice.nextInt(5) == 0) await pause(30);
      if (dice.nextInt(50) == 0) sockets[max(0, sockets.length - 1 - dice.nextInt(2))].close(4000);
      if (dice.nextInt(50) == 0) await node.breakLock(name, 'order');
      if (dice.nextInt(50) == 0) sleep(const Duration(milliseconds: 20)); // a busy isolate
    }
    await Future.wait(calls);
    await Future.wait(rooms.map((room) => room.fetch('log')));
    await judge.fenced('order', (_) {}, wait: patience);

    final log = judge.get<List<Object?>>('log')!.cast<int>();
    expect(log, log.toSet().toList()..sort());
    expect([appended.difference(log.toSet()).length, withheld.intersection(log.toSet()).length], [0, 0]);
    expect(encodeJson(judge['count']), '{"n":$changes,"newer":3.14159265358979323846}');
    expect(
      [judge['sold'] ?? 0, sums.toList()],
      [
        sold,
        [0],
      ],
    );
  }

  /// Adds a slow listener and one that throws.
  void listen(ConclaveRoom room) {
    void check(_Json all) => sums.add((all['a'] as int? ?? 0) + (all['b'] as int? ?? 0));
    room.watchAll().asyncMap((all) => pause(20).then((_) => check(all))).drain<void>().ignore();
    runZonedGuarded(() => room.watchAll().listen((all) => throw StateError('${all.length}')), (_, _) {});
    room.watchAll().listen(check);
  }

  Future<void> inOwnZone(Future<void> Function() work) {
    final done = Completer<void>();
    runZonedGuarded(() => work().then(done.complete), done.completeError);
    return done.future;
  }

  Future<void> call(List<ConclaveRoom> rooms, int n) async {
    final room = rooms[dice.nextInt(2)];
    switch (dice.nextInt(12)) {
      case < 4:
        try {
          await rooms.first.append('log', [
            n,
          ], timeout: dice.nextBool() ? Duration(milliseconds: dice.nextInt(20)) : null);
          appended.add(n);
        } on ConclaveException catch (e) {
          if (e.retry == ConclaveRetry.never) rethrow;
          if (e.retry == ConclaveRetry.safe) withheld.add(n);
        }
      case < 7:
        await room.change<_Json>('count', (old) => {...old!, 'n': (old['n'] as int) + 1});
        changes++;
      case < 9:
        await room.transact(
          (tx) => tx
            ..set('a', (tx.get<int>('a') ?? 0) + n)
            ..set('b', (tx.get<int>('b') ?? 0) - n),
        );
      case 9:
        await expectError(() => room.add('count', 1), 'wrong_type');
      default:
        await buy(room);
    }
  }

  /// Reads and writes in two steps, so a write without the lock would lose another buyer's sale.
  Future<void> buy(ConclaveRoom room) async {
    try {
      await room.fenced('order', cancel: dice.nextInt(3) == 0 ? pause(30) : null, (held) async {
        final before = (await held.fetch('sold'))?.value as int? ?? 0;
        await pause(20);
        await held.set('sold', before + 1);
        sold++;
      });
    } on ConclaveException catch (e) {
      if (e.code != 'stale_fence' && e.code != 'lock_timeout') rethrow;
    }
  }
}
