#!/usr/bin/env bash
# Builds what a release has, in dist/: static programs and archives for all platforms, Debian packages, the Helm
# chart, a list of the modules (SBOM, CycloneDX), and checksums. With SOURCE_DATE_EPOCH, the archives and Debian
# packages are the same each time.
#
#   deploy/release.sh                        # the version in the file VERSION
#   deploy/release.sh 1.0.0 linux/amd64      # only these platforms
set -euo pipefail
cd "$(dirname "$0")/.."
version=${1:-$(cat VERSION)}
[[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?$ ]] ||
  { echo "$version is no version such as 1.0.0" >&2; exit 2; }
[ $# = 0 ] || shift
platforms=("$@")
[ $# -gt 0 ] || platforms=({linux,darwin,windows}/{amd64,arm64})
sbom=github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.9.0
# .ci/vulncheck checks this version of Go, so use it even where GOTOOLCHAIN is local.
GOTOOLCHAIN=$(sed -n 's/^toolchain //p' go.mod)
export GOTOOLCHAIN

rm -rf dist
mkdir dist

for platform in "${platforms[@]}"; do
  program=dist/conclave-$version-${platform/\//-}
  if [[ $platform = windows/* ]]; then program=$program.exe; fi
  echo "$program"
  CGO_ENABLED=0 GOOS=${platform%/*} GOARCH=${platform#*/} \
    go build -trimpath -tags nomsgpack -ldflags "-s -w -X main.version=$version" -o "$program" ./cmd/conclave
  deploy/package.sh "$version" "$platform" "$program" dist
done
if helm=$(PATH=$PATH:$HOME/.cache/conclave/kubernetes/bin command -v helm); then
  "$helm" package deploy/helm --version "$version" --app-version "$version" --destination dist
else
  echo "no helm found: the Helm chart is not packaged" >&2
fi
go run "$sbom" bin -json -licenses -version "v$version" -output "dist/conclave-$version.cdx.json" "$program"
(cd dist && sha256sum -- * > SHA256SUMS)
cat dist/SHA256SUMS
