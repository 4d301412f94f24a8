#!/bin/sh
# e2d, Node.js and etcd for one platform. The archive follows this script, and the first run by
# each user unpacks it into that user's cache directory.
set -eu
cache=${CACHE_DIRECTORY:-${XDG_CACHE_HOME:-${HOME:?must be set to unpack e2d}/.cache}}
place=${cache%%:*}/e2d-DIGEST
if [ ! -d "$place" ]; then
  half=$place.$$
  if ! { mkdir -p "$half" && tail -n +LINES "$0" | tar -xz -C "$half" && sync -f "$half"; }; then
    rm -rf "$half"
    # Do not pass on tar's exit code 2: the systemd unit does not restart after that code.
    exit 1
  fi
  # If two first runs race, the first to finish wins.
  mv -T "$half" "$place" 2> /dev/null || rm -rf "$half"
  # Remove other versions after a week, unless an etcd or e2d is still running from them.
  find "${cache%%:*}" -maxdepth 1 -name 'e2d-*' -ctime +7 2> /dev/null | while read -r old; do
    for exe in /proc/[0-9]*/exe; do readlink "$exe" || :; done 2> /dev/null |
      grep -qF "$old/" || rm -rf "$old"
  done
fi
export PATH="$place/etcd:$PATH"
# A symlink with this name replaces etcd-manager's own tool.
case $0 in *etcd-manager-ctl) set -- ctl "$@" ;; esac
exec "$place/node" "$place/program/dist/src/cli/main.js" "$@"
