import 'dart:async';
import 'dart:convert';

import 'package:conclave/conclave.dart';

import 'harness.dart';

typedef _Json = Map<String, Object?>;

/// What an application's test does, by hand or with a mocking library.
class _FakeRoom implements ConclaveRoom {
  final values = <String, Object?>{};

  @override
  Future<void> set(String key, Object? value, {Duration? ttl, Duration? timeout}) async => values[key] = value;

  @override
  Object? noSuchMethod(Invocation invocation) => super.noSuchMethod(invocation);
}

Future<void> testChange(Node node) async {
  await test('tryChange stores null only as a nullable type', () async {
    final room = await node.join('forgotten-return');
    await room.set('n', 10);
    await expectError(() => room.tryChange<int>('n', (_) => null), 'bad_request', 'ConclaveChange.keep');
    expect(room['n'], 10);
    await room.tryChange<int?>('n', (_) => null);
    expect(room.entry('n')!.value, null);
  });

  await test('tryChange can decline and delete', () async {
    final room = await node.join('sentinels');
    Object take(int? seats) => switch (seats) {
      null => ConclaveChange.keep,
      1 => ConclaveChange.delete,
      _ => seats - 1,
    };
    await room.set('seats', 2);
    expect(await room.tryChange<int>('seats', (_) => ConclaveChange.keep), 2);
    expect(room.entry('seats')?.version, 1);
    await expectError(() => room.tryChange<int>('seats', (_) => 'text'), 'wrong_type');
    expect(await Future.wait([for (var i = 0; i < 3; i++) room.tryChange('seats', take)]), [1, null, null]);
    expect(room.toMap().length, 0);
  });

  await test('a transaction reads its own writes, and writes nothing if it fails', () async {
    final room = await node.join('transact');
    await Future.wait([room.set('vote/a', 1), room.set('vote/b', 2)]);
    final seen = await room.transact((tx) {
      tx
        ..deletePrefix('vote/a')
        ..set('vote/c', 3)
        ..store('notes').set('n', null, ttl: const Duration(minutes: 10));
      return [tx.toMap('vote/'), tx['vote/a'], tx.store('notes').containsKey('n')];
    });
    expect(seen, [
      {'vote/b': 2, 'vote/c': 3},
      null,
      true,
    ]);
    expect(room.store('notes').entry('n')!.expiresAt!.difference(room.time).inMinutes >= 5, true);
    await expectError(() => room.transact((tx) => (tx..set('k', 1)).get<String>('vote/b')), 'wrong_type');
    await expectError(() => room.transact((tx) async => tx.set('k', 1)), 'bad_request', 'async');
    final leaked = await room.transact((tx) => tx);
    await expectError(() => leaked.set('k', 1), 'bad_request', 'over');
    expect(room.toMap(), seen.first);
  });

  await test('calls that wait together see each other, but not a write that is refused', () async {
    final room = await node.join('together');
    int next(int? n) => (n ?? 0) + 1;
    final results = await Future.wait<Object?>([
      room.set('ahead', 0).then((_) => null),
      expectError(() => room.set('n', 'x' * 100000), 'limit_exceeded').then((_) => null),
      room.change<int>('n', next),
      room.transact((tx) => (tx..set('n', tx.get<int>('n')! * 5))['n']),
      room.add('n', 10).then((_) => null),
      room.change<int>('n', next),
    ]);
    expect(results, [null, null, 1, 5, null, 16]);
  });

  await test('a long fraction is read as the nearest double, and keeps its digits unless it is changed', () async {
    final exact = await node.join('digits');
    await exact.set('t', 10);
    await exact.add('t', 1 / 3);
    expect([exact['t'] is ExactNumber, exact.get<double>('t'), exact.get<num>('t')], [true, 31 / 3, 31 / 3]);
    await exact.change<double>('t', (t) => t!);
    expect('${exact['t']}', '10.3333333333333333');

    final (pi, twin, id) = ('3.14159265358979323846', '3.14159265358979323847', '12345678901234567891');
    await exact.set('k', decodeJson('{"list":[{"a":$pi},{"b":$twin},1.00000000000000000001],"id":$id,"n":0}'));
    await exact.set('id', ExactNumber(id));
    await expectError(() => exact.get<num>('id'), 'wrong_type');
    final room = await node.join('digits', roundFractions: true);
    expect(jsonEncode([room['t'] as num, (await room.fetch('t'))?.value]), '[${31 / 3},${31 / 3}]');
    await room.change<_Json>('k', (k) => {...k!, 'list': (k['list'] as List<Object?>).reversed.toList(), 'n': 1});
    await room.transact((tx) => tx.set('moved', [tx['t']]));
    expect(
      encodeJson((await exact.fetch('k'))?.value),
      '{"list":[1.00000000000000000001,{"b":$twin},{"a":$pi}],"id":$id,"n":1}',
    );
    expect(encodeJson(exact['moved']), '[10.3333333333333333]');
    // Nothing tells which of the two numbers this is.
    await expectError(() => room.change<_Json>('k', (k) => {'pi': double.parse(pi)}), 'wrong_type', 'round');
  });

  await test('await for gets the last value of a room that has ended', () async {
    final room = await node.join('last');
    final seen = <Object?>[];
    await for (final value in room.watch('k')) {
      seen.add(value);
      if (value != null) continue;
      await room.set('k', 'result');
      await room.leave();
    }
    expect(seen, [null, 'result']);
  });

  await test('an observer is no peer, and follows one session after the other', () async {
    final observer = await node.join('observed', observe: true);
    await expectError(() => observer.peerId, 'bad_request', 'observer');
    final values = StreamIterator(observer.watch('k').where((value) => value != null));
    for (final n in [1, 2]) {
      final room = await node.join('observed');
      await room.set('k', n);
      expect([await values.moveNext(), values.current, room.peers.length], [true, n, 1]);
      await room.end();
      await until(() => observer.toMap().isEmpty && observer.peers.isEmpty);
    }
    await values.cancel();
  });

  await test('a test can replace the room', () async {
    Future<void> pin(ConclaveRoom room) => room.set('pinned', 'Welcome');
    final fake = _FakeRoom();
    await pin(fake);
    expect(fake.values, {'pinned': 'Welcome'});
  });

  await test("the README's shop runs", () async {
    expect(await runReadme(node, 1), 'sold, 1 left\n2 orders\n');
  });
}
