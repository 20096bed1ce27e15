import 'atomic.dart';
import 'draft.dart';
import 'json.dart';
import 'replica.dart';
import 'scope.dart';

/// What the function of `transact` reads and writes through.
///
/// Reads include the transaction's own writes. It commits only if everything that it has read is unchanged.
interface class ConclaveTransaction {
  ConclaveTransaction._(this._draft, this._store, this._fences);

  final Draft _draft;
  final String _store;
  final Map<Place, int> _fences;

  Place _at(String key) => (store: _store, key: key);

  /// Returns the same transaction for another store.
  ConclaveTransaction store(String name) => ConclaveTransaction._(_draft, name, _fences);

  /// Returns the value of [key], or null if it is absent.
  Object? operator [](String key) => get<Object?>(key);

  /// Like `[]`, but throws `wrong_type` if the value is not a [T].
  T? get<T>(String key) => _draft.read<T>(_at(key))?.value;

  /// Reports whether [key] exists.
  bool containsKey(String key) => _draft.read<Object?>(_at(key)) != null;

  /// Returns the values of all keys that start with [prefix]. A key that is added meanwhile is a conflict, too.
  Map<String, Object?> toMap([String prefix = '']) => _draft.readAll(_store, prefix);

  /// Writes [value]. With [ttl], the entry is deleted after that time.
  void set(String key, Object? value, {Duration? ttl}) =>
      _draft.write({...keyWrite('put', _at(key), _fences, ttl), 'value': _draft.restore(_at(key), value)});

  /// Deletes [key], if it exists.
  void delete(String key) => _draft.write(keyWrite('delete', _at(key), _fences));

  /// Deletes all keys that start with [prefix].
  void deletePrefix(String prefix) {
    checkPrefix(prefix);
    final fences = {
      for (final MapEntry(key: at, value: fence) in _fences.entries)
        if (at.store == _store && at.key.startsWith(prefix)) at.key: fence,
    };
    _draft.write({'do': 'delete', 'store': _store, 'prefix': prefix, if (fences.isNotEmpty) 'fences': fences});
  }

  /// Sends a message if the transaction commits. See `ConclaveRoom.send`.
  void send(String topic, Object? data, {List<String>? to, bool echo = false}) =>
      _draft.write(messageWrite(topic, data, to, echo));
}

/// The atomic operations of a transaction. They make it depend on nothing, and their keys cannot be read afterwards.
extension ConclaveOperations on ConclaveTransaction {
  /// See `ConclaveBounds.addWith`.
  void add(String key, num amount, {num? min, num? max, List<String>? path, Object? initial}) =>
      _compute('add', key, {'by': amount, ...atomicOptions(path, initial, min: min, max: max)});

  /// See `ConclaveBounds.appendWith`.
  void append(
    String key,
    List<Object?> items, {
    bool unique = false,
    int? maxLength,
    List<String>? path,
    Object? initial,
  }) =>
      _compute('append', key, {'values': items, ...atomicOptions(path, initial, maxLength: maxLength, unique: unique)});

  /// See `ConclaveBounds.removeWith`.
  void remove(String key, List<Object?> items, {List<String>? path, Object? initial}) =>
      _compute('remove', key, {'values': items, ...atomicOptions(path, initial)});

  /// See `ConclaveStore.update`.
  void update(String key, Map<String, Object?> fields) => _compute('update', key, {'value': fields});

  void _compute(String verb, String key, Json fields) =>
      _draft.write({...keyWrite(verb, _at(key), _fences), ...fields});
}

ConclaveTransaction newTransaction(Draft draft, String store, Map<Place, int> fences) =>
    ConclaveTransaction._(draft, store, fences);
