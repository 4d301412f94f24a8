#!/usr/bin/env bash
# Usage: publish-and-use.sh STAND_INS RELEASE
# Runs in the pod cluster's network, which has no way out. After the release is published, every
# step gets it only from the registry and the web server.
set -euo pipefail
stand_ins=$1 release=$2 here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=test/release/servers.sh
. "$here/servers.sh"
chmod 0755 "$work"

field() { sed -n "s/^$1=//p" "$release/release.env"; }
version=$(field version) image=$(field image) chart=$(field chart)
downloads=$(field repository)/releases/download/v$version
export MOCK_GH_DIRECTORY=$work/www/OWNER/e2d/releases
published=$MOCK_GH_DIRECTORY/download/v$version

step() { printf '\n== %s (%s s)\n' "$1" "$SECONDS"; }

# Usage: must_fail MESSAGE COMMAND...
must_fail() {
  if "${@:2}" &> "$work/failure" || ! grep -F "$1" "$work/failure"; then
    cat "$work/failure"
    echo "Expected a failure with \"$1\"."
    return 1
  fi
}

publish() { PATH=$here/mock:$PATH "$here/../../src/packaging/release/publish.sh" "$release"; }
on_machine() { "$here/on-machine.sh" "$stand_ins" "$work/$1" "$2"; }

step 'A publication that fails shows no release, and can be repeated'
mkdir -p "$MOCK_GH_DIRECTORY"
serve_files "$work/www" 8080
must_fail 'connection refused' publish
test ! -e "$published"
# The kubelets reach this registry through the hub's address.
serve_registry "$stand_ins" 0.0.0.0 5001
publish
must_fail 'already published' publish
digest=$(skopeo inspect --raw --tls-verify=false "docker://$image:$version" | sha256sum)
test "sha256:${digest%% *}" = "$(field digest)"

step 'The chart installs without values'
helm install e2d "$chart" --version "$version" --plain-http --wait --timeout 5m ||
  { kubectl describe pods; false; }
kubectl exec e2d-0 -- e2d status --wait
kubectl exec e2d-0 -- etcdctl put greeting hello
test "$(kubectl exec e2d-2 -- etcdctl get --print-value-only greeting)" = hello
kubectl exec e2d-1 -- e2d version | grep -F "e2d $version "
helm uninstall e2d

step 'The API server accepts the manifests, which name the image'
helm template e2d-backup "$chart-backup" --version "$version" --plain-http --output-dir "$work" \
  --set preset=kubeadm,backup.url=s3://bucket/etcd,backup.encryptionKeySecret=key
kubectl create --dry-run=server -f "$work/e2d-backup/templates" -o yaml |
  grep -F "image: $image:$version"
for name in daemonset static-pod backup-deployment backup-cronjob; do
  curl -fsS "$downloads/$name.yaml" | kubectl create --dry-run=server -f - -o yaml |
    grep -F "image: $image:$version"
done

step 'A tampered download is refused'
for arch in amd64 arm64; do cp -a "$stand_ins/debian-$arch" "$work/$arch"; done
install="curl -fsSL $downloads/install.sh | sh"
echo >> "$published/e2d-linux-amd64"
must_fail 'corrupt or not authentic' on_machine amd64 "$install"
test -z "$(ls -A "$work/amd64/home/node/.local/bin")"
truncate --size=-1 "$published/e2d-linux-amd64"

for machine in amd64:3 arm64:1; do
  arch=${machine%:*} nodes=${machine#*:}
  step "An ordinary user on $arch without Node.js installs e2d, and backs up a cluster of $nodes"
  cp "$here/try-binary.sh" "$work/$arch/home/node"
  on_machine "$arch" "test \$(id -u) = 1000 && ! command -v node && $install && ./try-binary.sh $nodes"
done

step 'The arm64 image runs'
skopeo --override-arch arm64 copy --quiet --src-tls-verify=false "docker://$image:$version" \
  "dir:$work/layers"
mkdir "$work/image"
layers=$(skopeo inspect --format '{{range .Layers}}{{.}} {{end}}' "dir:$work/layers")
for layer in $layers; do
  tar -xf "$work/layers/${layer#sha256:}" -C "$work/image" --numeric-owner
done
test "$(stat -c %u:%g:%a "$work/image"/{data,app} | xargs)" = '1000:1000:700 0:0:755'
on_machine image 'e2d version' | grep -F linux-arm64
on_machine image 'etcdutl version'
