import 'dart:convert';

import 'clock.dart';
import 'exception.dart';

typedef Json = Map<String, Object?>;

/// A JSON number that neither `int` nor `double` can hold without rounding. It is written back with all its digits.
final class ExactNumber {
  /// Wraps the JSON text of a number. Throws a [ConclaveException] for any other text.
  ExactNumber(this.text) {
    if (_number.matchAsPrefix(text)?.end != text.length) throw badRequest('"$text" is not a JSON number');
  }

  /// The number as JSON text, for `BigInt.parse` or a decimal library.
  final String text;

  /// Returns the nearest double.
  double toDouble() => double.parse(text);

  @override
  bool operator ==(Object other) => other is ExactNumber && other.text == text;

  @override
  int get hashCode => text.hashCode;

  @override
  String toString() => text;
}

final _number = RegExp(r'-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?');
final _notSignificant = RegExp(r'^[-0.]+|[0.]*(?:[eE].*)?$|\.');
const _isWeb = identical(0, 0.0);

// dart:convert has no hook for the text of a number, so exact numbers pass through it as strings with this prefix.
final _marker = 'number-${randomId()}:';
final _marked = RegExp('"$_marker([^"]+)"');

/// Like `jsonDecode`, but a number that would be rounded becomes an [ExactNumber]. Lists and maps are unmodifiable.
Object? decodeJson(String text) => _freeze(jsonDecode(_markExactNumbers(text)));

/// Like `jsonEncode`, but it also takes [ExactNumber]s, and throws a [ConclaveException] for what JSON cannot hold.
String encodeJson(Object? value) {
  var hasExact = false;
  Object? convert(dynamic object) {
    if (object is! ExactNumber) return object.toJson();
    hasExact = true;
    return '$_marker$object';
  }

  try {
    final text = jsonEncode(value, toEncodable: convert);
    return hasExact ? text.replaceAllMapped(_marked, (match) => match[1]!) : text;
  } on JsonUnsupportedObjectError catch (error) {
    var e = error;
    while (e.cause is JsonUnsupportedObjectError) {
      e = e.cause as JsonUnsupportedObjectError;
    }
    final object = e.unsupportedObject;
    final what = switch (object) {
      _ when e is JsonCyclicError => 'a value that contains itself',
      num() => '$object',
      Map() => 'a map whose keys are not strings',
      _ => 'a ${object.runtimeType} without a working toJson method',
    };
    throw badRequest('$what cannot be written as JSON');
  }
}

/// Encodes a request, and refuses one that is so large that the servers would end the room.
String encodeRequest(Json request) => checkSize(encodeJson(request));

String checkSize(String text) {
  const max = 2 << 20;
  const roomForId = 32;
  if (text.length * 3 + roomForId > max && utf8.encode(text).length + roomForId > max) {
    throw const ConclaveException('limit_exceeded', 'a request can have at most 2 MiB', details: {'max': max});
  }
  return text;
}

/// Compares two decoded values.
bool jsonEquals(Object? a, Object? b) => switch ((a, b)) {
  _ when identical(a, b) => true,
  (final List<Object?> a, final List<Object?> b) =>
    a.length == b.length && a.indexed.every((item) => jsonEquals(item.$2, b[item.$1])),
  (final Json a, final Json b) =>
    a.length == b.length && a.keys.every((key) => b.containsKey(key) && jsonEquals(a[key], b[key])),
  _ => a == b,
};

Object? _freeze(Object? value) => switch (value) {
  String() when value.startsWith(_marker) => ExactNumber(value.substring(_marker.length)),
  List() => List<Object?>.unmodifiable(value.map(_freeze)),
  Json() => Json.unmodifiable(value.map((key, item) => MapEntry(key, _freeze(item)))),
  _ => value,
};

String _markExactNumbers(String text) {
  const quote = 0x22, backslash = 0x5c, minus = 0x2d, zero = 0x30, nine = 0x39;
  final result = StringBuffer();
  var copied = 0;
  var inString = false;
  for (var i = 0; i < text.length; i++) {
    final unit = text.codeUnitAt(i);
    if (unit == quote) {
      inString = !inString;
    } else if (inString) {
      if (unit == backslash) i++;
    } else if (unit == minus || (unit >= zero && unit <= nine)) {
      final number = _number.matchAsPrefix(text, i)?[0];
      if (number == null) break; // jsonDecode reports it
      if (!_fits(number)) {
        result.write('${text.substring(copied, i)}"$_marker$number"');
        copied = i + number.length;
      }
      i += number.length - 1;
    }
  }
  return copied == 0 ? text : '$result${text.substring(copied)}';
}

/// Reports whether a number keeps its value when it is decoded and encoded again.
bool _fits(String number) {
  if (!number.contains('e') && !number.contains('E')) {
    if (number.length <= 15) return true;
    if (!number.contains('.')) {
      final value = int.tryParse(number);
      return value != null && (!_isWeb || value.abs() <= 9007199254740991);
    }
  }
  String digits(String text) => text.replaceAll(_notSignificant, '');
  return number.length < 100 && digits('${double.parse(number)}') == digits(number);
}
