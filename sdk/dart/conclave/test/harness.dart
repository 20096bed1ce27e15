// The tests are plain programs, so that they run without the package registry. Run them with ../../check.
import 'dart:async';
import 'dart:io';

import 'package:conclave/conclave.dart';

const defaultServer = 'http://127.0.0.1:7400';
const patience = Duration(minutes: 3);

final repository = _variable('REPOSITORY');
final conclave = _variable('CONCLAVE');
final _cleanups = <Future<void> Function()>[];

String _variable(String name) => Platform.environment[name] ?? (throw StateError('$name is not set'));

/// Runs a test, and then ends the rooms and processes that it has started.
Future<void> test(String name, FutureOr<void> Function() body) async {
  final before = _cleanups.length;
  try {
    await Future.sync(body).timeout(patience);
    print('ok    $name');
  } catch (e, trace) {
    print('FAIL  $name\n$e\n$trace');
    exitCode = 1;
  }
  await _cleanUp(before);
}

Future<void> _cleanUp(int keep) async {
  while (_cleanups.length > keep) {
    await _cleanups.removeLast()();
  }
}

void expect(Object? actual, Object? wanted) {
  final (got, want) = (encodeJson(actual), encodeJson(wanted));
  if (got != want) throw StateError('got $got, want $want');
}

/// Expects a [ConclaveException] with this code, whose message contains [cause].
Future<void> expectError(FutureOr<void> Function() call, String code, [String cause = '']) async {
  try {
    await call();
  } on ConclaveException catch (e) {
    if (e.code == code && e.message.contains(cause)) return;
    throw StateError('got $e, want $code with "$cause"');
  }
  throw StateError('got no error, want $code');
}

Future<void> until(FutureOr<bool> Function() condition) async {
  final watch = Stopwatch()..start();
  while (!await condition()) {
    if (watch.elapsed > patience * 0.9) throw TimeoutException('the condition was not met');
    await Future<void>.delayed(const Duration(milliseconds: 20));
  }
}

/// Runs a program that must succeed, and returns its output.
Future<String> run(String program, List<String> arguments, {String? directory, Map<String, String>? variables}) async {
  final result = await Process.run(program, arguments, workingDirectory: directory, environment: variables);
  if (result.exitCode != 0) throw StateError('$program $arguments has failed:\n${result.stdout}${result.stderr}');
  return result.stdout as String;
}

/// Starts a program that runs until the test ends.
Future<void> start(String program, List<String> arguments) async {
  final process = await Process.start(program, arguments);
  process.stdout.listen(stderr.add);
  process.stderr.listen(stderr.add);
  _cleanups.add(() async {
    process.kill();
    await process.exitCode;
  });
}

/// Returns a block of Dart code in a Markdown file, by default the first.
String dartBlock(String path, [int index = 0]) =>
    RegExp(r'```dart\n([^]*?)```').allMatches(File(path).readAsStringSync()).elementAt(index)[1]!;

/// Runs a program of the README, and returns its output.
Future<String> runReadme(Node node, int index) {
  final code = dartBlock('../README.md', index).replaceAll(defaultServer, node.url);
  return run(Platform.executable, [(File('.dart_tool/readme$index.dart')..writeAsStringSync(code)).path]);
}

/// Runs [tests] with a node, and stops it even after an uncaught error.
Future<void> withNode(Future<void> Function(Node node) tests) async {
  final done = Completer<void>();
  void begin() => Node.launch(['--cors-localhost']).then(tests).then(done.complete);
  runZonedGuarded(begin, (e, trace) {
    print('FAIL  uncaught error\n$e\n$trace');
    exitCode = 1;
    if (!done.isCompleted) done.complete();
  });
  await done.future;
  await _cleanUp(0);
  if (exitCode != 0) exit(exitCode);
}

/// A real node that forms a cluster by itself.
class Node {
  Node._(this.url, this.directory);

  final String url;
  final Directory directory;

  /// Starts a node. With [authority], it is reached over TLS.
  static Future<Node> launch(List<String> flags, {String? authority}) async {
    final directory = await Directory.systemTemp.createTemp('node');
    final sockets = [for (var i = 0; i < 2; i++) await ServerSocket.bind(InternetAddress.loopbackIPv4, 0)];
    final [http, peer] = [for (final socket in sockets) '127.0.0.1:${socket.port}'];
    await Future.wait(sockets.map((socket) => socket.close()));
    await start(conclave, [
      ...'serve --id n1 --bootstrap-expect 1 --log-level error --http $http --peer $peer'.split(' '),
      ...['--auth', 'none', '--development', '--data', '${directory.path}/data', ...flags],
    ]);
    final url = authority == null ? 'http://$http' : 'https://${http.replaceFirst('127.0.0.1', 'localhost')}';
    final client = HttpClient(
      context: authority == null ? null : (SecurityContext()..setTrustedCertificates(authority)),
    );
    await until(() async {
      try {
        final response = await (await client.getUrl(Uri.parse('$url/readyz'))).close();
        await response.drain<void>();
        return response.statusCode == 200;
      } on IOException {
        return false;
      }
    });
    client.close(force: true);
    return Node._(url, directory);
  }

  Future<void> breakLock(String room, String key) async {
    final client = HttpClient();
    final request = await client.deleteUrl(Uri.parse('$url/v1/rooms/$room/locks/default/$key?break=true'));
    await (await request.close()).drain<void>();
    client.close();
  }

  Future<ConclaveRoom> join(
    String name, {
    String? profile,
    String? ref,
    String Function()? token,
    ConclaveWatch watch = const ConclaveWatch(),
    bool observe = false,
    bool roundFractions = false,
    Duration? heartbeatTimeout,
    ConclaveConnector? connector,
  }) async {
    final room = await ConclaveRoom.join(
      name,
      servers: [url],
      profile: profile,
      ref: ref,
      token: token,
      watch: watch,
      observe: observe,
      roundFractions: roundFractions,
      heartbeatTimeout: heartbeatTimeout,
      connector: connector,
      timeout: patience,
    );
    _cleanups.add(room.leave);
    return room;
  }
}
