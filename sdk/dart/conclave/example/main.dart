// Five people vote at the same time, and take turns on a stage. Start `conclave dev`, and then run:
//
//     dart example/main.dart [SERVER]
import 'package:conclave/conclave.dart';

Future<void> main(List<String> arguments) async {
  final servers = [arguments.firstOrNull ?? 'http://127.0.0.1:7400'];
  final roomName = 'lunch-${DateTime.now().millisecondsSinceEpoch}';
  const names = ['Ada', 'Bob', 'Cleo', 'Dan', 'Eve'];
  final rooms = await Future.wait(names.map((name) => ConclaveRoom.join(roomName, servers: servers, name: name)));

  // A change is computed again after a conflict, so no vote is lost.
  await Future.wait(rooms.map((room) => room.change<int>('votes', (votes) => (votes ?? 0) + 1)));
  print('votes: ${(await rooms.first.fetch('votes'))?.value}');

  // Only the holder of a lock can write its key.
  await Future.wait([
    for (final (i, room) in rooms.indexed)
      room.fenced('stage', (held) async {
        await held.set('stage', names[i]);
        print('${room['stage']} has the stage');
      }),
  ]);

  await Future.wait(rooms.map((room) => room.leave()));
}
