/// Starts to open a WebSocket to a `ws:` or `wss:` address.
typedef ConclaveConnector = ConclaveSocket Function(Uri url);

/// What the client needs of a WebSocket. Implement it to use another library, a proxy or certificate pinning.
abstract interface class ConclaveSocket {
  /// Completes when the socket is open, or with an error if it cannot be opened.
  Future<void> get ready;

  /// The text frames. The client listens once, after [ready]. The stream ends when the socket does.
  Stream<String> get frames;

  /// The code of the server's close frame, once [frames] has ended.
  int? get closeCode;

  /// The reason in the server's close frame, once [frames] has ended.
  String? get closeReason;

  /// Sends a text frame.
  void send(String text);

  /// Closes the socket with exactly this code, or aborts the attempt to open it. Code 1000 leaves the room.
  void close(int code);
}
