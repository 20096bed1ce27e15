#!/bin/sh
# Builds the program of an earlier commit from the history, and runs a test with it. COMMIT may also be the number of
# a release.
#
#   run.sh upgrade COMMIT   upgrades a cluster of that program to this one, and applies random logs of it
#   run.sh record COMMIT    writes the folder COMMIT beside this script, and its logs for fsm; once for each release
set -eu
case "$#:${1-}" in
2:upgrade) test=TestUpgradeFromRelease ;;
2:record) test=TestRecordRelease ;;
*) echo "usage: $0 upgrade|record COMMIT" >&2; exit 2 ;;
esac
cd "$(dirname "$0")/../../../../.."
release=$(.ci/released "$2")
commit=$(basename "$release")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
RELEASE=$release go test -vet=off -count=1 -v -run "^$test" ./cmd/conclave/e2e
if [ "$1" = record ]; then
  fsm/testdata/logs/record.sh "$commit"
else
  fsm/testdata/logs/record.sh "$commit" "$work" 60
  OLD_LOGS="$work" go test -vet=off -count=1 -run TestOldLogs ./fsm
fi
