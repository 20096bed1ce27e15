import 'package:conclave/conclave.dart';

import 'harness.dart';

Future<void> testLargeRooms(Node node) async {
  await test('unwatched keys and topics are refused, or fetched', () async {
    const watch = ConclaveWatch(keys: ['q/*'], topics: ['chat'], ownLocks: true);
    final room = await node.join('chosen', watch: watch);
    await room.add('n', 2);
    expect((await room.fetch('n'))?.value, 2);
    for (final call in <Object? Function(String)>[room.entry, room.watch, room.watchEntry, room.claim, room.messages]) {
      await expectError(() => call('n'), 'bad_request', 'not watched');
    }
    await expectError(() => room.change<int>('n', (n) => 0), 'bad_request', 'not watched');
    await expectError(() => room.lock('n', (_) => 0), 'bad_request', 'not watched');
    await expectError(() => room.store('notes').watchAll(), 'bad_request', 'not watched');
    await expectError(room.watchPresence, 'bad_request', 'not watched');
    await room.lock('q/1', (_) => room.set('q/1', 1));
    expect(room.toMap(), {'q/1': 1});
  });

  await test('a prefix follows the writes after its first read', () async {
    final room = await node.join('prefixes');
    Future<List<String>> keys() => room.transact((tx) => tx.toMap('b').keys.toList());
    await Future.wait([
      for (final key in ['c', 'b2', 'a', 'b1']) room.set(key, 1),
    ]);
    expect(await keys(), ['b1', 'b2']);
    await Future.wait([room.set('b', 1), room.delete('b1'), room.set('b2', 2), room.set('b3', 1)]);
    expect(await keys(), ['b', 'b2', 'b3']);
    await room.transact((tx) => tx.deletePrefix('b'));
    await Future.wait([room.delete('a'), room.delete('c'), room.set('b4', 1)]);
    expect(await keys(), ['b4']);
  });

  await test('a tally ends with its listener, and reports a refusal', () async {
    final room = await node.join('tallies');
    // One connection may have only 32 at a time.
    for (var n = 0; n < 40; n++) {
      expect((await room.tally('$n/').first)?.total, 0);
    }
    await expectError(() => room.tally('*').first, 'bad_request');
  });

  await test('a host removes a peer and ends the session', () async {
    final (host, guest) = (await node.join('host'), await node.join('host'));
    await host.setRole(guest.peerId, 'moderator');
    expect(host.peers.last.role, 'moderator');
    await host.removePeer(guest.peerId, bar: false);
    expect(host.peerCount, 1);
    await host.end();
    await until(() => host.status == ConclaveStatus.closed);
  });

  await test("the README's poll runs", () async {
    expect(await runReadme(node, 2), '1 here, chat: [I have voted]\n{pizza: 1}\n');
  });
}
