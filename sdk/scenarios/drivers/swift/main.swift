// The conformance driver of the Swift client. See docs/contributing/scenarios.md for its protocol.
import Conclave
import Foundation

let (calls, input) = AsyncStream.makeStream(of: JSONValue.self)
Thread.detachNewThread { [input] in
  while let line = readLine() {
    do { input.yield(try JSONValue(parsing: line)) } catch { fatalError("unreadable call: \(error)") }
  }
  input.finish()
}

var clients: [String: Client] = [:]
for await call in calls {
  let name = call["client"]?.string ?? ""
  let client = clients[name] ?? Client(name: name)
  clients[name] = client
  client.start(call)
}
for client in clients.values { await client.finish() }

// The process would end regardless of sockets that stay open, so wait for them.
await withCheckedContinuation { continuation in
  LinuxSocket.threads.notify(queue: .main) { continuation.resume() }
}
