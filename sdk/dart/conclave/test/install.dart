import 'dart:io';

import 'package:conclave/conclave.dart';

import 'harness.dart';

String _program(String package) =>
    '''
import 'dart:io';
import 'package:$package/$package.dart';

Future<void> main(List<String> arguments) async {
  final [server, authority, token] = arguments;
  SecurityContext.defaultContext.setTrustedCertificates(authority);
  final room = await ConclaveRoom.join('secure', servers: [server], token: () => token, timeout: Duration(minutes: 3));
  await room.set('k', '$package');
  print('\${room['k']} by \${room.entry('k')?.by.user}');
  await room.leave();
}
''';

Future<void> testInstall(Node plain) => test('the packages install from git, and join with TLS and a token', () async {
  final directory = plain.directory.path;
  final authority = '$directory/ca.crt';
  final keys = '$directory/keys.yaml';
  File('$directory/secret').writeAsStringSync('a secret that only this test ever uses');
  File(keys).writeAsStringSync('keys: [{id: app, secret_file: $directory/secret}]');
  await run(conclave, ['cert', 'new', '--nodes', 'n1', '--out', directory]);
  final token = await run(conclave, [
    ...'token new --key app --user ada --role host --room secure --keys'.split(' '),
    keys,
  ]);
  final node = await Node.launch([
    '--cert',
    '$directory/n1.pem',
    '--auth',
    'jwt',
    '--keys',
    keys,
  ], authority: authority);

  final commit = (await run('git', ['rev-parse', 'HEAD'], directory: repository)).trim();
  String fromGit(String path) => '{git: {url: "file://$repository", ref: "$commit", path: sdk/dart/$path}}';
  for (final package in ['conclave', 'conclave_100ms']) {
    final app = (await plain.directory.createTemp('app')).path;
    File('$app/main.dart').writeAsStringSync(_program(package));
    File('$app/pubspec.yaml').writeAsStringSync(
      [
        'name: app',
        'environment: {sdk: ^3.8.0}',
        'dependencies: {$package: ${fromGit(package)}}',
        if (package != 'conclave') 'dependency_overrides: {hmssdk_flutter: ${fromGit('$package/test/stand_in')}}',
      ].join('\n'),
    );
    Future<String> dart(List<String> arguments) =>
        run(Platform.executable, arguments, directory: app, variables: {'PUB_CACHE': '$directory/pub'});
    await dart(['pub', 'get', '--offline']);
    expect(await dart(['main.dart', node.url, authority, token]), '$package by ada\n');
  }

  // This process does not trust the node's certificate authority yet.
  const short = Duration(seconds: 1);
  await expectError(() => ConclaveRoom.join('secure', servers: [node.url], timeout: short), 'unavailable', 'localhost');
  SecurityContext.defaultContext.setTrustedCertificates(authority);
  await expectError(() => node.join('secure'), 'unauthenticated', 'token');
  await expectError(() => node.join('secure', token: () => 'not a token'), 'unauthenticated', 'JSON Web Token');
  await expectError(() => node.join('another', token: () => token), 'forbidden');
});
