/// The session store of 100ms's Flutter SDK, with its data in a Conclave room. This library also exports the client.
library;

import 'dart:async';

import 'package:conclave/conclave.dart';
import 'package:hmssdk_flutter/hmssdk_flutter.dart';

export 'package:conclave/conclave.dart';

/// An [HMSSessionStore] on the default store of a room, where Conclave's other 100ms adapters keep their keys too.
///
/// As in 100ms, a value is read as a `String?`: a string as it is, and anything else as JSON text. Errors are not
/// thrown, but are delivered as an [HMSException] whose `id` is Conclave's error code.
class ConclaveSessionStore implements HMSSessionStore {
  /// Creates a session store for a room that has been joined. Leave the room when the call ends.
  ConclaveSessionStore(this.room);

  /// The room, for what 100ms's API lacks: `append`, `change`, locks and claims.
  final ConclaveRoom room;

  final _listeners = Map<HMSKeyChangeListener, Map<String, StreamSubscription<void>>>.identity();

  /// Writes [data], or deletes the key if it is null.
  @override
  Future<void> setSessionMetadataForKey({
    required String key,
    required dynamic data,
    HMSActionResultListener? hmsActionResultListener,
  }) async {
    const method = HMSActionResultListenerMethod.setSessionMetadataForKey;
    final arguments = <String, dynamic>{'key': key, 'data': data};
    try {
      await (data == null ? room.delete(key) : room.set(key, data));
    } on ConclaveException catch (e) {
      hmsActionResultListener?.onException(methodType: method, arguments: arguments, hmsException: _convert(e));
      return;
    }
    hmsActionResultListener?.onSuccess(methodType: method, arguments: arguments);
  }

  /// Asks the servers for the latest value. Returns a `String`, null if the key is not set, or an [HMSException].
  @override
  Future<dynamic> getSessionMetadataForKey({required String key}) async {
    try {
      return _text((await room.fetch(key))?.value);
    } on ConclaveException catch (e) {
      return _convert(e);
    }
  }

  /// Calls the listener with the current value of each key, and then with every change, including this peer's own.
  @override
  Future<HMSException?> addKeyChangeListener({
    required List<String> keys,
    required HMSKeyChangeListener hmsKeyChangeListener,
  }) async {
    if (room.status == ConclaveStatus.closed) {
      return _convert(const ConclaveException('unavailable', 'the room is closed'));
    }
    final subscriptions = _listeners[hmsKeyChangeListener] ??= {};
    try {
      for (final key in keys) {
        subscriptions[key] ??= room
            .watch(key)
            .listen((value) => hmsKeyChangeListener.onKeyChanged(key: key, value: _text(value)));
      }
    } on ConclaveException catch (e) {
      return _convert(e); // the room does not watch this key
    }
    return null;
  }

  /// Stops the calls of a listener, for all of its keys. An unknown listener is not an error.
  @override
  Future<HMSException?> removeKeyChangeListener({required HMSKeyChangeListener hmsKeyChangeListener}) async {
    await Future.wait([...?_listeners.remove(hmsKeyChangeListener)?.values.map((each) => each.cancel())]);
    return null;
  }
}

String? _text(Object? value) => value is String? ? value : encodeJson(value);

// Apps leave the call after a terminal error, and a failure of the store is no reason for that.
HMSException _convert(ConclaveException e) => HMSException(
  id: e.code,
  message: e.message,
  description: e.message,
  action: 'NONE',
  isTerminal: false,
  params: e.details,
  canRetry: e.retry == ConclaveRetry.safe,
);
