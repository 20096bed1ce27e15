import 'batch.dart';
import 'core.dart';
import 'draft.dart';
import 'exception.dart';
import 'json.dart';
import 'locks.dart';
import 'replica.dart';

/// What the client itself throws inside an application's function.
const _ownCodes = {'bad_request', 'wrong_type', 'limit_exceeded'};

/// The locks under which a store writes.
final class Scope {
  Scope(this.core, [this._guards = const []]);

  final Core core;
  final List<Grant> _guards;

  Scope under(Grant grant) => Scope(core, [..._guards, grant]);

  /// The fences that writes of locked keys carry now.
  Map<Place, int> get fences => {...core.fences, for (final grant in _guards) grant.at: grant.fence};

  /// Throws `stale_fence` unless all locks are still held.
  void check() {
    for (final grant in _guards) {
      grant.check();
    }
  }

  /// Queues a write that does not depend on the local copy.
  Future<void> write(Json write, Duration? timeout) async {
    final operation = Operation(write);
    check();
    final call = Write(build: (draft) => draft.operations.add(operation), guards: _guards);
    await core.writer.add(call, timeout ?? core.timeout);
  }

  /// Like [attempt], but [build] returns whether a conflict is a reason to build the write again.
  Future<void> decide(bool Function(Draft) build, Duration? timeout) async {
    check();
    late final Write call;
    call = Write(build: (draft) => call.conditional = build(draft), guards: _guards);
    await core.writer.add(call, timeout ?? core.timeout);
  }

  /// Queues a write that is built again after a conflict.
  ///
  /// The application's function may fail only because the local copy is outdated. So a failed run sends its reads
  /// without its writes.
  Future<void> attempt(void Function(Draft) build, Duration? timeout) async {
    check();
    (Object, StackTrace)? failure;
    void run(Draft draft) {
      failure = null;
      try {
        build(draft);
      } catch (error, trace) {
        if ((error is ConclaveException && _ownCodes.contains(error.code)) || draft.conditions.isEmpty) rethrow;
        failure = (error, trace);
        draft.operations.clear();
      }
    }

    try {
      await core.writer.add(Write(build: run, conditional: true, guards: _guards), timeout ?? core.timeout);
    } on ConclaveException {
      if (failure == null) rethrow;
    }
    if (failure case (final error, final trace)) Error.throwWithStackTrace(error, trace);
  }
}

Json keyWrite(String verb, Place at, Map<Place, int> fences, [Duration? ttl]) => {
  'do': verb,
  'store': at.store,
  'key': at.key,
  'fence': ?fences[at],
  if (ttl != null) 'ttl_ms': (ttl.inMicroseconds / 1000).ceil(),
};

Json messageWrite(String topic, Object? data, List<String>? to, bool echo) => {
  'do': 'send',
  'topic': topic,
  'data': data,
  if (to != null) 'to': {'peers': to},
  if (echo) 'echo': true,
};
