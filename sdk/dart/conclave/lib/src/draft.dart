import 'digits.dart';
import 'exception.dart';
import 'json.dart';
import 'replica.dart';
import 'watch.dart';

/// An encoded write. It no longer changes with the value that the application has passed.
final class Operation {
  Operation(Json write)
    : text = encodeRequest(write),
      verb = write['do'] as String,
      store = write['store'] as String?,
      key = write['key'] as String?,
      setsEnd = write.containsKey('ttl_ms') || write.containsKey('bind'),
      _prefix = write['prefix'] as String?;

  final String text;
  final String verb;
  final String? store;
  final String? key;
  final String? _prefix;

  /// Whether it sets a deadline or a binding.
  final bool setsEnd;

  /// What a `put`, or the `patch` of a `change`, stores.
  Object? get value => switch (decodeJson(text) as Json) {
    {'ops': [final Json step]} => step['value'],
    final write => write['value'],
  };

  bool affects(Place at) => at.store == store && (_prefix == null ? at.key == key : at.key.startsWith(_prefix));

  bool overlaps(Place prefix) =>
      affects(prefix) || (prefix.store == store && (key ?? _prefix ?? '').startsWith(prefix.key));
}

/// One run of an application's function: what it has read, and what it wants to write.
final class Draft {
  Draft(this._replica, this._selection, this._earlier);

  final Replica _replica;
  final Selection _selection;

  /// The writes that are sent first. They may still be refused, so what is read of them becomes a condition.
  final List<Operation> _earlier;
  final _digits = Digits();
  final _read = <Place, Object?>{};
  final _keys = <Place, Json>{};
  final _expected = <Place, Json>{};
  final _lists = <Place, Json>{};
  final operations = <Operation>[];

  /// Whether the function needs a value that the servers have yet to compute for an earlier write.
  bool undecided = false;
  bool isOver = false;

  List<Json> get conditions => [
    for (final MapEntry(key: at, value: condition) in {..._keys, ..._expected}.entries)
      {'store': at.store, 'key': at.key, ...condition},
    ..._lists.values,
  ];

  /// Reports whether a write that is sent first may change a key.
  bool follows(Place at) => _earlier.any((operation) => operation.affects(at));

  /// Reports whether a key may have a deadline or a binding, whichever of the earlier writes are applied.
  bool mayEnd(Place at) =>
      (_replica.entry(at)?.expiresAt ?? _replica.entry(at)?.boundTo) != null ||
      _earlier.any((operation) => operation.setsEnd && operation.affects(at));

  /// Returns the value of a key after the writes so far, or null if the key is absent.
  ({T? value})? read<T>(Place at) {
    final found = _exact(_selection.checkKey(at));
    if (found == null) return null;
    final shown = castValue<T>(at.key, _replica.rounds ? roundFractions(found.value) : found.value);
    _digits.note(_read[at] = found.value, shown);
    return (value: shown);
  }

  ({Object? value})? _exact(Place at) {
    final last = [..._earlier, ...operations].where((operation) => operation.affects(at)).lastOrNull;
    if (last == null) {
      final entry = _replica.entry(at);
      if (!_lists.keys.any((list) => list.store == at.store && at.key.startsWith(list.key))) {
        _keys[at] = entry == null ? {'absent': true} : {'rev': entry.rev};
      }
      return entry == null ? null : (value: exactValue(entry));
    }
    if (last.verb != 'put' && last.verb != 'patch' && last.verb != 'delete') {
      if (operations.contains(last)) throw badRequest('"${at.key}" cannot be read after an atomic operation on it');
      _postpone();
    }
    final found = last.verb == 'delete' ? null : (value: last.value);
    if (!operations.contains(last)) _expected[at] = found == null ? {'absent': true} : {'value': found.value};
    return found;
  }

  Never _postpone() {
    undecided = true; // in case the function catches the exception
    throw badRequest('the function has to wait for an earlier write');
  }

  Map<String, Object?> readAll(String store, String prefix) {
    _selection.checkKey((store: store, key: '${checkPrefix(prefix)}*'));
    if (_earlier.any((operation) => operation.overlaps((store: store, key: prefix)))) _postpone();
    final entries = _replica.under(store, prefix);
    final rev = entries.fold(0, (rev, entry) => entry.rev > rev ? entry.rev : rev);
    _lists[(store: store, key: prefix)] = {'store': store, 'prefix': prefix, 'count': entries.length, 'max_rev': rev};
    final keys = {
      ...entries.map((entry) => entry.key),
      for (final Operation(store: written, :key) in operations)
        if (written == store && key != null && key.startsWith(prefix)) key,
    };
    return {
      for (final key in keys.toList()..sort())
        if (read<Object?>((store: store, key: key)) case final found?) key: found.value,
    };
  }

  /// Returns what to write for a value, so that numbers which were only read keep their digits.
  Object? restore(Place at, Object? value) => _digits.restore(at.key, value, _read[at]);

  /// Removes the condition on a key, for a write that carries it itself.
  Json? takeCondition(Place at) => _keys.remove(at);

  void write(Json write) {
    if (isOver) throw badRequest('the transaction is over; use it only inside its function');
    operations.add(Operation(write));
  }
}

/// Refuses a pattern. No key contains a `*`, so it would silently match nothing.
String checkPrefix(String prefix) =>
    prefix.contains('*') ? throw badRequest('"$prefix" is a pattern: pass a prefix, without "*"') : prefix;
