#!/usr/bin/env bash
# Makes what a rehearsal uses instead of the official inputs, and prints the directory that has it:
#   debian-ARCH/    a machine with curl, without Node.js, and with the ordinary user "node"
#   www/            archives of Node.js and etcd, in the layout of their download sites
#   base/           a base image for both architectures, in skopeo's "dir:" format
#   tools/          a registry and QEMU
# After you change this script, delete that directory.
set -euo pipefail
exec 3>&1 1>&2

node=26.10.0

cache=${XDG_CACHE_HOME:-$HOME/.cache}/e2d-test
project=$(cd "$(dirname "$0")/../.." && pwd)
compile_etcd() {
  XDG_CACHE_HOME=$cache "$project/node_modules/.bin/tsx" "$project/test/release/compile-etcd.ts" "$@"
}
etcd=$(compile_etcd)
directory=$cache/tools/rehearsal-$node-$etcd
mkdir -p "$directory"
cd "$directory"
exec 4> lock
flock 4

apt=(env DEBIAN_FRONTEND=noninteractive apt-get -qq -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300)
if ! command -v skopeo > /dev/null; then
  "${apt[@]}" update
  "${apt[@]}" install -y --no-install-recommends skopeo > /dev/null
fi

# Runs make_KIND in an empty directory, unless it has finished before.
once() {
  local name=$1${2:+-$2}
  if [ -e "$name.done" ]; then return; fi
  echo "Making $directory/$name"
  rm -rf "$name"
  mkdir "$name"
  (cd "$name" && "make_$1" "${2:-}")
  touch "$name.done"
}

unpack_packages() {
  for package; do dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink; done
  rm "$@"
}

# Installing these packages would start a registry, and register QEMU for the whole machine.
make_tools() {
  "${apt[@]}" update
  "${apt[@]}" -o APT::Sandbox::User=root download docker-registry qemu-user-static
  unpack_packages ./*.deb
  find usr/bin -name 'qemu-*' ! -name qemu-aarch64-static -delete
}

# The packages are only unpacked, because their scripts cannot run on another architecture.
make_debian() {
  debootstrap --foreign --arch="$1" --variant=minbase --include=curl,libatomic1 bookworm . \
    > /dev/null
  unpack_packages var/cache/apt/archives/*.deb
  # In a container, debootstrap leaves a symbolic link as proc.
  rm -rf debootstrap dev proc var/lib/apt/lists usr/share/{doc,man,locale,info}
  mkdir dev proc
  printf '%s\n' root:x:0:0::/:/bin/sh node:x:1000:1000::/home/node:/bin/sh > etc/passwd
  printf '%s\n' root:x:0: node:x:1000: > etc/group
  echo '127.0.0.1 localhost' > etc/hosts
  install -d -o 1000 -g 1000 home/node
}

publish_archive() {
  local name=$1 site=$directory/www/$2 list=$3
  mkdir -p "$site"
  tar -c "$name" | gzip -1 > "$site/$name.tar.gz"
  (cd "$site" && sha256sum -- *.tar.gz > "$list")
}

# The Node.js of Debian and of conda-forge needs shared libraries, so no single binary can contain
# it. These npm packages have a self-contained one.
make_node() {
  local platform=linux-${1/amd64/x64}
  tar -xzf "$(npm pack --silent "node-$platform@$node")"
  mv package "node-v$node-$platform"
  publish_archive "node-v$node-$platform" "node/v$node" SHASUMS256.txt
}

make_etcd() {
  GOARCH=$1 compile_etcd "$PWD" > /dev/null
  mv programs "etcd-v$etcd-linux-$1"
  publish_archive "etcd-v$etcd-linux-$1" "etcd/v$etcd" SHA256SUMS
}

make_base() {
  local arch container storage=$directory/storage
  local buildah=(unshare --mount buildah --root "$storage/root" --runroot "$storage/run"
    --storage-driver overlay)
  rm -rf "$storage"
  for arch in amd64 arm64; do
    container=$("${buildah[@]}" from scratch)
    "${buildah[@]}" copy --quiet "$container" "../debian-$arch" /
    "${buildah[@]}" copy --quiet "$container" "../node-$arch"/*/bin/node /usr/local/bin/node
    "${buildah[@]}" config --arch "$arch" --env "NODE_VERSION=$node" \
      --env PATH=/usr/local/bin:/usr/sbin:/usr/bin "$container"
    "${buildah[@]}" commit --quiet --rm --format docker --manifest base "$container" > /dev/null
  done
  "${buildah[@]}" manifest push --quiet --all --format v2s2 base "dir:$storage/plain"
  skopeo copy --quiet --all --dest-compress "dir:$storage/plain" dir:.
  rm -rf "$storage"
}

once tools
for arch in amd64 arm64; do
  for kind in debian node etcd; do once "$kind" "$arch"; done
done
once base

echo "$directory" >&3
