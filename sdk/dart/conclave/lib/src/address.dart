import 'dart:convert';

import 'exception.dart';

/// Returns the address of a room's socket on each server. Throws if the room's name or an address is invalid.
List<Uri> socketUrls(String room, List<String> servers) {
  final bytes = utf8.encode(room);
  final hasLoneSurrogate = room.runes.any((rune) => rune >= 0xd800 && rune <= 0xdfff);
  if (bytes.length > 256 || hasLoneSurrogate || RegExp(r'^\.{0,2}$|[*\x00-\x1f\x7f-\x9f]').hasMatch(room)) {
    throw badRequest(
      '${jsonEncode(room)} is not a room name: use 1 to 256 bytes of UTF-8 without control characters and *, '
      'other than . and ..',
    );
  }
  if (servers.isEmpty) throw badRequest('servers: at least one address is required');
  return [for (final server in servers) Uri.parse('${_base(server)}/v1/rooms/${Uri.encodeComponent(room)}/socket')];
}

String _base(String server) {
  final url = Uri.tryParse(server.trim());
  if (url != null && url.userInfo.isNotEmpty) throw badRequest('servers: an address must not contain credentials');
  if (url == null || !(url.isScheme('http') || url.isScheme('https')) || url.host.isEmpty || url.port > 65535) {
    throw badRequest('servers: "$server" must be a valid address that begins with http:// or https://');
  }
  if (url.hasQuery || url.hasFragment) throw badRequest('servers: "$server" must not have a query or a fragment');
  return '$url'.replaceFirst('http', 'ws').replaceFirst(RegExp(r'/+$'), '');
}
