// The page that web.dart compiles to JavaScript and opens in Chromium. It reports through the room.
import 'package:conclave/conclave.dart';

Future<void> main() async {
  final server = Uri.base.queryParameters['server']!;
  final room = await ConclaveRoom.join(
    'web/é',
    servers: [server],
    roundFractions: true,
    timeout: const Duration(minutes: 3),
  );
  try {
    await room.fenced('value', (held) => held.change<Map<String, Object?>>('value', (old) => {...?old, 'page': true}));
    // The server of this page is not a node.
    await ConclaveRoom.join('r', servers: [Uri.base.origin], timeout: const Duration(seconds: 1));
  } on ConclaveException catch (e) {
    await room.set('error', e.code);
  }
  await room.statusChanges.firstWhere((change) => change.error?.code == 'forbidden');
  final report = await ConclaveRoom.join('web/é', servers: [server], timeout: const Duration(minutes: 3));
  await report.set('removed', true);
  await report.leave();
}
