/// What the adapters in this package need for their synchronous APIs. All callbacks run under the room's lock.
extension ConclaveStore {
  /// Runs `body` under the room's lock, which may also guard an adapter's own state.
  package func locked<Value>(_ body: () throws -> Value) rethrows -> Value { try core.sync(body) }

  /// Sends an error to the room's `errors()`.
  package func report(_ error: any Error) {
    core.sync { core.report(error as? ConclaveError ?? ConclaveError(.badRequest, "\(error)")) }
  }

  /// Throws unless all keys of this store are watched.
  package func checkWatched() throws { _ = try watched("*") }

  /// Calls back with the keys that a revision may have changed, until the room closes.
  package func observe(_ handler: @escaping ([Name]) -> Void) {
    core.sync {
      guard core.closure == nil else { return }
      core.observers.add([.store(storeName)]) { if case .keys(let keys) = $0 { handler(keys) } }
    }
  }

  /// Queues a `put`, `update` or `delete`. A failure is reported before `completion` is called.
  package func submit(_ verb: String, _ key: String, _ value: JSONValue?, completion: @escaping () -> Void) {
    core.sync { enqueue(verb, key, [("value", value)], timeout: nil, call: reporting(completion)) }
  }

  /// Queues one write that sets several keys, and deletes those whose value is `nil`.
  package func submit(_ changes: [(String, JSONValue?)], completion: @escaping () -> Void) {
    core.sync {
      let fences = changes.map { key, _ in (key, core.locks.fences[place(key)].map { JSONValue($0) }) }
      let request: JSONValue = [
        "do": "merge", "store": JSONValue(storeName), "set": JSONValue(fields: changes),
        "delete": JSONValue(changes.filter { $0.1 == nil }.map { JSONValue($0.0) }),
        "fences": JSONValue(fields: fences),
      ]
      let traits = Writer.Traits(mayShare: true)
      core.writer.add(Writer.Write(reporting(completion), traits, timeout: core.options.writeTimeout) { _ in request })
    }
  }

  private func reporting(_ completion: @escaping () -> Void) -> Call<JSONValue> {
    Call { [self] result in
      if case .failure(let error) = result { report(error) }
      completion()
    }
  }
}
