#!/bin/sh
# e2d, Node.js and etcd for one platform. The archive follows this script, and the first run by
# each user unpacks it into that user's cache directory.
set -eu
cache=${CACHE_DIRECTORY:-${XDG_CACHE_HOME:-${HOME:?must be set to unpack e2d}/.cache}}
cache=${cache%%:*}
place=$cache/e2d-DIGEST
# Do not pass on tar's exit code 2: the systemd unit does not restart after that code.
fail() {
  printf '%s\n' "$* To use another directory, set CACHE_DIRECTORY." >&2
  exit 1
}
# Cache cleaners delete single files. No name in the list has a space or a wildcard.
is_complete() {
  [ -f "$place/.files" ] || return 1
  for file in $(tail -n +1 "$place/.files"); do [ -e "$place/$file" ] || return 1; done
}
if ! is_complete; then
  half=$place.$$
  trap 'rm -rf "$half"' EXIT
  trap 'exit 1' HUP INT TERM
  if ! { mkdir -p "$half" && tail -n +LINES "$0" | tar -xzv -C "$half" > "$half/.files" &&
    sync -f "$half"; }; then
    fail "Cannot unpack e2d into $cache. It must be writable, and have about 200 MB free."
  fi
  # Only what is missing moves, because another run may already use the rest.
  for file in '' $(tail -n +1 "$half/.files") .files; do
    [ -e "$place/$file" ] || mv -T "$half/$file" "$place/$file" 2> /dev/null || :
  done
  rm -rf "$half"
  is_complete || fail "Cannot run e2d: $place is incomplete. Delete it, and try again."
  trap - EXIT HUP INT TERM
  # Remove other versions after a week, unless an etcd or e2d is still running from them. The
  # cache is shared, so match only the names that this script creates.
  find "$cache/" -mindepth 1 -maxdepth 1 -type d -ctime +7 -regextype posix-extended \
    -regex '.*/e2d-[0-9a-f]{16}(\.[0-9]+)?' 2> /dev/null | while read -r old; do
    for exe in /proc/[0-9]*/exe; do readlink "$exe" || :; done 2> /dev/null |
      grep -qF "/${old##*/}/" || rm -rf "$old"
  done
fi
[ -x "$place/node" ] || fail "Cannot run e2d from $place. Check that it is not mounted with noexec."
export PATH="$place/etcd:$PATH"
# A symlink with this name replaces etcd-manager's own tool.
case $0 in *etcd-manager-ctl) set -- ctl "$@" ;; esac
exec "$place/node" "$place/program/dist/src/cli/main.js" "$@"
