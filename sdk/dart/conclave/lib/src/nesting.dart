import 'dart:async';
import 'dart:developer';

import 'clock.dart';
import 'exception.dart';
import 'hub.dart';
import 'locks.dart';

// A function that awaits the lock that it holds would wait forever, but work that it has only started may queue for
// that lock. A zone tells that a call comes from the function. The stack trace tells whether the function awaits it,
// because after an await the VM lists the awaiters. On the web and in obfuscated builds it does not.

final _inside = Object();

/// The grants in whose functions the present code runs, or was started. The innermost is the first.
List<Grant> get enclosingGrants => Zone.current[_inside] as List<Grant>? ?? const [];

/// Runs the function of a lock. [refuseNesting] looks for this name.
@pragma('vm:never-inline')
Future<T> awaitLockFunction<T>(Grant grant, FutureOr<T> Function() function) async => await runZoned(
  function,
  zoneValues: {
    _inside: [grant, ...enclosingGrants.where((outer) => outer.isRunning)],
  },
);

/// Returns when [wait] has ended, and throws as soon as the function of [outer] awaits this call.
Future<void> refuseNesting(Grant outer, Future<void> wait, Hub hub) async {
  final depth = enclosingGrants.indexOf(outer);
  var tick = Completer<void>();
  var isOver = false;
  void wake() => tick.isCompleted ? null : tick.complete();
  wait.then((_) {}, onError: (Object _) {}).then((_) {
    isOver = true;
    wake();
  }).ignore();
  for (var checks = 0; !isOver && outer.isRunning; checks++) {
    final timer = after(checks == 0 ? 0 : 1000, wake);
    await tick.future;
    timer.cancel();
    tick = Completer();
    if (isOver || !outer.isRunning) return;
    if ('awaitLockFunction'.allMatches('${StackTrace.current}').length > depth) {
      throw badRequest('the lock "${outer.at.key}" is not reentrant, and its function awaits this call');
    }
    if (checks == 1) {
      final warning =
          'code from the function of the lock "${outer.at.key}" waits for it; the function must not await that';
      log(warning, name: 'conclave', level: 900);
      hub.emit(Topic.errors, ConclaveException('locked', warning));
    }
  }
}
