import 'clock.dart';

/// Counts the frames that the client cannot read. A resume may bring the same frame again.
final class UnreadableFrames {
  /// The close code for a frame that is too large.
  static const closeCode = 1009;
  static const snapshotAfter = 2, giveUpAfter = 5;
  static const _forgetAfter = 60000;

  int _count = 0;
  int _at = 0;
  int? _rev;

  /// Counts one more, and returns how many there were since the local copy has last advanced.
  int count(int? rev) {
    final isStuck = (rev == null || rev == _rev) && now() < _at + _forgetAfter;
    _count = isStuck ? _count + 1 : 1;
    _rev = rev;
    _at = now();
    return _count;
  }
}
