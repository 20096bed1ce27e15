import 'dart:async';

import 'atomic.dart';
import 'batch.dart';
import 'claim.dart';
import 'core.dart';
import 'digits.dart';
import 'exception.dart';
import 'json.dart';
import 'locks.dart';
import 'model.dart';
import 'replica.dart';
import 'scope.dart';
import 'tally.dart';
import 'transaction.dart';

/// What the function of [ConclaveStore.tryChange] can return in place of a value.
enum ConclaveChange {
  /// Deletes the key.
  delete,

  /// Writes nothing.
  keep,
}

/// A set of keys with JSON values. A room is its own default store.
///
/// Reads use the local copy and never wait. Writes take effect in the order of the calls, and the local copy has a
/// write when its future completes. A write that fails throws a [ConclaveException]. Its `timeout` replaces the room's.
/// With `ttl`, the entry is deleted after that time.
///
/// If the room watches only some keys, whatever needs the local copy of another key throws `bad_request`.
class ConclaveStore {
  /// For the package's own use. Applications call `ConclaveRoom.store`.
  ConclaveStore.internal(this._scope, this._store);

  final Scope _scope;
  final String _store;
  final _claims = <String, ConclaveClaim>{};

  Core get _core => _scope.core;

  Place _at(String key) => (store: _store, key: key);

  Place _watched(String key) => _core.selection.checkKey(_at(key));

  /// Returns the value of [key], or null if it is absent. Lists and maps are unmodifiable.
  Object? operator [](String key) => entry(key)?.value;

  /// Like `[]`, but throws `wrong_type` if the value is not a [T]. As a `double`, any number is rounded to the nearest.
  T? get<T>(String key) => castValue<T>(key, this[key]);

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
  Stream<ConclaveTally?> tally(String prefix) => _tally(prefix, null);

  /// Like [tally], but counts by what follows [prefix] and one segment: under `up/`, `up/ada/q7` counts for `q7`.
  Stream<ConclaveTally?> tallyItems(String prefix) => _tally(prefix, 'item');

  Stream<ConclaveTally?> _tally(String prefix, String? by) {
    final request = encodeRequest({'do': 'tally', 'store': _store, 'prefix': prefix, 'by': ?by});
    return _core.hub.stream((tally: request), (out) => TallyFeed(_core, request, out).start());
  }

  /// Reads [key] from the servers. The result includes every write that anybody completed before the call.
  Future<ConclaveEntry?> fetch(String key, {Duration? timeout}) async {
    final request = Write.alone({'do': 'get', 'store': _store, 'key': key});
    final entry = (await _core.writer.add(request, timeout ?? _core.timeout))['entry'];
    return entry is Json ? ConclaveEntry.fromJson(entry) : null;
  }

  /// Writes [value], which is anything that `jsonEncode` accepts.
  Future<void> set(String key, Object? value, {Duration? ttl, Duration? timeout}) =>
      _write('put', key, {'value': value}, timeout, ttl);

  /// Deletes [key], if it exists.
  Future<void> delete(String key, {Duration? timeout}) => _write('delete', key, {}, timeout);

  /// Sets these [fields] of an object and keeps its other fields. The servers merge them, so no update is lost.
  Future<void> update(String key, Map<String, Object?> fields, {Duration? ttl, Duration? timeout}) =>
      _write('update', key, {'value': fields}, timeout, ttl);

  /// Appends [items] to a list. With [unique], it leaves out those that the list already has.
  Future<void> append(String key, List<Object?> items, {bool unique = false, Duration? ttl, Duration? timeout}) =>
      _write('append', key, {'values': items, if (unique) 'unique': true}, timeout, ttl);

  /// Removes all items from a list that equal one of [items].
  Future<void> remove(String key, List<Object?> items, {Duration? ttl, Duration? timeout}) =>
      _write('remove', key, {'values': items}, timeout, ttl);

  /// Adds [amount] to a number. An absent key counts as 0.
  Future<void> add(String key, num amount, {Duration? ttl, Duration? timeout}) =>
      _write('add', key, {'by': amount}, timeout, ttl);

  /// Replaces the value with what [compute] makes of it, by compare-and-set, and returns the new value.
  ///
  /// [compute] gets null for an absent key. It runs again after a conflict, so it must have no side effects. If the
  /// current value is not a [T], the call fails with `wrong_type`.
  ///
  /// The entry keeps its binding, and its deadline unless [ttl] sets a new one.
  Future<T> change<T>(String key, T Function(T? current) compute, {Duration? ttl, Duration? timeout}) async =>
      await _change<T>(key, compute, ttl, timeout) as T;

  /// Like [change], but [compute] may also return [ConclaveChange.delete] or [ConclaveChange.keep].
  ///
  /// It returns the value that the key has afterwards, or null if the key is absent. Unless [T] is nullable, a [compute]
  /// that returns null or nothing is refused with `bad_request`.
  Future<T?> tryChange<T>(String key, Object? Function(T? current) compute, {Duration? ttl, Duration? timeout}) async {
    Object? checked(T? current) => switch (compute(current)) {
      final ConclaveChange action => action,
      null when null is! T => throw badRequest(
        'the function of tryChange has returned null for "$key"; return the new value, ConclaveChange.keep or '
        'ConclaveChange.delete. To store null, use set or a nullable type',
      ),
      final value => castValue<T>(key, value),
    };
    return await _change<T>(key, checked, ttl, timeout) as T?;
  }

  Future<Object?> _change<T>(String key, Object? Function(T?) compute, Duration? ttl, Duration? timeout) async {
    final (at, fences) = (_watched(key), _scope.fences);
    Object? result;
    await _scope.attempt((draft) {
      final found = draft.read<T>(at);
      final current = found?.value;
      switch (result = compute(current)) {
        case ConclaveChange.keep:
          result = current;
        case ConclaveChange.delete:
          result = null;
          draft.write({...keyWrite('delete', at, fences), 'if': ?draft.takeCondition(at)});
        case final value when found != null && draft.mayEnd(at): // a put would clear the deadline and the binding
          final step = {'op': 'replace', 'path': '', 'value': draft.restore(at, value)};
          draft.write({
            ...keyWrite('patch', at, fences, ttl),
            'ops': [step],
            'if': ?draft.takeCondition(at),
          });
        case final value:
          final put = keyWrite('put', at, fences, ttl);
          draft.write({...put, 'value': draft.restore(at, value), 'if': ?draft.takeCondition(at)});
      }
    }, timeout);
    return result;
  }

  /// Applies the writes of [body] together or not at all, and returns its result.
  ///
  /// [body] reads the local copy, and must not be async. It runs again if something that it has read has changed, so
  /// it must have no side effects. If that goes on until the timeout, the call fails with `conflict`.
  Future<T> transact<T>(T Function(ConclaveTransaction tx) body, {Duration? timeout}) async {
    final fences = _scope.fences;
    late T result;
    await _scope.attempt((draft) {
      if (result = body(newTransaction(draft, _store, fences)) case final Future<Object?> future) {
        future.ignore();
        throw badRequest('the function of transact must not be async');
      }
      if (isLazy(result)) throw badRequest('the function of transact must not be a generator');
    }, timeout);
    return result;
  }

  /// Waits for the lock of [key], runs [body] with a handle to write through, and releases the lock.
  ///
  /// If the lock is lost, the handle's writes and this call fail with `stale_fence`. Dart cannot interrupt [body], so
  /// long work should watch [ConclaveLock.lost]. Locks are not reentrant. A stream or iterable that [body] returns, as
  /// with `async*` or `sync*`, would run without the lock and is refused, so consume it inside [body].
  ///
  /// The wait ends with `lock_timeout` after [wait], or when [cancel] completes. If [wait] is zero, a lock that is
  /// taken fails with `locked`.
  Future<T> fenced<T>(
    String key,
    FutureOr<T> Function(ConclaveFenced held) body, {
    Duration? wait,
    Future<void>? cancel,
  }) async {
    _scope.check();
    FutureOr<T> run(Grant grant) => body(ConclaveFenced._(_scope.under(grant), _store, grant));
    return _core.locks.run(_watched(key), run, wait, cancel, fenced: true);
  }

  /// Like [fenced], but without a handle: all of this room's writes of [key] carry the fence, and no other key is
  /// protected. It also fails with `stale_fence` if the lock is lost.
  Future<T> lock<T>(
    String key,
    FutureOr<T> Function(ConclaveLock lock) body, {
    Duration? wait,
    Future<void>? cancel,
  }) async => _core.locks.run(_watched(key), body, wait, cancel, fenced: false);

  /// Returns the claim on [key], without taking it.
  ConclaveClaim claim(String key) => _claims[key] ??= newClaim(_scope, _watched(key));

  Future<void> _write(String verb, String key, Json fields, Duration? timeout, [Duration? ttl]) {
    final write = keyWrite(verb, _at(key), _scope.fences, ttl);
    return _scope.write({...write, ...fields}, timeout);
  }
}

/// Atomic operations with bounds and fields.
///
/// `path` names a field in nested objects, and `initial` is what an absent key counts as. A result beyond a bound fails
/// with `conflict` and the reason `bound`. A path or a bound needs the `read` permission.
extension ConclaveBounds on ConclaveStore {
  /// Like [add], with more options.
  Future<void> addWith(
    String key,
    num amount, {
    num? min,
    num? max,
    List<String>? path,
    Object? initial,
    Duration? ttl,
    Duration? timeout,
  }) => _write('add', key, {'by': amount, ...atomicOptions(path, initial, min: min, max: max)}, timeout, ttl);

  /// Like [append], with more options.
  Future<void> appendWith(
    String key,
    List<Object?> items, {
    bool unique = false,
    int? maxLength,
    List<String>? path,
    Object? initial,
    Duration? ttl,
    Duration? timeout,
  }) => _write(
    'append',
    key,
    {'values': items, ...atomicOptions(path, initial, maxLength: maxLength, unique: unique)},
    timeout,
    ttl,
  );

  /// Like [remove], with more options.
  Future<void> removeWith(
    String key,
    List<Object?> items, {
    List<String>? path,
    Object? initial,
    Duration? ttl,
    Duration? timeout,
  }) => _write('remove', key, {'values': items, ...atomicOptions(path, initial)}, timeout, ttl);
}

/// A store whose writes, to any key, are applied only while a lock is held. Otherwise they fail with `stale_fence`.
interface class ConclaveFenced extends ConclaveStore implements ConclaveLock {
  ConclaveFenced._(super.scope, super.store, this._grant) : super.internal();

  final Grant _grant;

  @override
  int get fence => _grant.fence;

  @override
  Future<ConclaveException> get lost => _grant.lost;

  @override
  bool get isHeld => _grant.isHeld;

  /// Returns another store of the room, under the same lock.
  ConclaveFenced store(String name) => ConclaveFenced._(_scope, name, _grant);

  /// Sends a message, under the lock. See `ConclaveRoom.send`.
  Future<void> send(String topic, Object? data, {List<String>? to, bool echo = false, Duration? timeout}) =>
      _scope.write(messageWrite(topic, data, to, echo), timeout);
}
