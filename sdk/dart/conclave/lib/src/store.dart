import 'dart:async';

import 'claim.dart';
import 'core.dart';
import 'exception.dart';
import 'json.dart';
import 'locks.dart';
import 'model.dart';
import 'replica.dart';
import 'tally.dart';

/// A set of keys with JSON values. A room is its own default store.
///
/// Reads use the local copy and never wait. Writes take effect in the order of the calls, and the local copy has a
/// write when its future completes. A write that fails throws a [ConclaveException]. Its `timeout` replaces the room's.
///
/// If the room watches only some keys, whatever needs the local copy of another key throws `bad_request`.
base class ConclaveStore {
  /// For the package's own use. Applications call `ConclaveRoom.store`.
  ConclaveStore.internal(this._core, this._store);

  final Core _core;
  final String _store;
  late final _locks = Locks(_core);
  final _claims = <String, ConclaveClaim>{};

  Place _at(String key) => (store: _store, key: key);

  Place _watched(String key) => _core.selection.checkKey(_at(key));

  /// Returns the value of [key], or null if it is absent. Lists and maps are unmodifiable.
  Object? operator [](String key) => entry(key)?.value;

  /// Returns the entry of [key]. Unlike `[]`, it distinguishes the value null from an absent key.
  ConclaveEntry? entry(String key) => _core.replica.entry(_watched(key));

  /// Returns all watched keys with their values.
  Map<String, Object?> toMap() =>
      _core.replica.store(_core.selection.checkStore(_store)).map((key, entry) => MapEntry(key, entry.value));

  /// The current value of [key], and then every change. The same key returns the same stream.
  ///
  /// A paused listener skips to the latest value. The stream ends when the room is closed.
  Stream<Object?> watch(String key) => _core.hub.state((value: _watched(key)), [_at(key)], () => this[key], jsonEquals);

  /// Like [watch], but with the entry, and also for a write that leaves the value as it was.
  Stream<ConclaveEntry?> watchEntry(String key) =>
      _core.hub.state((entry: _watched(key)), [_at(key)], () => entry(key), (a, b) => a?.rev == b?.rev);

  /// Like [watch], but for the whole store.
  Stream<Map<String, Object?>> watchAll() =>
      _core.hub.state((all: _core.selection.checkStore(_store)), [(store: _store)], toMap, jsonEquals);

  /// The counts by value of the keys under [prefix], and then every change. The keys need not be watched.
  ///
  /// The value is null while the policy hides the counts. If the servers refuse the tally, the stream ends with the
  /// error. The same prefix returns the same stream.
  Stream<ConclaveTally?> tally(String prefix) {
    final request = encodeRequest({'do': 'tally', 'store': _store, 'prefix': prefix});
    return _core.hub.stream((tally: request), (out) => TallyFeed(_core, request, out).start());
  }

  /// Reads [key] from the servers. The result includes every write that anybody completed before the call.
  Future<ConclaveEntry?> fetch(String key, {Duration? timeout}) async {
    final request = encodeRequest({'do': 'get', 'store': _store, 'key': key});
    final entry = (await _core.writer.add(() => request, timeout ?? _core.timeout))['entry'];
    return entry is Json ? ConclaveEntry.fromJson(entry) : null;
  }

  /// Writes [value], which is anything that `jsonEncode` accepts.
  ///
  /// If several calls for one key wait next to each other in the queue, only the last value is sent.
  Future<void> set(String key, Object? value, {Duration? timeout}) => _write('put', key, {'value': value}, timeout);

  /// Deletes [key], if it exists.
  Future<void> delete(String key, {Duration? timeout}) => _write('delete', key, {}, timeout);

  /// Sets these [fields] of an object and keeps its other fields. The servers merge them, so no update is lost.
  Future<void> update(String key, Map<String, Object?> fields, {Duration? timeout}) =>
      _write('update', key, {'value': fields}, timeout);

  /// Appends [items] to a list. With [unique], it leaves out those that the list already has.
  Future<void> append(String key, List<Object?> items, {bool unique = false, Duration? timeout}) =>
      _write('append', key, {'values': items, if (unique) 'unique': true}, timeout);

  /// Removes all items from a list that equal one of [items].
  Future<void> remove(String key, List<Object?> items, {Duration? timeout}) =>
      _write('remove', key, {'values': items}, timeout);

  /// Adds [amount] to a number. An absent key counts as 0.
  Future<void> add(String key, num amount, {Duration? timeout}) => _write('add', key, {'by': amount}, timeout);

  /// Replaces the value with what [compute] makes of it, by compare-and-set, and returns the new value.
  ///
  /// [compute] gets null for an absent key. It runs again after a conflict, so it must have no side effects. If the
  /// current value is not a [T], the call fails with `wrong_type`.
  Future<T> change<T>(String key, T Function(T? current) compute, {Duration? timeout}) async {
    _watched(key);
    final request = _request('put', key);
    late T result;
    String build() {
      final current = entry(key);
      result = compute(_cast<T>(key, current?.value));
      final condition = current == null ? {'absent': true} : {'rev': current.rev};
      return encodeRequest({...request, 'value': result, 'if': condition});
    }

    await _core.writer.add(build, timeout ?? _core.timeout, conditional: true);
    return result;
  }

  /// Waits for the lock of [key], runs [body], and releases the lock. Locks are not reentrant.
  ///
  /// While [body] runs, this room's writes of [key] carry the lock's fence, so they fail with `stale_fence` once the
  /// lock is lost. Dart cannot interrupt [body]: long work should watch [ConclaveLock.lost].
  ///
  /// The wait ends with `lock_timeout` after [wait] (a day at most), or when [cancel] completes. If [wait] is zero, a
  /// lock that is taken fails with `locked`.
  Future<T> lock<T>(
    String key,
    FutureOr<T> Function(ConclaveLock lock) body, {
    Duration? wait,
    Future<void>? cancel,
  }) async => _locks.run(_watched(key), body, wait, cancel);

  /// Returns the claim on [key], without taking it.
  ConclaveClaim claim(String key) => _claims[key] ??= newClaim(_core, _watched(key));

  Json _request(String verb, String key) => {'do': verb, 'store': _store, 'key': key, 'fence': ?_core.fences[_at(key)]};

  Future<void> _write(String verb, String key, Json fields, Duration? timeout) async {
    final request = encodeRequest({..._request(verb, key), ...fields});
    final collapses = verb == 'put' ? (_at(key), _core.fences[_at(key)]) : null;
    await _core.writer.add(() => request, timeout ?? _core.timeout, collapses: collapses);
  }
}

T? _cast<T>(String key, Object? value) {
  if (value is T?) return value;
  // JSON has one type of number, and other languages write 2 for 2.0, or the reverse.
  if (value is num && value.abs() <= 9007199254740991) {
    final Object other = value is double && value == value.roundToDouble() ? value.toInt() : value.toDouble();
    if (other case final T converted) return converted;
  }
  throw ConclaveException('wrong_type', 'the value of "$key" is not of type $T', details: {'key': key});
}
