import 'dart:io';

import 'package:conclave/conclave.dart';

import 'harness.dart';

Future<void> testBadInput(Node node) async {
  await test('wrong addresses and room names are refused at once', () async {
    for (final server in ['', 'localhost:7400', 'ws://localhost', 'http://', 'http://[', '${node.url}?a']) {
      await expectError(() => ConclaveRoom.join('r', servers: [server]), 'bad_request', 'servers');
    }
    await expectError(() => ConclaveRoom.join('r', servers: []), 'bad_request', 'servers');
    for (final name in ['', '..', 'a*', 'a\n', '\ud83d', 'é' * 129]) {
      await expectError(() => node.join(name), 'bad_request', 'room name');
    }
    await expectError(() => node.join('r', profile: 'none such'), 'bad_request', 'profile');
  });

  await test('a join that cannot succeed ends with its cause', () async {
    final other = await HttpServer.bind(InternetAddress.loopbackIPv4, 0);
    other.listen((request) => (request.response..statusCode = 404).close());
    final silent = await ServerSocket.bind(InternetAddress.loopbackIPv4, 0);
    Future<void> join(int port, [String Function()? token]) =>
        ConclaveRoom.join('r', servers: ['http://127.0.0.1:$port'], token: token, timeout: const Duration(seconds: 1));
    try {
      await Future.wait([
        expectError(() => join(other.port), 'unavailable', '127.0.0.1:${other.port}'),
        expectError(() => join(silent.port), 'unavailable', '127.0.0.1:${silent.port}'),
        expectError(() => join(other.port, () => throw StateError('no backend')), 'unauthenticated', 'no backend'),
      ]);
    } finally {
      await other.close(force: true);
      await silent.close();
    }
  });

  await test('refused calls name their cause, and the room goes on', () async {
    final room = await node.join('refused');
    await expectError(() => room.set('k', double.nan), 'bad_request', 'NaN');
    await expectError(() => room.set('k', 'x' * 1000000), 'limit_exceeded', 'more than 65536');
    await expectError(() => room.set('k', '😀' * 600000), 'limit_exceeded', '2 MiB');
    await expectError(() => room.set('', 1), 'bad_request', 'key');
    await expectError(() => room.lock('', (_) {}), 'bad_request', 'key');
    await expectError(() => room.setPresence(Object()), 'bad_request', 'Object');
    final reported = room.errors.first;
    await room.send('', 1, ephemeral: true);
    expect((await reported).code, 'bad_request');
    await room.set('k', 'text');
    await expectError(() => room.add('k', 1), 'wrong_type');
    await room.leave();
    await expectError(() => room.set('k', 1), 'unavailable', 'left');
    await expectError(() => room.lock('k', (_) {}), 'unavailable', 'left');
  });
}
