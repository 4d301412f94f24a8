#!/usr/bin/env bash
# Usage: publish.sh DIRECTORY
# Publishes what "npm run release" built, to the addresses that it was built for. Log in to skopeo,
# helm and gh first. It uses no npm package, so that none runs with the right to publish.
# The release page appears last. Until then, every step can be repeated.
set -euo pipefail
cd "${1:?Pass the directory of the release}"

refuse() {
  echo "Refused: $*" >&2
  exit 2
}

[[ -f release.env ]] || refuse "$PWD has no complete release. Run \"npm run release\"."
field() { sed -n "s/^$1=//p" release.env; }
version=$(field version) repository=$(field repository)
image=$(field image) chart=$(field chart)
tag=v$version

# Like isLoopback in plan.ts, which this script cannot load without npm packages.
is_loopback() { [[ $1 =~ ^([a-z]+://)?localhost(:[0-9]+)?/ ]]; }
if [[ $version == *rehearsal* ]]; then
  for address in "$repository" "$image" "$chart"; do
    is_loopback "$address" || refuse "$version is a rehearsal, and $address is not on localhost."
  done
fi
(cd files && sha256sum --check --quiet SHA256SUMS) || refuse 'files have changed since the build.'
[[ sha256:$(sha256sum < image/manifest.json) == "$(field digest)  -" ]] ||
  refuse 'the image has changed since the build.'

release() { gh release "$@" --repo "$repository"; }
# Unlike "gh release view", this fails only if GitHub does, and not if the release is missing.
releases=$(release list --limit 1000 --json tagName,isDraft \
  --jq '.[] | "\(.tagName) draft=\(.isDraft)"')
if grep -qxF "$tag draft=false" <<< "$releases"; then
  refuse "$tag is already published, so nothing is left to do. To change it, release a new version."
fi

inspect_flags=() copy_flags=() helm_flags=()
if is_loopback "$image"; then
  inspect_flags=(--tls-verify=false) copy_flags=(--dest-tls-verify=false) helm_flags=(--plain-http)
fi
errors=$(mktemp)
trap 'rm -f "$errors"' EXIT
# Prints nothing if the registry says that it lacks this version, and fails if it does not say.
ask_registry() {
  skopeo inspect --raw --retry-times 3 "${inspect_flags[@]}" "docker://$1:$version" 2> "$errors" ||
    grep -qiE '(manifest|name) unknown' "$errors"
}
# Some registries deny access to a missing package, just as to one that this login cannot read.
# So a denial does not show that the version is free. Once the package exists, they do say.
manifest_of() {
  ask_registry "$1" && return
  if grep -qiE 'denied|unauthorized|forbidden' "$errors"; then
    echo "Cannot read $1. In case it is new, creating it with the empty image $1:placeholder." >&2
    # 1024 zero bytes are an empty tar archive.
    skopeo copy --retry-times 3 "${copy_flags[@]}" tarball:- "docker://$1:placeholder" \
      < <(head -c 1024 /dev/zero) >&2 && ask_registry "$1" && return
  fi
  echo "Cannot check whether $1:$version exists: $(< "$errors")" >&2
  return 1
}
pushed_image=$(manifest_of "$image")
taken="already has another build of $version, which users may have pulled. Release a new version."
[[ ! $pushed_image || $pushed_image == "$(< image/manifest.json)" ]] || refuse "$image $taken"
charts=${chart%/*} missing_charts=()
for name in e2d e2d-backup; do
  pushed=$(manifest_of "${charts#oci://}/$name")
  file=files/$name-chart-$version.tgz
  sum=$(sha256sum < "$file")
  [[ ! $pushed || $pushed == *"sha256:${sum%% *}"* ]] || refuse "$charts/$name $taken"
  [[ $pushed ]] || missing_charts+=("$file")
done

# Assets of an earlier attempt may come from another build.
if grep -qxF "$tag draft=true" <<< "$releases"; then release delete "$tag" --yes; fi
prerelease=false
if [[ $version == *-* ]]; then prerelease=true; fi
# Only these files were checked above.
mapfile -t files < <(sed -E 's|^[0-9a-f]+ .|files/|' files/SHA256SUMS)
release create "$tag" --draft --verify-tag --prerelease="$prerelease" --title "e2d $version" \
  --notes-file notes.md "${files[@]}" files/SHA256SUMS

[[ $pushed_image ]] || skopeo copy --all --preserve-digests --retry-times 3 "${copy_flags[@]}" \
  dir:image "docker://$image:$version"
for file in "${missing_charts[@]}"; do helm push "${helm_flags[@]}" "$file" "$charts"; done

# By default, GitHub would make a patch for an older version the one that install.sh installs.
highest=$(printf '%s\n' "$releases" "$tag draft=false" |
  sed -En 's/^(v[0-9.]+) draft=false$/\1/p' | sort -V | tail -n 1)
latest=false
if [[ $highest == "$tag" ]]; then latest=true; fi
release edit "$tag" --draft=false --latest="$latest"
echo "Published $repository/releases/tag/$tag"
