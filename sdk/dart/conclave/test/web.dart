import 'dart:io';

import 'package:conclave/conclave.dart';

import 'harness.dart';

Future<void> testWeb(Node node) => test('the web build runs in Chromium', () async {
  final script = '${node.directory.path}/page.js';
  await run(Platform.executable, ['compile', 'js', '--no-source-maps', '-o', script, 'test/web_page.dart']);
  final server = await HttpServer.bind(InternetAddress.loopbackIPv4, 0);
  server.listen((request) {
    final isScript = request.uri.path == '/page.js';
    request.response
      ..headers.contentType = ContentType('text', isScript ? 'javascript' : 'html', charset: 'utf-8')
      ..write(isScript ? File(script).readAsStringSync() : '<!doctype html><script src="page.js"></script>')
      ..close();
  });
  try {
    final room = await node.join('web/é');
    // JavaScript cannot hold the first two numbers.
    const fields = r'"id":9007199254740993,"pi":3.14159265358979323846,"n":1.5,"text":"😀 \ud83d"';
    await room.set('value', decodeJson('{$fields}'));
    await start(Platform.environment['CHROMIUM'] ?? 'chromium', [
      ...'--headless --no-sandbox --disable-gpu --no-first-run --log-level=3 --remote-debugging-port=0'.split(' '),
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
      '--user-data-dir=${node.directory.path}/chromium',
      'http://127.0.0.1:${server.port}/?server=${node.url}',
    ]);
    await until(() => room['error'] != null);
    expect(room['error'], 'unavailable');
    expect(encodeJson(room['value']), '{$fields,"page":true}');

    // The page must see the close code, or it would reconnect.
    final client = HttpClient();
    final peer = '${node.url}/v1/rooms/web%2F%C3%A9/peers/${room.entry('error')!.by.peer}';
    await (await (await client.deleteUrl(Uri.parse(peer))).close()).drain<void>();
    client.close();
    await until(() => room['removed'] == true && room.peers.length == 1);
  } finally {
    await server.close(force: true);
  }
});
