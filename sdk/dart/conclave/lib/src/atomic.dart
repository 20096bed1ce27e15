import 'json.dart';

/// Returns the options of an atomic operation that are set, as fields of its request.
Json atomicOptions(List<String>? path, Object? initial, {num? min, num? max, int? maxLength, bool unique = false}) =>
    {'path': path, 'initial': initial, 'min': min, 'max': max, 'max_length': maxLength, if (unique) 'unique': true}
      ..removeWhere((_, value) => value == null);
