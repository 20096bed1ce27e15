package conclave

import (
	"embed"
	"io/fs"
)

//go:embed README.md CHANGELOG.md SECURITY.md
//go:embed docs/*.md docs/*.png docs/*.svg docs/guides/*.md docs/guides/*.go docs/reference/*.md
//go:embed docs/contributing/writing-a-client.md
//go:embed deploy/README.md deploy/proxies deploy/systemd deploy/kubernetes deploy/prometheus deploy/grafana
//go:embed deploy/docker/compose.yaml deploy/login-services.yaml
//go:embed sdk/README.md sdk/client/README.md sdk/react/README.md sdk/server/README.md sdk/testing/README.md
//go:embed sdk/livekit/README.md sdk/compat/README.md
//go:embed sdk/python/README.md sdk/dart/README.md sdk/kotlin/README.md sdk/swift/README.md
//go:embed docs/guides/backends/main.go docs/guides/result/main.go sdk/server/examples/service.ts
//go:embed sdk/python/examples/service.py sdk/python/examples/livekit_agent.py sdk/dart/conclave/example/main.dart
//go:embed docs/guides/replicas/main.go sdk/server/examples/replica.ts sdk/python/examples/replica.py
//go:embed sdk/kotlin/example/Standup.kt sdk/swift/Example/main.swift
//go:embed api/openapi.yaml
var manual embed.FS

// Manual returns the pages of the manual, with their pictures and the sample files that they link to. The paths are
// those of the source tree.
func Manual() fs.FS { return manual }
