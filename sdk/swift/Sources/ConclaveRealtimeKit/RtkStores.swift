import Conclave

/// RealtimeKit's `meeting.stores`, backed by a Conclave room.
///
/// ```swift
/// let stores = RtkStores(room)  // in place of meeting.stores
/// let store = stores.create(name: "polls")
/// ```
public final class RtkStores: @unchecked Sendable {
  private let room: ConclaveRoom
  /// Guarded by the room's lock.
  private var created: [Name: RtkStore] = [:]

  /// Creates the stores of a room. Keep one instance for each room.
  public init(_ room: ConclaveRoom) { self.room = room }

  /// The stores that this instance has returned so far, by name.
  public var stores: [String: RtkStore] {
    room.locked { Dictionary(created.map { ($0.key.text, $0.value) }) { first, _ in first } }
  }

  /// Returns the store with this name, with its current content.
  ///
  /// RealtimeKit reserves the name `__rtk_plugins__`. That store refuses all writes, with the `rtk_code` 0601.
  @discardableResult
  public func create(name: String) -> RtkStore {
    room.locked {
      let store = created[Name(name)] ?? RtkStore(name: name, shared: room.store(Self.storeName(name)))
      created[Name(name)] = store
      return store
    }
  }

  /// Returns the store with this name. Another participant may have created it, so this is the same as `create`.
  public func get(name: String) -> RtkStore { create(name: name) }

  /// Discards the local-only changes of a store, and returns it.
  @discardableResult
  public func refresh(name: String) -> RtkStore {
    let store = create(name: name)
    store.reload()
    return store
  }

  /// The servers allow fewer characters in a store's name than RealtimeKit does. All adapters escape them alike.
  static func storeName(_ name: String) -> String {
    name.utf8.map { byte in
      let character = Character(Unicode.Scalar(byte))
      let isAllowed = character.isASCII && (character.isLetter || character.isNumber || "_.-".contains(character))
      return isAllowed ? String(character) : "~" + String(byte, radix: 16)
    }.joined()
  }
}
