# shellcheck shell=bash
# A machine to run the lines of the documents on, as they are printed: /etc, /var/lib, /tmp/e2d and
# the network are its own, and end with it. Called in namespaces of its own, with the program of e2d
# and a folder: it has the lines, and takes what is written.
set -euo pipefail
folder=$1 main=$2

cp -a /etc "$folder/etc" && mount --bind "$folder/etc" /etc
mkdir -p /tmp/e2d
for place in /var/lib /tmp/e2d /run; do mount -t tmpfs tmpfs "$place"; done
ip link set lo up
ip link add lan type bridge
ip link set lan up
ip address add 10.0.0.4/24 dev lan

# The other machines have a network of their own.
for host in 5 6; do
  ip netns add "m$host"
  ip link add "to$host" type veth peer name eth0 netns "m$host"
  ip link set "to$host" master lan up
  for end in lo eth0; do ip -n "m$host" link set "$end" up; done
  ip -n "m$host" address add "10.0.0.$host/24" dev eth0
done
there() { ip netns exec "m$1" node "$main" "${@:2}"; }

# Types the word that a command asks for, as a person would.
typed() {
  rm -f "$folder/over"
  : > "$folder/shown"
  {
    word=
    until [ -n "$word" ] || [ -e "$folder/over" ]; do
      sleep 0.2
      word=$(sed -n 's/.*Enter "\([^"]*\)" to confirm.*/\1/p' "$folder/shown")
    done
    # Nobody listens any more where nothing was asked.
    if [ -n "$word" ]; then echo "$word"; fi
  } | {
    local code=0
    script -qefc "node $main $*" "$folder/shown" || code=$?
    touch "$folder/over"
    return "$code"
  }
}

e2d() {
  case " $* " in
    *" --dry-run "*) node "$main" "$@" ;;
    " restore "* | " recover "*) typed "$@" ;;
    *) node "$main" "$@" ;;
  esac
}

# What it is called for is there: the tests do not run on what is being built.
npm() { :; }

# Starts what a unit says, as systemd would, but as root. Stops what it has started.
systemctl() {
  local verb=$1 unit=${!#} instance file line
  instance=${unit#*@}
  file=/etc/systemd/system/${unit%"$instance"}
  [ "$instance" = "$unit" ] && file=/etc/systemd/system/$unit
  if [[ "$verb" =~ ^(restart|stop|disable)$ ]]; then
    kill "$(cat "$folder/$unit.pid")"
    while kill -0 "$(cat "$folder/$unit.pid")" 2> /dev/null; do sleep 0.1; done
  fi
  [[ "$verb" =~ ^(stop|disable)$ ]] && return
  line=$(sed -n 's/^ExecStart=//p' "$file.service")
  line=${line//%i/$instance}
  # The command line of the unit must be split into words.
  # shellcheck disable=SC2086
  node "$main" ${line#/usr/local/bin/e2d } 2>> "$folder/$unit.log" &
  echo $! > "$folder/$unit.pid"
}

# The test writes this file, so there is nothing for ShellCheck to follow.
# shellcheck source=/dev/null
source "$folder/lines"
