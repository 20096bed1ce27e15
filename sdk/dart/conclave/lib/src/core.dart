import 'dart:async';

import 'claim.dart';
import 'connection.dart';
import 'early.dart';
import 'hub.dart';
import 'lease.dart';
import 'locks.dart';
import 'replica.dart';
import 'watch.dart';
import 'writer.dart';

/// The parts of a room that its stores, locks and claims share.
final class Core {
  Core(this.hub, this.replica, this.connection, this.timeout, this.selection)
    : lease = Lease(connection, replica, hub),
      early = EarlyMessages(hub) {
    writer = Writer(connection, replica, selection, lease, hub);
    connection.onSessionLost = (error) {
      writer.failWaiting(error);
      lease.end();
    };
  }

  final Hub hub;
  final Replica replica;
  final Connection connection;
  final Selection selection;
  final Lease lease;
  final EarlyMessages early;
  late final Writer writer;
  late final locks = Locks(this);

  /// The keys that the application has used as claims.
  final claims = <Place>{};

  /// The deadline of each claim after its last `take`, and when it ends by this client's clock.
  final deadlines = <Place, ({DateTime expiry, int until})>{};

  /// The last write of each claim, while the servers may have applied it and the local copy does not show that.
  final sentClaims = <Place, SentClaim>{};

  /// The default time limit of a write.
  final Duration timeout;

  /// The fences that `lock` lends to all writes of their keys. A lost lock keeps its fence, so that its writes fail.
  final fences = <Place, int>{};

  /// The application has called `end`.
  bool endsSession = false;

  /// Whether the room has closed because somebody else has removed this peer or ended the session.
  bool get isShutOut => switch (writer.refusal?.code) {
    'forbidden' => true,
    'session_ended' => !endsSession,
    _ => false,
  };

  /// Waits for [work], but only for as long as the connection lasts.
  Future<void> whileConnected(Future<void> work) async {
    if (!connection.isConnected) return;
    final lost = Completer<void>();
    final stop = hub.on(Topic.status, (_) => lost.isCompleted ? null : lost.complete());
    await Future.any([work, lost.future]).whenComplete(stop);
  }
}
