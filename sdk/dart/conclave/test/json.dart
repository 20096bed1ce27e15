import 'package:conclave/conclave.dart';

import 'harness.dart';

Future<void> testJson() async {
  await test('numbers that would be rounded keep their digits', () {
    for (final text in ['12345678901234567891', '-9223372036854775809', '3.14159265358979323846', '1e400', '1E-400']) {
      expect(decodeJson(text) == ExactNumber(text), true);
      expect(encodeJson(decodeJson('{"a\\"$text":[$text,"\\\\",$text]}')), '{"a\\"$text":[$text,"\\\\",$text]}');
    }
  });

  await test('other numbers are int or double', () {
    const text = '[0,-1,1.50,1e3,1e-7,1.5e300,0.30000000000000004,100.000000000000000000,9223372036854775807]';
    final values = decodeJson(text) as List<Object?>;
    expect(values.every((value) => value is num), true);
    expect(values, [0, -1, 1.5, 1000.0, 1e-7, 1.5e300, 0.1 + 0.2, 100.0, 9223372036854775807]);
  });

  await test('half a surrogate pair is escaped', () => expect(encodeJson(decodeJson(r'"\ud83d"')), r'"\ud83d"'));

  await test('what JSON cannot hold is named', () async {
    final cycle = <Object?>[];
    cycle.add(cycle);
    await expectError(
      () => encodeJson({
        'a': [double.infinity],
      }),
      'bad_request',
      'Infinity',
    );
    await expectError(() => encodeJson([DateTime(2000)]), 'bad_request', 'DateTime');
    await expectError(() => encodeJson({1: 2}), 'bad_request', 'keys');
    await expectError(() => encodeJson(cycle), 'bad_request', 'itself');
    await expectError(() => ExactNumber('1,"do":"leave"'), 'bad_request', 'number');
  });
}
