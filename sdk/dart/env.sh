# Sourced by scripts that run Dart. It finds the SDK, and switches its analytics off.
command -v dart >/dev/null || PATH=$HOME/.cache/conclave/dart/bin:$PATH
command -v dart >/dev/null || { echo "the Dart SDK is missing: run .ci/toolchains dart" >&2; exit 1; }
export PATH CI=true DASH__SUPPRESS_ANALYTICS=true

# copy_dart ROOT TARGET copies the Dart sources, so that builds that run at the same time share no output.
copy_dart() {
  tar -C "$1" --exclude .dart_tool --exclude pubspec.lock -cf - sdk/dart sdk/scenarios/drivers/dart | tar -C "$2" -xf -
}
