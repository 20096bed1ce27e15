import 'dart:collection';

import 'exception.dart';
import 'json.dart';

/// For each list or map that [roundFractions] has made, the one that it was made from.
final _originals = Expando<Object>();

/// Replaces the [ExactNumber]s that are not integers by the nearest doubles. Without any, it returns [value] itself.
Object? roundFractions(Object? value) {
  var changed = false;
  Object? round(Object? item) {
    final rounded = roundFractions(item);
    changed |= !identical(rounded, item);
    return rounded;
  }

  final Object copy;
  switch (value) {
    case ExactNumber() when _isFraction(value):
      return value.toDouble();
    case List<Object?>():
      copy = List<Object?>.unmodifiable(value.map(round));
    case Json():
      copy = Json.unmodifiable(value.map((name, item) => MapEntry(name, round(item))));
    default:
      return value;
  }
  if (!changed) return value;
  _originals[copy] = value;
  return copy;
}

/// Returns an object as it was before [roundFractions].
Json unrounded(Json object) => _originals[object] as Json? ?? object;

bool _isFraction(ExactNumber number) => number.text.contains(RegExp('[.eE]')) && number.toDouble().isFinite;

/// Returns a value as a [T], or throws `wrong_type`.
T? castValue<T>(String key, Object? value) {
  if (value is T?) return value;
  // JSON has one type of number, and other languages write 2 for 2.0, or the reverse.
  if (value is num && value.abs() <= 9007199254740991) {
    final Object other = value is double && value == value.roundToDouble() ? value.toInt() : value.toDouble();
    if (other case final T converted) return converted;
  }
  // Only a caller who asks for a double gets a rounded integer.
  if (value is ExactNumber && (<T>[] is List<double?> || (_isFraction(value) && <T>[] is! List<int?>))) {
    if (value.toDouble() case final T nearest when value.toDouble().isFinite) return nearest;
  }
  throw ConclaveException('wrong_type', 'the value of "$key" is not of type $T', details: {'key': key});
}

/// Gives the numbers that a function has read as doubles, and has not changed, their digits back.
final class Digits {
  /// The numbers that the function has seen as each double.
  final _seen = <double, Set<Object>>{};
  bool _rounded = false;

  /// Records that the function sees [exact] as [shown].
  void note(Object? exact, Object? shown) {
    _rounded |= !identical(exact, shown) && exact is! num;
    switch ((exact, shown)) {
      case (final Object exact, final double shown):
        (_seen[shown] ??= {}).add(exact);
      case (final List<Object?> exact, final List<Object?> shown):
        for (final (i, item) in exact.indexed) {
          note(item, shown[i]);
        }
      case (final Json exact, final Json shown):
        exact.forEach((name, item) => note(item, shown[name]));
    }
  }

  /// Returns what to write for [value], which replaces [old].
  Object? restore(String key, Object? value, Object? old) =>
      _rounded ? _restore(key, decodeJson(encodeJson(value)), old) : value;

  Object? _restore(String key, Object? value, Object? old) {
    switch (value) {
      case num() when old is ExactNumber && old.toDouble() == value && _seen[value]?.contains(old) == true:
        return old;
      case double() when value != old && value is! int: // on the web, an integer is both
        final candidates = _seen[value] ?? {value};
        if (candidates.length == 1) return candidates.first;
        final message = 'the value of "$key" has several numbers that round to $value, and one of them has moved';
        throw ConclaveException('wrong_type', message, details: {'key': key});
      case Json():
        return value.map((name, item) => MapEntry(name, _restore(key, item, old is Json ? old[name] : null)));
      case List<Object?>():
        final unchanged = <String, Queue<Object?>>{};
        for (final item in old is List<Object?> ? old : const <Object?>[]) {
          (unchanged[encodeJson(roundFractions(item))] ??= Queue()).add(item);
        }
        return [
          for (final item in value)
            switch (unchanged[encodeJson(item)]) {
              final items? when items.isNotEmpty => _restore(key, item, items.removeFirst()),
              _ => _restore(key, item, null),
            },
        ];
      default:
        return value;
    }
  }
}
