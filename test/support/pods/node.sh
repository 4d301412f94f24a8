#!/usr/bin/env bash
# Usage: node.sh start NUMBER TOOLS
# Runs one Kubernetes node in the current directory: containerd and a kubelet, in their own user,
# network, mount, PID, IPC, UTS and cgroup namespaces. Each stage below starts the next one.
set -euo pipefail
stage=$1 n=$2 tools=${3:-}
hub=10.0.0.1 address=10.0.0.$((n + 3)) hub6=fd00::1 address6=fd00::$((n + 3))

# The address families of the node and its pods, in order. layout.ts has the same list.
case $n in
  5) families=(4 6) ;;
  6) families=(6 4) ;;
  7) families=(6) ;;
  *) families=(4) ;;
esac
addresses=([4]=$address [6]=$address6)
subnets=([4]="10.244.$n.0/24" [6]="fd00:244:$n::/64")
resolvers=([4]=$hub [6]=$hub6)

is_cgroup_v2() { [ -e /sys/fs/cgroup/cgroup.controllers ]; }

# The kubelet tolerates missing privileges only in a real user namespace. IDs map to themselves.
start() {
  local group child family
  (
    while read -r group; do
      mkdir "$group/n$n"
      if [ -e "$group/cpuset.effective_cpus" ]; then cp "$group"/cpuset.{cpus,mems} "$group/n$n"; fi
      echo 0 > "$group/n$n/cgroup.procs"
    done < ../cgroups
    # Without --keep-caps, the shell would have no privileges left once the IDs are mapped.
    exec unshare --user --keep-caps --net --cgroup "$0" await-network "$n" "$tools"
  ) &
  child=$!
  until [ -e unshared ]; do sleep 0.1; done
  echo '0 0 65536' | tee "/proc/$child"/{uid,gid}_map > /dev/null
  ip link add "v$n" type veth peer eth0 netns "$child"
  ip link set "v$n" master br0 up
  for family in "${families[@]}"; do ip route add "${subnets[family]}" via "${addresses[family]}"; done
  touch connected
  wait
}

# The node's cgroup can give controllers to the pods only if it has no processes itself.
delegate_controllers() {
  mkdir "$1/init"
  echo 0 > "$1/init/cgroup.procs"
  echo '+cpu +cpuset +memory +pids' > "$1/cgroup.subtree_control"
}

await_network() {
  touch unshared
  until [ -e connected ]; do sleep 0.1; done
  ip -batch - << END
link set lo up
address add $address/24 dev eth0
link set eth0 up
route add default via $hub
END
  echo 1 > /proc/sys/net/ipv4/ip_forward
  if [[ ${families[*]} == *6* ]]; then
    ip address add "$address6/64" dev eth0 nodad
    ip route add default via $hub6
    echo 1 > /proc/sys/net/ipv6/conf/all/forwarding
  fi
  if is_cgroup_v2; then delegate_controllers "$(< ../cgroups)/n$n"; fi
  exec unshare --mount --pid --uts --ipc --fork "$0" boot "$n" "$tools"
}

bind() {
  mkdir -p "$2"
  mount --bind -o "${3:-rw}" "$1" "$2"
}

mount_cgroups() {
  local path type options
  if is_cgroup_v2; then
    mount -t cgroup2 cgroup2 sys/fs/cgroup
    return
  fi
  mount -t tmpfs tmpfs sys/fs/cgroup
  grep -E '^\S+ /sys/fs/cgroup/\S+ cgroup2? ' /proc/self/mounts | while read -r _ path type options _; do
    mkdir ".$path"
    mount -t "$type" -o "$options" "$type" ".$path"
  done
}

mount_kernel_file_systems() {
  local path
  mount -t proc proc proc
  # Only the network settings belong to this node. The others are the machine's.
  mount --bind proc/sys proc/sys
  mount --bind proc/sys/net proc/sys/net
  mount -o remount,bind,ro proc/sys
  mount -t sysfs -o ro sysfs sys
  for path in dev run tmp; do mount -t tmpfs tmpfs "$path"; done
  mount_cgroups
  for path in null zero full random urandom tty; do
    touch "dev/$path"
    mount --bind "/dev/$path" "dev/$path"
  done
  mkdir dev/{pts,shm}
  mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
  ln -s pts/ptmx /proc/self/fd dev/
}

boot() {
  local files=$PWD path next=serve
  mkdir -p upper work merged var/{lib,log} etc/kubernetes/manifests
  install -D "$0" upper/opt/node.sh
  if [ "${TEST_PODS_CLUSTER:-}" = kubeadm ]; then
    next=serve-kubeadm
    install -D ../systemctl.sh upper/usr/bin/systemctl
  else
    cp ../hub/kubeconfig etc/kubernetes/
  fi
  mount -t overlay overlay -o "userxattr,lowerdir=$tools/machine,upperdir=upper,workdir=work" merged
  cd merged
  mount_kernel_file_systems
  # The tests read and change these directories from outside.
  for path in var/lib var/log etc/kubernetes; do bind "$files/$path" "$path"; done
  bind "$tools/kubernetes" opt/kubernetes ro
  hostname "n$n"
  printf '%032d\n' "$n" > etc/machine-id
  echo "nameserver $hub" > etc/resolv.conf
  printf '127.0.0.1 localhost\n%s n%s\n' "$address" "$n" > etc/hosts
  mkdir old
  pivot_root . old
  umount --lazy /old
  mount --make-rshared /
  exec env -i PATH=/opt/kubernetes/bin:/usr/sbin:/usr/bin GOMAXPROCS=1 GOGC=300 \
    tini -- /opt/node.sh "$next" "$n"
}

configure() {
  local family ranges=
  for family in "${families[@]}"; do ranges+=",[{ \"subnet\": \"${subnets[family]}\" }]"; done
  mkdir -p /etc/cni/net.d
  cat > /etc/containerd/config.toml << END
version = 2
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.zfs"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
disable_hugetlb_controller = true
cni.bin_dir = "/usr/lib/cni"
cni.ip_pref = "ipv${families[0]}"
registry.mirrors.localhost.endpoint = ["http://$hub:5000"]
# The registry of the release rehearsal.
registry.mirrors."localhost:5001".endpoint = ["http://$hub:5001"]
END
  cat > /etc/cni/net.d/pods.conflist << END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{
  "type": "bridge", "isDefaultGateway": true,
  "ipam": { "type": "host-local", "ranges": [${ranges#,}] } }] }
END
  cat > /etc/kubelet.yaml << END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: { KubeletInUserNamespace: true }
staticPodPath: /etc/kubernetes/manifests
clusterDNS: ["${resolvers[families[0]]}"]
clusterDomain: cluster.local
cgroupDriver: cgroupfs
# As on cgroup v1, the memory limit kills one process instead of the container.
singleProcessOOMKill: true
failSwapOn: false
oomScoreAdj: 0
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 10Mi }
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
END
}

start_containerd() {
  configure
  containerd > /var/log/containerd.log 2>&1 &
  until [ -S /run/containerd/containerd.sock ]; do sleep 0.2; done
}

# Runs the kubelet as the systemd unit in kubeadm's packages does. systemctl.sh controls it.
serve_kubeadm() {
  local flags
  start_containerd
  touch /var/log/kubelet.log
  while sleep 1; do
    if [ ! -e /run/kubelet.active ] || [ ! -e /var/lib/kubelet/config.yaml ]; then continue; fi
    read -ra flags < <(cut -d '"' -f 2 /var/lib/kubelet/kubeadm-flags.env) || continue
    kubelet --config /var/lib/kubelet/config.yaml --kubeconfig /etc/kubernetes/kubelet.conf \
      --bootstrap-kubeconfig /etc/kubernetes/bootstrap-kubelet.conf "${flags[@]}" \
      --housekeeping-interval 60s >> /var/log/kubelet.log 2>&1 &
    echo $! > /run/kubelet.pid
    wait $! || true
    rm /run/kubelet.pid
  done
}

serve() {
  local zones=(c a b) family own='' taints=''
  for family in "${families[@]}"; do own+=,${addresses[family]}; done
  # Only a story that asks for IPv6 gets it.
  if [[ ${families[*]} == *6* ]]; then taints=ipv6:NoSchedule; fi
  start_containerd
  while :; do
    kubelet --config /etc/kubelet.yaml --kubeconfig /etc/kubernetes/kubeconfig \
      --node-ip "${own#,}" --node-labels "topology.kubernetes.io/zone=${zones[n % 3]}" \
      ${taints:+--register-with-taints "$taints"} \
      --housekeeping-interval 60s >> /var/log/kubelet.log 2>&1 || sleep 1
  done
}

"${stage//-/_}"
