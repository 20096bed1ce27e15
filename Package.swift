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
    .testTarget(name: "ConclaveTests", dependencies: ["ConclaveRealtimeKit"], path: "sdk/swift/Tests/ConclaveTests"),
  ]
)

// The conformance suite runs on Linux.
#if os(Linux)
  package.targets.append(
    .executableTarget(name: "Driver", dependencies: ["Conclave"], path: "sdk/scenarios/drivers/swift"))
#endif
