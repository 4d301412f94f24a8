# shellcheck shell=bash
# Boots systemd in new namespaces on an overlay of this machine's files, and again after a reboot.
# All writes go to memory and are discarded at exit. Kernel settings are read-only.
# The argument is a directory, into which the script writes the PID of systemd.
set -euo pipefail
folder=$1 root=$1/root

# Control groups of its own: systemd moves processes into groups that it makes.
groups=$folder/groups
mkdir "$groups" "$root"
mount -t cgroup2 cgroup2 "$groups"
trap 'umount "$groups"' EXIT
mount -t tmpfs tmpfs "$root"
mkdir "$root"/{upper,work,all}

cat > "$folder/begin" <<'BEGIN'
set -euo pipefail
folder=$1 root=$1/root
echo 0 > "$2/cgroup.procs"
# /proc is still that of the machine outside, and so is the id.
read -r pid _ < /proc/self/stat
mount --make-rprivate /
mount -t overlay overlay -o "lowerdir=/,upperdir=$root/upper,workdir=$root/work" "$root/all"
cd "$root/all"
mount -t proc proc proc
mount --bind proc/sys proc/sys
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
for place in dev run tmp; do mount -t tmpfs tmpfs "$place"; done
mkdir dev/{pts,shm}
for device in null zero full random urandom tty; do cp -a "/dev/$device" dev; done
ln -s /proc/self/fd dev/fd
ln -s pts/ptmx dev/ptmx
if [ ! -d old ]; then
  mkdir old
  systemd-id128 new > etc/machine-id
  rm -f etc/fstab
  # Otherwise each package installation indexes all manual pages again.
  rm -f var/lib/man-db/auto-update
  # Nothing of this machine is to start, but for what any service needs.
  rm -rf etc/systemd/system/*.wants
  for unit in apt-daily.timer apt-daily-upgrade.timer systemd-networkd-wait-online.service; do
    ln -sf /dev/null "etc/systemd/system/$unit"
  done
fi
pivot_root . old
exec unshare --cgroup bash -c 'mount -t cgroup2 cgroup2 /sys/fs/cgroup
  echo "$2" > "/old$1/pid.new"
  mv "/old$1/pid.new" "/old$1/pid"
  umount -l /old
  exec env -i container=e2d-test PATH=/usr/sbin:/usr/bin:/sbin:/bin \
    /lib/systemd/systemd --unit=basic.target --log-target=journal --show-status=no' -- "$folder" "$pid"
BEGIN

# The kernel ends a machine of this kind with SIGHUP when it is to start again.
status=129
while [ "$status" = 129 ]; do
  group=$(mktemp -d "$groups/e2d-test-XXXXXX")
  status=0
  unshare --mount --pid --fork --kill-child --uts --ipc --net \
    bash "$folder/begin" "$folder" "$group" || status=$?
  find "$group" -depth -type d -exec rmdir {} \;
done
