import 'dart:io';

import 'package:conclave_100ms/conclave_100ms.dart';
import 'package:hmssdk_flutter/hmssdk_flutter.dart';

import '../../conclave/test/harness.dart';

class Meeting implements HMSKeyChangeListener, HMSActionResultListener {
  final changes = <String>[];
  final results = <Object?>[];

  @override
  void onKeyChanged({required String key, required String? value}) => changes.add('$key: $value');

  @override
  void onSuccess({required HMSActionResultListenerMethod methodType, Map<String, dynamic>? arguments}) =>
      results.add([methodType.name, arguments]);

  @override
  void onException({
    required HMSActionResultListenerMethod methodType,
    Map<String, dynamic>? arguments,
    required HMSException hmsException,
  }) => results.add([methodType.name, arguments?['key'], hmsException.id, hmsException.isTerminal]);
}

Future<void> main() => withNode((node) async {
  await test('set, get and listen behave as in 100ms', () async {
    final room = await node.join('calls', profile: '100ms');
    final HMSSessionStore store = ConclaveSessionStore(room);
    final meeting = Meeting();
    final other = Meeting();
    Future<void> set(String key, Object? data) =>
        store.setSessionMetadataForKey(key: key, data: data, hmsActionResultListener: meeting);

    expect(await store.addKeyChangeListener(keys: ['spotlight', 'pins'], hmsKeyChangeListener: meeting), null);
    await store.addKeyChangeListener(keys: ['spotlight'], hmsKeyChangeListener: meeting);
    await store.addKeyChangeListener(keys: ['pins'], hmsKeyChangeListener: other);
    await set('spotlight', 'track-1');
    expect(await store.getSessionMetadataForKey(key: 'spotlight'), 'track-1');
    await set('pins', ['a', 1]);
    expect(await store.getSessionMetadataForKey(key: 'pins'), '["a",1]');
    await set('spotlight', null);
    expect(await store.getSessionMetadataForKey(key: 'spotlight'), null);
    expect(room.entry('spotlight') == null, true);
    expect(meeting.results.first, [
      'setSessionMetadataForKey',
      {'key': 'spotlight', 'data': 'track-1'},
    ]);

    expect(await store.removeKeyChangeListener(hmsKeyChangeListener: meeting), null);
    expect(await store.removeKeyChangeListener(hmsKeyChangeListener: meeting), null);
    await set('pins', false);
    await until(() => other.changes.length == 3);
    expect(other.changes, ['pins: null', 'pins: ["a",1]', 'pins: false']);
    expect(meeting.changes, [
      'spotlight: null',
      'pins: null',
      'spotlight: track-1',
      'pins: ["a",1]',
      'spotlight: null',
    ]);
  });

  await test('errors are delivered, not thrown', () async {
    final room = await node.join('errors', profile: '100ms');
    final store = ConclaveSessionStore(room);
    final meeting = Meeting();
    await store.setSessionMetadataForKey(key: 'large', data: 'x' * 100000, hmsActionResultListener: meeting);
    await store.setSessionMetadataForKey(key: 'nan', data: double.nan, hmsActionResultListener: meeting);
    await store.setSessionMetadataForKey(key: '', data: 'without a listener');
    expect(meeting.results, [
      ['setSessionMetadataForKey', 'large', 'limit_exceeded', false],
      ['setSessionMetadataForKey', 'nan', 'bad_request', false],
    ]);
    expect((await store.getSessionMetadataForKey(key: '') as HMSException).id, 'bad_request');
    await room.leave();
    expect((await store.addKeyChangeListener(keys: ['k'], hmsKeyChangeListener: meeting))?.id, 'unavailable');
  });

  await test('the store is shared with the TypeScript adapter', () async {
    final app = await node.directory.createTemp('web');
    await Directory('${app.path}/node_modules').create();
    await run('cp', ['-r', '$repository/sdk/built/packages', '${app.path}/node_modules/@conclave']);
    await File('test/web_peer.mjs').copy('${app.path}/peer.mjs');
    final store = ConclaveSessionStore(await node.join('shared', profile: '100ms'));
    final meeting = Meeting();
    await store.addKeyChangeListener(keys: ['answer'], hmsKeyChangeListener: meeting);
    await start('node', ['${app.path}/peer.mjs', node.url, 'shared']);
    for (final (question, answer) in [
      ('😀', '{"type":"string","question":"😀"}'),
      ({'n': 1.5}, '{"type":"object","question":{"n":1.5}}'),
      (null, null),
    ]) {
      await store.setSessionMetadataForKey(key: 'question', data: question);
      await until(() => meeting.changes.last == 'answer: $answer');
    }
  });

  await test('the code of the migration guide runs', () async {
    final code = dartBlock('$repository/docs/migrating-flutter.md').replaceAll(defaultServer, node.url);
    final room = await node.join('call-1');
    await room.set('spotlight', 'track-1');
    final program = File('.dart_tool/guide.dart')
      ..writeAsStringSync('''
      $code
      Future<void> main() async {
        final meeting = Meeting();
        await meeting.joinStore('call-1', 'Ada');
        await meeting.spotlight('track-2');
        await meeting.leaveStore();

        // The user hangs up during the join. A peer that stayed would keep this program from ending.
        final hasty = Meeting();
        await Future.wait([hasty.joinStore('call-1', 'Bob'), hasty.leaveStore()]);
      }''');
    expect(await run(Platform.executable, [program.path]), 'spotlight: track-1\nspotlight: track-2\n');
    await until(() => room['spotlight'] == 'track-2' && room.peers.length == 1);
  });
});
