#!/bin/sh
# Builds the program of an earlier commit from the history, and runs a test with it. COMMIT may also be the number of
# a release.
#
#   run.sh upgrade COMMIT   upgrades a cluster of that program to this one, and applies random logs of it
#   run.sh record COMMIT    writes the folder COMMIT beside this script, and its logs for fsm; once for each release
set -eu
case "$#:${1-}" in
2:upgrade) test=TestUpgradeFromRelease trim=false ;; # -trimpath would compile all libraries again
2:record) test=TestRecordRelease trim=true ;;
*) echo "usage: $0 upgrade|record COMMIT" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../../../.."
commit=$(git rev-parse --quiet --verify --short=7 "$(.ci/commit-of "$2")^{commit}") || {
  echo "this clone has no release or commit $2; if it is shallow, run git fetch --unshallow" >&2
  exit 2
}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/$commit"
git archive "$commit" | tar -x -C "$work/$commit"
go build -C "$work/$commit" -trimpath=$trim -buildvcs=false -ldflags "-X main.version=$commit" \
  -o conclave ./cmd/conclave
RELEASE="$work/$commit" go test -count=1 -v -run "^$test\$" ./cmd/conclave
if [ "$1" = record ]; then
  fsm/testdata/logs/record.sh "$commit"
else
  fsm/testdata/logs/record.sh "$commit" "$work" 60
  OLD_LOGS="$work" go test -count=1 -run TestOldLogs ./fsm
fi
