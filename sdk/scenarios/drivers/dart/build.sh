# Compiles the driver to $OUT/driver. The runner calls this script in the repository's root.
set -eu
. sdk/dart/env.sh
copy_dart . "$OUT"
cd "$OUT/sdk/scenarios/drivers/dart"
dart pub get --offline
dart compile exe -o "$OUT/driver" driver.dart
