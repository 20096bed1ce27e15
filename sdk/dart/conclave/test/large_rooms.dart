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
