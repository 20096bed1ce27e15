import 'dart:math';

/// In characters a millisecond.
const _slowest = 8;
const _fastest = 128;

/// How fast requests reach the server. A ping waits behind them, so a thin link must not be taken for a dead one.
final class Uplink {
  int _rate = _slowest;

  void measure(int length, int took) => _rate = (length ~/ max(took, 1)).clamp(_slowest, _fastest);

  /// How long a request with several writes may be: what the link carries in two seconds.
  int get frameLength => 2000 * _rate;

  /// Returns how many milliseconds to allow for so many characters, even if the link has become half as fast.
  int timeFor(int length) => min(30000, length ~/ max(_slowest, _rate ~/ 2));
}
