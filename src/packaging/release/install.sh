#!/bin/sh
# Usage: sh install.sh [DIRECTORY]
# Installs e2d's single binary, by default into ~/.local/bin, or for root into /usr/local/bin.
# Each release has its own copy of this script, with its address and its checksums.
set -eu

fail() {
  printf 'Cannot install e2d: %s\n' "$*" >&2
  exit 1
}

download() {
  if command -v curl > /dev/null; then
    curl --fail --location --progress-bar --connect-timeout 60 --speed-time 60 --output "$2" "$1"
  elif command -v wget > /dev/null; then
    wget -T 60 -O "$2" "$1"
  else
    fail 'install curl or wget first.'
  fi
}

# Nothing runs before the last line, so a download of this script that is cut off does nothing.
main() {
  case $(uname -sm) in
    'Linux x86_64') arch=amd64 expected=@AMD64_SHA256@ ;;
    'Linux aarch64' | 'Linux arm64') arch=arm64 expected=@ARM64_SHA256@ ;;
    *) fail "there is no binary for $(uname -sm), only for Linux on amd64 and arm64." ;;
  esac
  url=@DOWNLOADS@/e2d-linux-$arch
  directory=${1:-}
  case $directory in
    -*) fail 'the only argument is a directory, as in "sh install.sh /opt/bin".' ;;
    '') if [ "$(id -u)" = 0 ]; then directory=/usr/local/bin; else directory=$HOME/.local/bin; fi ;;
    /*) ;;
    *) directory=$PWD/$directory ;;
  esac
  case $directory in ?*/) directory=${directory%/} ;; esac
  [ ! -d "$directory/e2d" ] || fail "$directory/e2d is a directory. Move it, or install elsewhere."
  command -v sha256sum > /dev/null || fail 'install sha256sum first.'

  # In the target directory, the file can be run and renamed. /tmp may allow neither.
  work=$(mkdir -p "$directory" && mktemp -d "$directory/.e2d-install.XXXXXX") ||
    fail "$directory is not writable. Pass another directory."
  trap 'rm -rf "$work"' EXIT
  trap 'exit 1' HUP INT TERM
  # A run that was killed has left its directory. After a day, no download still uses it.
  find "$directory/" -maxdepth 1 -type d -name '.e2d-install.??????' -mtime +0 \
    -exec rm -rf {} + 2> /dev/null || :

  echo "Downloading $url"
  download "$url" "$work/e2d" || fail "the download of $url failed."
  actual=$(sha256sum < "$work/e2d")
  [ "${actual%% *}" = "$expected" ] ||
    fail "the download is corrupt or not authentic. Its SHA-256 is ${actual%% *}, not $expected."
  chmod 0755 "$work/e2d"
  # This unpacks the binary for its first start. An unusable cache is only a warning, because
  # another user, such as that of a service, may be the one to run e2d.
  has_cache=true
  version=$("$work/e2d" version 2> "$work/error") || has_cache=false
  $has_cache || version=$(CACHE_DIRECTORY=$work "$work/e2d" version) ||
    fail "the binary does not run here. $directory needs about 300 MB free, and must not be" \
      'mounted with noexec. The machine needs glibc 2.28 or later, libstdc++, libatomic, tar and' \
      'gzip.'
  mv -fT "$work/e2d" "$directory/e2d"

  echo "Installed $version as $directory/e2d"
  case :$PATH: in
    *":$directory:"*) ;;
    *) echo "Add it to your PATH: export PATH=\"$directory:\$PATH\"" ;;
  esac
  $has_cache || echo "Warning: this user cannot run e2d yet. $(cat "$work/error")" >&2
}

main "$@"
