// swift-tools-version: 6.0
// The Swift client is in sdk/swift. Swift Package Manager only finds a manifest at the root of a repository.
import PackageDescription

let package = Package(
  name: "Conclave",
  platforms: [.iOS(.v13), .macOS(.v10_15), .tvOS(.v13), .watchOS(.v6)],
  products: [
    .library(name: "Conclave", targets: ["Conclave"]),
    .library(name: "ConclaveRealtimeKit", targets: ["ConclaveRealtimeKit"]),
  ],
  targets: [
    .target(name: "Conclave", path: "sdk/swift/Sources/Conclave"),
    .target(name: "ConclaveRealtimeKit", dependencies: ["Conclave"], path: "sdk/swift/Sources/ConclaveRealtimeKit"),
    .executableTarget(name: "Example", dependencies: ["Conclave"], path: "sdk/swift/Example"),
  ]
)

// The tests and the conformance driver use Linux's sockets.
#if os(Linux)
  package.targets += [
    .target(name: "TCPWebSocket", dependencies: ["Conclave"], path: "sdk/swift/Tests/TCPWebSocket"),
    .executableTarget(name: "Driver", dependencies: ["TCPWebSocket"], path: "sdk/scenarios/drivers/swift"),
    .testTarget(
      name: "ConclaveTests", dependencies: ["ConclaveRealtimeKit", "TCPWebSocket"],
      path: "sdk/swift/Tests/ConclaveTests"),
  ]
#endif
