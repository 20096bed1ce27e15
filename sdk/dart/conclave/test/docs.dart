import 'dart:async';
import 'dart:convert';
import 'dart:io';

import 'harness.dart';

Future<void> testDocs(Node node) async {
  await test('the example runs', () async {
    final lines = LineSplitter.split(await run(Platform.executable, ['example/main.dart', node.url])).toList();
    expect([lines.first, lines.skip(1).toSet().length], ['votes: 5', 5]);
  });

  await test("the README's program runs", () async {
    final code = dartBlock('../README.md').replaceAll(defaultServer, node.url);
    final program = File('.dart_tool/readme.dart')..writeAsStringSync(code);
    expect(await run(Platform.executable, [program.path]), 'Bob sees: Welcome\nslide: 2\n');
  });

  await test('the frames of the WebSocket page work', () async {
    final page = File('$repository/docs/websocket.md').readAsLinesSync();
    final lines = page.where(RegExp(r'^[<>] \{').hasMatch).toList();
    expect(lines.length > 15, true);
    final other = await node.join('frames');
    WebSocket? socket;
    late StreamIterator<dynamic> frames;
    Map<String, Object?>? welcome;
    Object? rev;
    for (final line in lines) {
      var text = line.substring(2);
      if (line.startsWith('<')) {
        final pattern = RegExp('^${text.split('…').map(RegExp.escape).join('.*')}\$');
        Map<String, Object?> frame;
        do {
          expect(await frames.moveNext(), true);
          frame = jsonDecode(frames.current as String) as Map<String, Object?>;
          rev = frame['rev'] ?? rev;
        } while (frame.length == 1 && frame.containsKey('rev')); // a bookmark can come at any time
        if (!pattern.hasMatch(frames.current as String)) throw StateError('got ${frames.current}, want $text');
        welcome ??= frame['ok'] as Map<String, Object?>;
        continue;
      }
      if (text.contains('"hello","v"')) {
        if (socket != null) {
          await socket.close(4000);
          await other.set('spotlight', 'track-2');
        }
        socket = await WebSocket.connect('${node.url.replaceFirst('http', 'ws')}/v1/rooms/frames/socket');
        frames = StreamIterator(socket);
      }
      final known = {
        'client': 'app',
        'session': welcome?['session'],
        'peer': welcome?['peer'],
        'key': welcome?['resume_key'],
        'rev': rev,
      };
      text = text.replaceAllMapped(RegExp(r'"(\w+)":"?…"?'), (match) => '"${match[1]}":${jsonEncode(known[match[1]])}');
      socket!.add(text);
    }
    await frames.cancel();
    await socket!.close();
    await until(() => other.peers.length == 1);
  });
}
