import 'dart:async';
import 'dart:collection';
import 'dart:math';

import 'draft.dart';
import 'exception.dart';
import 'json.dart';
import 'locks.dart';
import 'replica.dart';
import 'watch.dart';

/// The servers' limit for operations, and for conditions.
const _maxItems = 128;

/// In UTF-16 code units, so far below the limit of a request.
const _maxLength = 256 << 10;
const _anyNumber = 1 << 30;
const _limitsOfOneWrite = {'value_bytes', 'message_bytes', 'keys_per_store', 'session_bytes'};

/// A call in the queue of writes.
final class Write extends LinkedListEntry<Write> {
  Write({required this.build, this.collapses, this.conditional = false, this.leads = false, this.guards = const []})
    : request = null;

  /// Creates a request that cannot be part of a transaction.
  Write.alone(Json request)
    : request = encodeRequest(request),
      build = null,
      collapses = null,
      conditional = false,
      leads = true,
      guards = const [],
      company = 1;

  /// Called before each attempt.
  final void Function(Draft)? build;
  final String? request;
  final Object? collapses;
  final bool conditional;

  /// The write is applied only while these locks are held.
  final List<Grant> guards;
  final done = Completer<Json>();

  /// Completes with [done], but never with an error, which would not reach a listener in another error zone.
  final ended = Completer<void>();

  /// Whether it must be the first of its batch, and how many writes that batch may have.
  bool leads;
  int company = _anyNumber;
  Timer? deadline;
  int conflicts = 0;

  void finish({Json? ok, Object? error, StackTrace? trace}) {
    if (done.isCompleted) return;
    deadline?.cancel();
    if (list != null) unlink();
    error == null ? done.complete(ok ?? const {}) : done.completeError(error, trace);
    ended.complete();
  }
}

/// Writes that have waited together, as one transaction.
final class Batch {
  Batch(this._replica, this._selection);

  final Replica _replica;
  final Selection _selection;
  final writes = <Write>[];
  final _operations = <Operation>[];

  /// The write that each operation belongs to.
  final _owners = <Write>[];

  /// The operation of each write that reads nothing, even if a later one has replaced it.
  final _plain = <Write, Operation>{};
  var _conditions = <String>{};
  int _length = 0;
  int _company = _anyNumber;

  /// Adds a write, or reports that it has to wait for the next batch. Only the first one can throw.
  bool add(Write write) {
    final company = min(_company, write.company);
    if (writes.isNotEmpty && (write.leads || writes.length >= company)) return false;
    final draft = Draft(_replica, _selection, _operations);
    try {
      if (write.guards.map((grant) => grant.loss).nonNulls.firstOrNull case final loss?) throw loss;
      write.build?.call(draft);
    } catch (_) {
      // The function has seen writes that may still be refused, so it runs again after them.
      if (writes.isNotEmpty) return false;
      rethrow;
    } finally {
      draft.isOver = true;
    }
    final conditions = {
      ..._conditions,
      for (final Grant(:at, :fence) in write.guards) encodeJson({'store': at.store, 'key': at.key, 'fence': fence}),
      ...draft.conditions.map(encodeJson),
    };
    final replaces = write.collapses != null && write.collapses == writes.lastOrNull?.collapses;
    final count = _operations.length + draft.operations.length - (replaces ? 1 : 0);
    final added = draft.operations.fold(0, (sum, operation) => sum + operation.text.length);
    final length = _length + added - (replaces ? _operations.last.text.length : 0);
    final isFull = max(count, conditions.length) > _maxItems || length > _maxLength;
    if (writes.isNotEmpty && (isFull || draft.undecided)) return false;
    if (replaces) {
      _operations.removeLast();
      _owners.removeLast();
    }
    writes.add(write);
    if (draft.operations.length == 1 && !write.conditional) _plain[write] = draft.operations.first;
    _operations.addAll(draft.operations);
    _owners.addAll(draft.operations.map((_) => write));
    _conditions = conditions;
    _length = length;
    _company = company;
    return true;
  }

  /// Returns the request, or null if there is nothing to send.
  String? request() {
    if (_conditions.isEmpty && _operations.length < 2) return _operations.firstOrNull?.text ?? writes.first.request;
    final conditions = _conditions.isEmpty ? '' : '"if":[${_conditions.join(',')}],';
    return checkSize('{"do":"txn",$conditions"then":[${_operations.map((operation) => operation.text).join(',')}]}');
  }

  /// Returns the write for which the servers have refused the batch, if they say so.
  Write? culprit(ConclaveException refusal) => switch (_index(refusal)) {
    _ when writes.length == 1 => writes.first,
    final int index => _owners.elementAtOrNull(index),
    _ => null,
  };

  int? _index(ConclaveException refusal) =>
      refusal.details['index'] as int? ?? (_operations.length == 1 && _conditions.isEmpty ? 0 : null);

  /// Returns the writes that would certainly have had this refusal alone.
  ///
  /// The servers run the operations in order, so most refusals of one are what it gets after the writes before it.
  List<Write> condemned(ConclaveException refusal) {
    final index = _index(refusal);
    final isOfOneWrite = switch (refusal.code) {
      'limit_exceeded' => _limitsOfOneWrite.contains(refusal.details['limit']),
      // The servers may judge a condition without computing the values before it.
      'forbidden' => !const {'condition', 'exists'}.contains(refusal.details['reason']),
      'locked' || 'stale_fence' || 'wrong_type' || 'bad_request' => true,
      _ => false,
    };
    if (index == null || !isOfOneWrite || _owners.where((write) => write == _owners[index]).length > 1) return [];
    final Operation(:store, :key) = _operations[index];
    return [
      _owners[index],
      if (refusal.code == 'locked' && key != null)
        for (final MapEntry(key: write, value: operation) in _plain.entries)
          if (operation.store == store && operation.key == key && !operation.isFenced) write,
    ];
  }
}
