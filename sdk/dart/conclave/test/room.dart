import 'dart:async';

import 'package:conclave/conclave.dart';

import 'harness.dart';

Future<void> testRoom(Node node) async {
  await test('watch starts with the value, skips for a paused listener, and ends with the room', () async {
    final room = await node.join('watch');
    expect(identical(room.watch('k'), room.watch('k')), true);
    final all = room.watch('k').toList();
    final stores = room.store('notes').watchAll().toList();
    final slow = <Object?>[];
    final subscription = room.watch('k').listen(slow.add)..pause();
    for (final value in [
      [1],
      [1],
      [2],
      [3],
    ]) {
      await room.set('k', value);
    }
    await room.store('notes').set('k', 0);
    subscription.resume();
    await until(() => slow.length == 2);
    await room.leave();
    expect(await all, [
      null,
      [1],
      [2],
      [3],
    ]);
    expect(slow, [
      null,
      [3],
    ]);
    expect(await stores, [
      <String, int>{},
      {'k': 0},
    ]);
    expect(await room.watch('k').toList(), [
      [3],
    ]);
  });

  await test('neighbouring sets are all applied, and a refused one does not take the others with it', () async {
    final room = await node.join('collapse');
    await Future.wait([for (var i = 1; i <= 100; i++) room.set('k', i)]);
    expect([room['k'], room.entry('k')?.version], [100, 100]);
    await Future.wait([
      room.set('other', 0),
      room.set('k', 'fits'),
      expectError(() => room.set('k', 'x' * 1000000), 'limit_exceeded'),
    ]);
    expect(room['k'], 'fits');
  });

  await test('a write takes its value when it is called', () async {
    final room = await node.join('copy');
    final value = [1];
    final writes = [room.set('other', 0), room.set('k', value)];
    value.add(2);
    await Future.wait(writes);
    expect(room['k'], [1]);
  });

  await test('change converts numbers, and passes on errors', () async {
    final room = await node.join('change');
    await room.set('n', 2);
    expect(await room.change<double>('n', (n) => n! * 2), 4.0);
    expect(await room.change<int>('n', (n) => n! + 1), 5);
    await expectError(() => room.change<String>('n', (text) => '$text!'), 'wrong_type', 'String');
    await expectError(() => room.change<int>('n', (_) => throw const ConclaveException('own', '')), 'own');
    expect((await room.fetch('n'))?.value, 5);
  });

  await test('a lock is released when its function throws, and is lost when the room is left', () async {
    final room = await node.join('lock');
    await expectError(() => room.lock('k', (_) => throw const ConclaveException('own', '')), 'own');
    final held = room.lock('k', wait: Duration.zero, (lock) async {
      await expectError(() => room.lock('k', (_) {}, wait: Duration.zero), 'locked');
      await expectError(() => room.lock('k', (_) {}, wait: const Duration(milliseconds: 10)), 'lock_timeout');
      expect(lock.isHeld, true);
      await room.leave();
      expect([(await lock.lost).code, lock.isHeld], ['stale_fence', false]);
    });
    await expectError(() => held, 'stale_fence');
  });

  await test('peers, claims, presence and direct messages reach their streams', () async {
    final ada = await node.join('streams');
    final two = ada.watchPeers().firstWhere((peers) => peers.length == 2);
    final bob = await node.join('streams');
    expect((await two).last.id, bob.peerId);

    expect(await bob.claim('seat').take(), true);
    await ada.claim('seat').watch().firstWhere((state) => state.holder == bob.peerId && !state.mine);
    bob.setPresence(7);
    await ada.watchPresence().firstWhere((others) => others[bob.peerId] == 7);

    final message = ada.messages('chat').first;
    await bob.send('chat', 'for myself', to: [bob.peerId]);
    await bob.send('chat', 'for Ada', to: [ada.peerId]);
    expect([(await message).data, (await message).from.peer], ['for Ada', bob.peerId]);

    unawaited(bob.leave());
    await ada.claim('seat').watch().firstWhere((state) => state.holder == null);
    expect(ada.presence.length, 0);
  });
}
