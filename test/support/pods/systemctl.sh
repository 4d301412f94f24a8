#!/usr/bin/env bash
# Stands in for systemctl on a node, which has no systemd. Its only unit is the kubelet of node.sh.
set -euo pipefail

stop() {
  rm -f /run/kubelet.active
  if [ -e /run/kubelet.pid ]; then kill "$(< /run/kubelet.pid)"; fi
  while [ -e /run/kubelet.pid ]; do sleep 0.2; done
}

case $* in
  daemon-reload | 'status kubelet' | 'is-enabled kubelet') ;;
  'is-active kubelet') [ -e /run/kubelet.active ] && echo active ;;
  'stop kubelet') stop ;;
  'start kubelet') touch /run/kubelet.active ;;
  'restart kubelet') stop && touch /run/kubelet.active ;;
  'show '* | 'list-units '*) ;;
  *) echo "Unit ${2:-} could not be found." && exit 4 ;;
esac
