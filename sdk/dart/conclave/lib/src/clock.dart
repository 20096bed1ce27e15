import 'dart:async';
import 'dart:math';

final _steady = Stopwatch()..start();
int _slept = 0;
int? _lastOffset;

/// Milliseconds on a clock that never goes back and also runs while the device sleeps.
///
/// A stopwatch stands still during sleep on some systems, so time that only the wall clock has seen is added to it.
int now() {
  final steady = _steady.elapsedMilliseconds;
  final offset = DateTime.now().millisecondsSinceEpoch - steady;
  final gap = offset - (_lastOffset ?? offset);
  if (gap > 1000) _slept += gap;
  _lastOffset = offset;
  return steady + _slept;
}

/// Starts a timer. Browsers fire at once above 2^31 ms, so longer delays are capped at 24 days.
Timer after(int ms, void Function() callback) => Timer(Duration(milliseconds: min(ms, 0x7fffffff)), callback);

final random = Random();

/// Returns a random pause in milliseconds, whose upper bound doubles with each attempt until it reaches [limit].
int backoff(int attempt, {required int base, required int limit}) =>
    random.nextInt(min(limit, base << min(attempt, 16)));

/// Returns 128 random bits as text.
String randomId() {
  final secure = Random.secure();
  return [for (var i = 0; i < 8; i++) secure.nextInt(0x10000).toRadixString(16).padLeft(4, '0')].join();
}

/// The servers' time, estimated from the fastest response that had it.
final class RoomClock {
  int _offset = 0;
  double _roundTrip = double.infinity;
  int _takenAt = 0;

  /// The samples on the present connection.
  int samples = 0;

  /// The round trip of the best sample, in milliseconds.
  int get roundTrip => _roundTrip.isFinite ? _roundTrip.round() : 0;

  DateTime get time => DateTime.fromMillisecondsSinceEpoch(now() + _offset, isUtc: true);

  /// Takes the time from a response, and reports whether another sample is worth a ping.
  bool sample(String serverTime, int sentAt) {
    const drift = 2e-4; // how fast a sample ages
    final receivedAt = now();
    if (receivedAt - sentAt < _roundTrip + drift * (receivedAt - _takenAt)) {
      _offset = DateTime.parse(serverTime).millisecondsSinceEpoch - (sentAt + receivedAt) ~/ 2;
      _roundTrip = (receivedAt - sentAt).toDouble();
      _takenAt = receivedAt;
    }
    return ++samples < 4 && _roundTrip > 500;
  }
}
