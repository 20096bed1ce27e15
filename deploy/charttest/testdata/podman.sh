#!/bin/sh
# Sets up Podman in the current directory, and builds the image from ./repo. It changes mounts, so only the tests run
# it, in their own namespaces.
set -eu
test -n "$CHARTTEST_ISOLATED"

ip link set lo up
mount -t tmpfs run /run
mount -t tmpfs locks /dev/shm
# crun refuses a hybrid hierarchy.
mount -t cgroup2 -o ro none /sys/fs/cgroup || test -e /sys/fs/cgroup/cgroup.controllers

cat >"$CONTAINERS_STORAGE_CONF" <<END
[storage]
driver = "vfs"
graphroot = "$PWD/storage"
runroot = "/run/storage"
END
cat >"$CONTAINERS_CONF" <<END
[containers]
cgroups = "disabled"
http_proxy = false
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "crun"
[network]
network_backend = "netavark"
network_config_dir = "$PWD/networks"
END

# No registry is in reach, so this machine's Go stands in for the base image. The final image begins from scratch.
dockerfile=repo/deploy/docker/Dockerfile
mkdir -p base/tmp base/etc/ssl/certs base/offline
printf '#!/bin/sh\nGOTOOLCHAIN=local GOPROXY=off exec /goroot/bin/go "$@"\n' >base/offline/go
chmod +x base/offline/go
cp /etc/ssl/certs/ca-certificates.crt base/etc/ssl/certs
ln -s usr/bin usr/lib usr/lib64 base
tar -C base -c . | podman import -q -c 'ENV PATH=/offline:/usr/bin' -c 'ENV GOCACHE=/gocache' \
  -c 'ENV GOMODCACHE=/gomodcache' -c "ENV GOFLAGS=$(go env GOFLAGS)" - \
  "docker.io/library/$(awk '/^FROM/ { print $2; exit }' $dockerfile)"
buildah bud --isolation chroot --format docker --pull-never -v /usr:/usr:ro -v "$(go -C repo env GOROOT):/goroot:ro" \
  -v "$(go env GOCACHE):/gocache" -v "$(go env GOMODCACHE):/gomodcache" \
  -f $dockerfile -t docker.io/library/conclave "$(realpath repo)"

# The manual's commands begin with these two.
printf '#!/bin/sh\ntest "$1" = compose && shift && exec docker-compose "$@"\n' >docker
printf '#!/bin/sh\nexec "$@"\n' >sudo
chmod +x docker sudo
