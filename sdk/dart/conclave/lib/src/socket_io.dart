import 'dart:io';

import 'socket.dart';

/// The WebSocket of the Dart VM, which includes Flutter on phones and desktops.
final class PlatformSocket implements ConclaveSocket {
  PlatformSocket(Uri url) {
    ready = _open(url);
  }

  // Closing the HTTP client is the only way to abort a handshake.
  final _http = HttpClient();
  WebSocket? _socket;
  int? _closedWith;

  @override
  late final Future<void> ready;

  Future<void> _open(Uri url) async {
    try {
      _socket = await WebSocket.connect('$url', customClient: _http, compression: CompressionOptions.compressionOff);
      if (_closedWith case final code?) close(code);
    } finally {
      _http.close(force: true);
    }
  }

  @override
  Stream<String> get frames => _socket!.cast();

  @override
  int? get closeCode => _socket?.closeCode;

  @override
  String? get closeReason => _socket?.closeReason;

  @override
  void send(String text) => _socket!.add(text);

  @override
  void close(int code) {
    _closedWith = code;
    _http.close(force: true);
    _socket?.close(code).ignore();
  }
}

/// Only a browser has to ask: here, a socket that hangs holds up no other.
Future<bool> respondsToBrowser(Uri socket, Future<void> cancelled) async => false;
