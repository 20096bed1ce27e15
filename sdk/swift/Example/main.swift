// Two clients vote at the same time, and then one of them takes the stage.
// Start `conclave dev`, and run `swift run Example` in the repository's root.
import Conclave
import Foundation

let servers = [ProcessInfo.processInfo.environment["CONCLAVE_SERVER"] ?? "http://127.0.0.1:7400"]
let name = "lunch-\(UUID())"
let ada = try await ConclaveRoom.join(name, servers: servers, options: .init(name: "Ada"))
let bob = try await ConclaveRoom.join(name, servers: servers, options: .init(name: "Bob"))

async let first = ada.change("votes") { (votes: Int?) in (votes ?? 0) + 1 }
async let second = bob.change("votes") { (votes: Int?) in (votes ?? 0) + 1 }
print("votes:", try await max(first, second))

try await ada.withFencedLock("stage") { lock in try await lock.store.set("stage", "Ada") }
for await case let speaker? in bob.values("stage", as: String.self) {
  print("on stage:", speaker)
  break
}

await ada.leave()
await bob.leave()
