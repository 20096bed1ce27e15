import 'exception.dart';

/// The state of a room's connection.
enum ConclaveStatus {
  /// `join` has not returned yet.
  connecting,

  /// The room is connected.
  connected,

  /// The connection is lost, and the room is restoring it. Reads work, and writes wait.
  reconnecting,

  /// The room was left, or the servers have ended it. It does not reconnect.
  closed,
}

/// A change of a room's status.
final class ConclaveStatusChange {
  /// Creates a change.
  const ConclaveStatusChange(this.status, {this.error, this.newPeer = false, this.newSession = false});

  /// The new status.
  final ConclaveStatus status;

  /// Why the connection was lost or closed. It is null after `leave`.
  final ConclaveException? error;

  /// Whether this client was away for so long that it is a new peer. Its locks, lock waits and claims are gone.
  final bool newPeer;

  /// Whether the session ended during the outage, so that the room has joined the next one.
  final bool newSession;
}

/// Who has written an entry or sent a message.
final class ConclaveAuthor {
  /// Reads an author from the server's JSON.
  ConclaveAuthor.fromJson(Map<String, Object?> json)
    : peer = json['peer'] as String?,
      user = json['user'] as String?,
      ref = json['ref'] as String?,
      role = json['role'] as String?;

  /// The id of the peer, or null for a backend.
  final String? peer;

  /// The user that the author's token names.
  final String? user;

  /// The application's own id for the peer.
  final String? ref;

  /// The author's role at that time.
  final String? role;
}

/// A key with its value and metadata.
final class ConclaveEntry {
  /// Reads an entry from the server's JSON.
  ConclaveEntry.fromJson(Map<String, Object?> json)
    : key = json['key'] as String,
      value = json['value'],
      version = json['version'] as int,
      rev = json['rev'] as int,
      by = ConclaveAuthor.fromJson(json['by'] as Map<String, Object?>),
      expiresAt = DateTime.tryParse(json['expires_at'] as String? ?? ''),
      boundTo = json['bound_to'] as String?;

  /// The key.
  final String key;

  /// The value, which can be null. Lists and maps are unmodifiable.
  final Object? value;

  /// How often the key has been written since it was created.
  final int version;

  /// The revision of the last write.
  final int rev;

  /// The author of the last write.
  final ConclaveAuthor by;

  /// When the entry is deleted, if it was written with a `ttl`. Compare it with the room's `time`.
  final DateTime? expiresAt;

  /// The peer whose departure deletes the entry.
  final String? boundTo;
}

/// A participant of a room.
final class ConclavePeer {
  /// Reads a peer from the server's JSON.
  ConclavePeer.fromJson(Map<String, Object?> json)
    : id = json['peer'] as String,
      name = json['name'] as String?,
      user = json['user'] as String?,
      ref = json['ref'] as String?,
      role = json['role'] as String,
      data = json['data'],
      isAttached = json['state'] == 'attached';

  /// The id that the servers have assigned.
  final String id;

  /// The display name.
  final String? name;

  /// The user that the peer's token names.
  final String? user;

  /// The application's own id for the peer.
  final String? ref;

  /// The role, which decides what the peer may do.
  final String role;

  /// The data that the peer has joined with.
  final Object? data;

  /// False while the peer has no connection, and may still return within its grace period.
  final bool isAttached;
}

/// A message from another peer or from a backend.
final class ConclaveMessage {
  /// Reads a message from the server's JSON.
  ConclaveMessage.fromJson(Map<String, Object?> json)
    : topic = json['topic'] as String,
      data = json['data'],
      from = ConclaveAuthor.fromJson(json['from'] as Map<String, Object?>);

  /// The topic that it was sent to.
  final String topic;

  /// Its content.
  final Object? data;

  /// Its sender.
  final ConclaveAuthor from;
}

/// A message that its topic keeps for late joiners.
final class ConclaveKeptMessage extends ConclaveMessage {
  /// Reads a kept message from the server's JSON.
  ConclaveKeptMessage.fromJson(super.json)
    : id = json['id'] as String,
      name = json['name'] as String?,
      super.fromJson();

  /// The id, for `deleteMessage`.
  final String id;

  /// The name of the sending peer, which may have left since.
  final String? name;
}
