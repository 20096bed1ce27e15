import 'dart:async';
import 'dart:js_interop';

import 'exception.dart';
import 'socket.dart';

@JS('WebSocket')
extension type _WebSocket._(JSObject _) implements JSObject {
  external factory _WebSocket(String url);
  external set onopen(JSFunction listener);
  external set onmessage(JSFunction listener);
  external set onclose(JSFunction listener);
  external void send(String text);
  external void close(int code);
}

extension type _Event._(JSObject _) implements JSObject {
  external JSAny? get data;
  external int get code;
  external String get reason;
}

@JS('AbortController')
extension type _AbortController._(JSObject _) implements JSObject {
  external factory _AbortController();
  external JSObject get signal;
  external void abort();
}

@JS('fetch')
external JSPromise _fetch(String url, JSAny? options);

/// Makes an ordinary request to the address of a socket, and returns true when it has any response.
Future<bool> respondsToBrowser(Uri socket, Future<void> cancelled) async {
  final request = _AbortController();
  cancelled.then((_) => request.abort()).ignore();
  await _fetch('$socket'.replaceFirst('ws', 'http'), {'cache': 'no-store', 'signal': request.signal}.jsify()).toDart;
  return true;
}

/// The browser's WebSocket.
final class PlatformSocket implements ConclaveSocket {
  PlatformSocket(Uri url) : _socket = _WebSocket('$url') {
    _socket.onopen = ((_Event _) => _opened.complete()).toJS;
    _socket.onmessage = ((_Event event) => _frames.add('${event.data.dartify()}')).toJS;
    _socket.onclose = _closed.toJS;
  }

  final _WebSocket _socket;
  final _opened = Completer<void>();
  final _frames = StreamController<String>();

  @override
  int? closeCode;

  @override
  String? closeReason;

  void _closed(_Event event) {
    closeCode = event.code;
    closeReason = event.reason;
    _frames.close().ignore();
    if (_opened.isCompleted) return;
    // Browsers do not tell a page why a socket did not open.
    _opened.completeError(unavailable("check the address, the certificate and the servers' --cors-origin"));
  }

  @override
  Future<void> get ready => _opened.future;

  @override
  Stream<String> get frames => _frames.stream;

  @override
  void send(String text) => _socket.send(text);

  @override
  void close(int code) => _socket.close(code);
}
