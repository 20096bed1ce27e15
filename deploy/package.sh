#!/usr/bin/env bash
# Packs a built program with its manual: an archive, and for Linux a Debian package. release.sh calls it.
#
#   deploy/package.sh 1.0.0 linux/amd64 bin/conclave dist
set -euo pipefail
[ $# = 4 ] || { echo "usage: $0 VERSION OS/ARCH PROGRAM FOLDER" >&2; exit 2; }
umask 022
mkdir -p "$4"
version=$1 os=${2%/*} arch=${2#*/} program=$(realpath "$3") out=$(realpath "$4")
cd "$(dirname "$0")/.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# manual FOLDER copies pages and samples. They keep their paths, which links and the program's messages name.
manual() {
  mkdir -p "$1"
  cp --parents --no-preserve=mode -t "$1" LICENSE NOTICE ./*.md api/openapi.yaml docs/*.{md,svg,png} \
    docs/guides/*.{md,go} docs/{reference,contributing}/*.md bench/results/*.md sdk/{,*/}README.md deploy/README.md \
    deploy/systemd/*.{service,env} deploy/{docker,prometheus,kubernetes}/*.yaml deploy/grafana/*.json \
    deploy/helm/*.{yaml,json} deploy/helm/templates/* deploy/proxies/* deploy/login-services.yaml
}

archive() {
  local name=conclave-$version-$os-$arch file=conclave
  if [ "$os" = windows ]; then file=conclave.exe; fi
  manual "$work/$name"
  install -m 755 "$program" "$work/$name/$file"
  tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@${SOURCE_DATE_EPOCH:-$(date +%s)}" \
    -c "$name" | gzip -n > "$out/$name.tar.gz"
}

deb() {
  local root=$work/deb
  local doc=$root/usr/share/doc/conclave
  install -D -m 755 "$program" "$root/usr/bin/conclave"
  install -D -m 755 -t "$root/DEBIAN" deploy/debian/{postinst,prerm,postrm}
  mkdir -p "$root/lib/systemd/system"
  sed 's|/usr/local/bin/|/usr/bin/|' deploy/systemd/conclave@.service > "$root/lib/systemd/system/conclave@.service"
  manual "$doc"
  install -D -m 644 deploy/systemd/n1.env "$doc/examples/n1.env"
  cat NOTICE LICENSE > "$doc/copyright"
  cat > "$root/DEBIAN/control" <<END
Package: conclave
Version: ${version/-/\~}
Architecture: $arch
Maintainer: Conclave <maintainers@conclave.invalid>
Installed-Size: $(du -sk --apparent-size "$root" | cut -f 1)
Depends: passwd
Recommends: ca-certificates
Section: net
Priority: optional
Description: session store with locks for realtime rooms
 Replicates the shared state of calls, whiteboards and games by Raft. To set up a
 server with HTTPS, tokens and backups, run "conclave init".
END
  dpkg-deb --root-owner-group -Zgzip --build "$root" "$out/conclave_${version}_$arch.deb" >/dev/null
}

archive
if [ "$os" = linux ]; then
  if command -v dpkg-deb >/dev/null; then deb; else echo "no dpkg-deb found: no Debian package is made" >&2; fi
fi
