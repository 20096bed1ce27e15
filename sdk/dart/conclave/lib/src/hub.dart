import 'dart:async';

/// What listeners can wait for, apart from single keys, stores and message topics.
enum Topic { status, peers, locks, snapshot, presence, lease, errors, peerCount, tally, unkeptMessage, closing }

/// Passes notifications between the parts of a room, and to the application's streams.
///
/// The package's own listeners run synchronously. The application's run later, so they cannot disturb the room.
final class Hub {
  final _listeners = <Object, Set<void Function(Object?)>>{};
  final _controllers = <MultiStreamController<Object?>>{};
  final _streams = <Object, Stream<Object?>>{};
  bool _closed = false;

  /// Registers a listener, and returns the function that removes it.
  void Function() on(Object topic, void Function(Object? event) listener) {
    final listeners = _listeners.putIfAbsent(topic, () => {})..add(listener);
    return () {
      if (listeners.remove(listener) && listeners.isEmpty) _listeners.remove(topic);
    };
  }

  void emit(Object topic, [Object? event]) {
    for (final listener in [...?_listeners[topic]]) {
      listener(event);
    }
  }

  /// Returns the stream of all events of a topic.
  Stream<T> events<T>(Object topic) => stream(topic, (out) => [on(topic, (event) => out.add(event as T))]);

  /// Returns a stream that starts with the current value, and reads it again after each event of [topics].
  ///
  /// Nothing is buffered for a paused listener: it gets the latest value when it resumes.
  Stream<T> state<T>(Object name, List<Object> topics, T Function() read, [bool Function(T, T)? same]) =>
      stream(name, (out) {
        var last = read();
        out.add(last);
        void refresh() {
          final value = read();
          if (out.isClosed || (same?.call(last, value) ?? last == value)) return;
          out.add(last = value);
        }

        var paused = false;
        out.onPause = () => paused = true;
        out.onResume = () {
          paused = false;
          refresh();
        };
        return [
          for (final topic in topics) on(topic, (_) => paused ? null : refresh()),
          on(Topic.closing, (_) => refresh()), // `await for` is paused while its body runs
        ];
      });

  /// Returns a stream that calls [start] for each listener, and the functions that it returns when that cancels.
  ///
  /// Flutter's StreamBuilder subscribes again whenever it gets another stream, so each name has only one.
  Stream<T> stream<T>(Object name, List<void Function()> Function(MultiStreamController<T>) start) =>
      (_streams[name] ??= Stream<T>.multi(isBroadcast: true, (out) {
            final stops = start(out);
            _controllers.add(out);
            out.onCancel = () {
              _controllers.remove(out);
              for (final stop in stops) {
                stop();
              }
            };
            if (_closed) close();
          }))
          as Stream<T>;

  /// Ends all streams.
  void close() {
    emit(Topic.closing);
    _closed = true;
    _listeners.clear();
    for (final controller in [..._controllers]) {
      controller.close().ignore();
    }
  }
}
