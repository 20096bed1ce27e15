import 'dart:async';
import 'dart:collection';

import 'draft.dart';
import 'exception.dart';
import 'json.dart';
import 'locks.dart';
import 'replica.dart';
import 'watch.dart';

/// A call in the queue of writes.
final class Write extends LinkedListEntry<Write> {
  Write({required this.build, this.conditional = false, this.guards = const []}) : request = null, leads = false;

  /// Creates a request that has to be sent alone.
  Write.alone(Json request)
    : request = encodeRequest(request),
      build = null,
      conditional = false,
      leads = true,
      guards = const [];

  /// Called before each attempt.
  final void Function(Draft)? build;
  final String? request;

  /// Whether it is built again after a conflict.
  bool conditional;

  /// The write is applied only while these locks are held.
  final List<Grant> guards;
  final done = Completer<Json>();

  /// Completes with [done], but never with an error, which would not reach a listener in another error zone.
  final ended = Completer<void>();

  /// Whether it must be the first of its batch.
  bool leads;
  Timer? deadline;
  int conflicts = 0;

  /// Whether a conflict has brought the local copy up to date since the call.
  bool isCaughtUp = false;

  /// Whether its deadline has passed during the attempt in flight.
  bool isOverdue = false;

  void finish({Json? ok, Object? error, StackTrace? trace}) {
    if (done.isCompleted) return;
    deadline?.cancel();
    if (list != null) unlink();
    error == null ? done.complete(ok ?? const {}) : done.completeError(error, trace);
    ended.complete();
  }
}

/// Writes that have waited together, as one request. The servers give each its own outcome.
final class Batch {
  Batch(this._replica, this._selection, this._maxWrites, this._lengthLeft, this._session);

  /// The servers' limit for one transaction.
  static const _maxConditions = 128;

  final Replica _replica;
  final Selection _selection;
  final int _maxWrites;
  int _lengthLeft;

  /// The session of an observer's local copy, outside of which the servers must not apply its writes.
  final String? _session;

  /// A transaction has no room for [_session] as a condition, so the request has to name it.
  var _isUnbound = false;
  final writes = <Write>[];

  /// The request of each write. There is none if the only write needs none.
  final _bodies = <String>[];
  final _operations = <Operation>[];

  /// Adds a write, or reports that it has to wait for the next batch. Only the first one can throw.
  bool add(Write write) {
    final follows = writes.isNotEmpty;
    if (follows && (write.leads || writes.length >= _maxWrites)) return false;
    if (follows && (_bodies.isEmpty || writes.first.request != null)) return false;
    final draft = Draft(_replica, _selection, _operations);
    final String? body;
    try {
      if (write.guards.map((grant) => grant.loss).nonNulls.firstOrNull case final loss?) throw loss;
      write.build?.call(draft);
      body = write.request ?? _body(write, draft);
    } catch (_) {
      // The function has seen writes that may still be refused, so it runs again after them.
      if (follows) return false;
      rethrow;
    } finally {
      draft.isOver = true;
    }
    _lengthLeft -= body?.length ?? 0;
    if (follows && (body == null || _lengthLeft < 0 || draft.undecided)) return false;
    writes.add(write);
    if (body != null) _bodies.add(body);
    _operations.addAll(draft.operations);
    return true;
  }

  String? _body(Write write, Draft draft) {
    // The first write of a batch has seen the outcomes of all earlier writes. If the local copy is also up to date, its
    // reads need no confirmation (W13).
    final isFinal = write.isCaughtUp && writes.isEmpty && draft.operations.isEmpty;
    final conditions = [
      for (final Grant(:at, :fence) in write.guards) {'store': at.store, 'key': at.key, 'fence': fence},
      if (!isFinal) ...draft.conditions,
    ].map(encodeJson).toList();
    _checkCounts(conditions.length - write.guards.length, write.guards.length, draft.operations.length);
    if (_session != null && draft.operations.isNotEmpty) {
      if (conditions.length < _maxConditions) {
        conditions.add(encodeJson({'session': _session}));
      } else {
        _isUnbound = true;
      }
    }
    final operations = draft.operations.map((operation) => operation.text);
    if (conditions.isEmpty && operations.length < 2) return operations.firstOrNull;
    return checkSize('{"do":"txn","if":[${conditions.join(',')}],"then":[${operations.join(',')}]}');
  }

  /// Says what a transaction's function has done too often. Each fence takes the place of a read.
  static void _checkCounts(int reads, int fences, int writes) {
    if (writes > _maxConditions) {
      throw badRequest('the function has made $writes writes, but may make at most $_maxConditions');
    }
    if (reads + fences > _maxConditions) {
      throw badRequest(
        'the function has read $reads keys or lists, but may read at most ${_maxConditions - fences}; '
        'read the keys with a prefix as one list',
      );
    }
  }

  /// Returns the request, or null if there is nothing to send.
  String? request() {
    final request = _bodies.length < 2 ? _bodies.firstOrNull : _combined();
    if (request == null || !_isUnbound) return request;
    return '{"session":${encodeJson(_session)},${request.substring(1)}';
  }

  String _combined() {
    final items = [
      for (final (i, body) in _bodies.indexed)
        writes[i].conditional ? '{"stop_unless_bound":true,${body.substring(1)}' : body,
    ];
    return '{"do":"writes","sums_only":true,"writes":[${items.join(',')}]}';
  }
}
