import 'dart:async';
import 'dart:io';

import 'package:conclave/conclave.dart';

import 'harness.dart';

Future<void> testLocks(Node node) async {
  await test("only a lock's handle has its fence", () async {
    final room = await node.join('handle');
    final handle = await room.fenced('order', (held) async {
      await Future.wait([held.set('order', 1), held.store('notes').add('n', 1), held.send('news', 'sold')]);
      await expectError(() => room.set('order', 'from other code'), 'locked');
      await held.transact((tx) => tx.deletePrefix('order'));
      await held.fenced('stock', (inner) => Future.wait([inner.set('order', 2), inner.set('stock', 3)]));
      return held;
    });
    await expectError(() => handle.set('late', 1), 'stale_fence');
    expect(room.toMap(), {'order': 2, 'stock': 3});
  });

  await test('a buyer who has lost the lock writes no other key, and is told', () async {
    final room = await node.join('buyer');
    for (final write in <Future<void> Function(ConclaveFenced)>[
      (held) => held.set('stock', 1),
      (held) => held.change<int>('stock', (_) => 1),
      (held) => held.transact((tx) => tx.set('stock', 1)),
      (held) => held.claim('stock').take(),
      (held) async {},
    ]) {
      Future<void> buy() => room.fenced('order', (held) => node.breakLock('buyer', 'order').then((_) => write(held)));
      await expectError(buy, 'stale_fence');
    }
    expect(await room.fetch('stock') == null, true);
  });

  await test('a holder who is shut out just before the release is told', () async {
    final room = await node.join('shut-out');
    // This blocks the isolate, so the client cannot learn of the end before it sends the release.
    final end = ['-e', "fetch('${node.url}/v1/rooms/shut-out', {method: 'DELETE'})"];
    await expectError(() => room.fenced('order', (_) => Process.runSync('node', end)), 'stale_fence');
  });

  await test('a restarted app takes back its own claim, and only when it asks to', () async {
    final before = await node.join('restart', ref: 'ada');
    expect(await before.claim('seat').takeFor(const Duration(minutes: 10)), true);
    await before.set('booked', true);
    final deadline = before.entry('seat')!.expiresAt!;
    final (after, other) = (await node.join('restart', ref: 'ada'), await node.join('restart', ref: 'bob'));
    expect(await after.claim('seat').take(), false);
    expect(await other.claim('seat').takeOver(), false);
    expect(await after.claim('booked').takeOver(), false);
    expect(await after.claim('seat').takeOver(), true);
    expect(after.entry('seat')!.expiresAt!.difference(deadline).inMinutes, 0);
  });

  await test('a function that awaits its own lock fails', () async {
    final room = await node.join('nested');
    Future<void> helper() async {
      await room.set('step', 1);
      await room.fenced('other', (_) => Future.wait([room.lock('k', (_) {})]));
    }

    await expectError(() => room.lock('k', (_) => room.lock('k', (_) {})), 'bad_request', 'not reentrant');
    await expectError(() => room.fenced('k', (_) => helper()), 'bad_request', 'not reentrant');
    await room.fenced('k', (_) {}, wait: patience);
  });

  await test('a generator as the function of a lock or a transaction is refused', () async {
    final room = await node.join('lazy');
    expect((await room.fenced('list', (_) => [1].map((n) => n))).single, 1);
    for (final generator in <Object Function(Object)>[(_) async* {}, (_) sync* {}]) {
      await expectError(() => room.fenced('k', generator), 'bad_request', 'would run without it');
      await expectError(() => room.lock('k', generator), 'bad_request', 'would run without it');
      await expectError(() => room.transact(generator), 'bad_request', 'generator');
    }
  });

  await test('work that a function has only started queues for its lock, with a warning', () async {
    final room = await node.join('queued');
    late final Future<String> queued;
    await room.fenced('k', (_) async {
      queued = room.fenced('other', (_) async => await room.fenced('k', (_) => 'had its turn'));
      expect((await room.errors.first).code, 'locked');
    });
    expect(await queued, 'had its turn');
  });

  await test('leave and lock return although a write of another error zone fails', () async {
    final room = await node.join('zones');
    final errors = <Object>[];
    void refused() => runZonedGuarded(() => room.set('k', 'x' * 100000), (error, _) => errors.add(error));
    refused();
    await room.lock('stage', (_) {});
    refused();
    await room.leave();
    expect(errors.length, 2);
  });
}
