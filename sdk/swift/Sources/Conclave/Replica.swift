import Foundation

/// A name that is compared as bytes, as the servers do. `String` treats the two spellings of "é" as equal.
package struct Name: Hashable, Comparable, Sendable {
  package let text: String

  package init(_ text: String) { self.text = text }

  package static func == (left: Name, right: Name) -> Bool { left.text.utf8.elementsEqual(right.text.utf8) }

  /// Each read of the local copy compares several names, so this avoids the slower iteration over `utf8`.
  package static func < (left: Name, right: Name) -> Bool {
    var (left, right) = (left.text, right.text)
    return left.withUTF8 { first in
      right.withUTF8 { second in
        guard let one = first.baseAddress, let other = second.baseAddress else { return first.count < second.count }
        let order = memcmp(one, other, min(first.count, second.count))
        return order == 0 ? first.count < second.count : order < 0
      }
    }
  }

  func starts(with prefix: Name) -> Bool { text.utf8.starts(with: prefix.text.utf8) }
}

/// A key in a store.
struct Place: Hashable, Sendable {
  let store: String
  let key: Name

  /// Builds a request that concerns this key.
  func request(_ verb: String, _ fields: [(String, JSONValue?)] = []) -> JSONValue {
    JSONValue(fields: [("do", JSONValue(verb)), ("store", JSONValue(store)), ("key", JSONValue(key.text))] + fields)
  }

  /// Builds a condition of a transaction on this key.
  func condition(_ test: JSONValue) -> JSONValue {
    var condition = test
    condition["store"] = JSONValue(store)
    condition["key"] = JSONValue(key.text)
    return condition
  }
}

extension Place {
  init?(wire: JSONValue) {
    guard let store = wire["store"]?.string, let key = wire["key"]?.string else { return nil }
    self.init(store: store, key: Name(key))
  }
}

/// The room as the servers have it at one revision.
struct Replica {
  typealias Entry = ConclaveStore.Entry

  private(set) var stores: [String: SortedEntries] = [:]
  private(set) var peers: [String: ConclaveRoom.Peer] = [:]
  /// The owners of each lock, by fence.
  private(set) var holders: [Place: [Int: String]] = [:]
  /// The kept messages of each topic, oldest first.
  private(set) var kept: [Name: [ConclaveRoom.KeptMessage]] = [:]
  /// For the topics whose lists may lack older messages, the id before which their next page ends.
  private(set) var older: [Name: String] = [:]
  /// The requests for such pages, with the ids of the messages that were deleted since. A snapshot starts without any.
  var pageWaits: [UUID: (topic: Name, deleted: Set<String>)] = [:]

  subscript(place: Place) -> Entry? { stores[place.store]?[place.key] }

  /// The condition that a key is still as it is here.
  func unchanged(_ place: Place) -> JSONValue { self[place].map { ["rev": JSONValue($0.rev)] } ?? ["absent": true] }

  var places: [Place] {
    stores.flatMap { store, entries in entries.under(Name("")).map { Place(store: store, key: $0.key) } }
  }

  mutating func add(page: JSONValue) {
    for (store, entries) in page["stores"]?.fields ?? [] {
      for entry in entries.array ?? [] {
        if let key = entry["key"]?.string { stores[store, default: .init()][Name(key)] = Entry(wire: entry) }
      }
    }
    for peer in (page["peers"]?.array ?? []).compactMap(ConclaveRoom.Peer.init) { peers[peer.id] = peer }
    for message in page["messages"]?.array ?? [] { apply(event: message, type: "message", at: nil) }
    for lock in page["locks"]?.array ?? [] {
      guard let place = Place(wire: lock) else { continue }
      for holder in lock["holders"]?.array ?? [] { setHolder(holder, of: place, holds: true) }
    }
  }

  /// Notes which topics of a complete snapshot the servers may have cut to their last messages.
  mutating func noteCuts(to last: Int?) {
    older = kept.compactMapValues { $0.count == last ? $0.first?.id : nil }
  }

  /// Puts a page before a topic's messages, unless another call has added it.
  mutating func prepend(page: JSONValue, before id: String, to topic: Name, without deleted: Set<String>) {
    guard older[topic] == id else { return }
    let messages = (page["messages"]?.array ?? []).compactMap(ConclaveRoom.KeptMessage.init)
    kept[topic, default: []].insert(contentsOf: messages.filter { !deleted.contains($0.id) }, at: 0)
    older[topic] = page["next"]?.string
  }

  mutating func apply(event: JSONValue, type: String, at place: Place?) {
    switch (type, place) {
    case ("put", let place?): stores[place.store, default: .init()][place.key] = Entry(wire: event)
    case ("delete", let place?):
      stores[place.store]?[place.key] = nil
      if stores[place.store]?.isEmpty == true { stores[place.store] = nil }
    case ("lock", let place?): setHolder(event, of: place, holds: event["state"] == "acquired")
    case ("peer", _):
      guard let peer = event["peer"].flatMap(ConclaveRoom.Peer.init) else { return }
      peers[peer.id] = event["state"] == "left" ? nil : peer
    case ("message", _):
      guard let topic = event["topic"]?.string, let message = ConclaveRoom.KeptMessage(wire: event) else { return }
      kept[Name(topic), default: []].append(message)
    case ("message_deleted", _):
      guard let topic = event["topic"]?.string, let id = event["id"]?.string else { return }
      kept[Name(topic)]?.removeAll { $0.id == id }
      for (key, wait) in pageWaits where wait.topic == Name(topic) { pageWaits[key]?.deleted.insert(id) }
    default: break
    }
  }

  private mutating func setHolder(_ holder: JSONValue, of place: Place, holds: Bool) {
    guard let fence = holder["fence"]?.int else { return }
    holders[place, default: [:]][fence] = holds ? holder["owner"]?.string : nil
    if holders[place]?.isEmpty == true { holders[place] = nil }
  }
}
