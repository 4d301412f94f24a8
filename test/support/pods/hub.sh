#!/usr/bin/env bash
# Usage: hub.sh TOOLS ETCD NODES SERVICES_COMMAND...
# Runs a Kubernetes cluster in the current directory, as PID 1 of new network, mount and PID
# namespaces. The network has no way out, and killing this process kills the whole cluster.
set -euo pipefail
tools=$1 etcd=$2 nodes=$3
shift 3
cluster=$PWD hub=10.0.0.1 hub6=fd00::1

# /proc still belongs to the caller's PID namespace, so this is the PID that the caller sees.
read -r pid _ < /proc/self/stat
echo "$pid" > pid
mount -t proc proc /proc

ip -batch - << END
link set lo up
link add br0 address 02:00:00:00:00:01 type bridge
address add $hub/24 dev br0
address add $hub6/64 dev br0 nodad
link set br0 up
route add 10.96.0.0/16 dev br0
route add fd00:96::/112 dev br0
END
echo 1 | tee /proc/sys/net/{ipv4/ip_forward,ipv6/conf/all/forwarding} > /dev/null
echo 0 | tee /proc/sys/net/ipv4/conf/{all,br0}/send_redirects > /dev/null
if [ -d /proc/sys/net/bridge ]; then
  echo 0 | tee /proc/sys/net/bridge/bridge-nf-call-ip{,6}tables > /dev/null
fi

mkdir hub
cd hub
openssl genrsa -out accounts.key 2048 2> /dev/null
openssl rand -hex 16 > token
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj /CN=api \
  -addext "subjectAltName=IP:$hub,IP:10.96.0.1,DNS:kubernetes.default.svc" \
  -keyout api.key -out api.crt 2> /dev/null
echo "$(< token),admin,admin,system:masters" > tokens.csv
printf 'nameserver %s\nsearch cluster.local\noptions ndots:5\n' $hub > resolv.conf
cat > kubeconfig << END
apiVersion: v1
kind: Config
current-context: test
clusters:
  - name: test
    cluster: { server: "https://$hub:6443", certificate-authority-data: $(base64 -w0 api.crt) }
users: [{ name: admin, user: { token: "$(< token)" } }]
contexts: [{ name: test, context: { cluster: test, user: admin } }]
END
chmod 0600 kubeconfig
cat > Corefile << END
cluster.local in-addr.arpa ip6.arpa {
  bind $hub $hub6
  errors
  kubernetes cluster.local in-addr.arpa ip6.arpa {
    kubeconfig $PWD/kubeconfig test
    pods insecure
  }
}
END

# Restarts a component that exits, as the kubelet would: some exit if the API server is slow.
supervise() {
  local log=$1.log
  shift
  while :; do
    "$@" >> "$log" 2>&1 || sleep 1
  done &
}

# Never returns, because the supervised components never end.
run_nodes() {
  for ((n = 1; n <= nodes; n++)); do
    mkdir -p "$cluster/n$n"
    (cd "$cluster/n$n" && exec "$cluster/node.sh" start "$n" "$tools" > boot.log 2>&1) &
  done
  wait
}

# One thread and less garbage collection save CPU time.
export GOMAXPROCS=1 GOGC=300
supervise services "$@"
if [ "${TEST_PODS_CLUSTER:-}" = kubeadm ]; then run_nodes; fi
supervise etcd "$etcd" --data-dir etcd --unsafe-no-fsync --log-level warn \
  --{listen,advertise}-client-urls=http://127.0.0.1:12379 --listen-peer-urls=http://127.0.0.1:12380
supervise api kube-apiserver --etcd-servers=http://127.0.0.1:12379 --cert-dir=. \
  --{bind,advertise}-address=$hub --tls-cert-file=api.crt --tls-private-key-file=api.key \
  --token-auth-file=tokens.csv --authorization-mode=RBAC --allow-privileged \
  --service-account-issuer=https://kubernetes.default.svc \
  --service-cluster-ip-range=10.96.0.0/16,fd00:96::/112 \
  --service-account-{,signing-}key-file=accounts.key --kubelet-preferred-address-types=InternalIP
until kubectl --kubeconfig kubeconfig get --raw /readyz > /dev/null 2>&1; do sleep 1; done

supervise controllers kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false \
  --secure-port=0 --root-ca-file=api.crt --service-account-private-key-file=accounts.key \
  --flex-volume-plugin-dir="$PWD/volume-plugins" --kube-api-qps=200 --kube-api-burst=200
supervise scheduler kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
supervise dns coredns -conf Corefile
# The nodes route Service addresses to the hub, so one kube-proxy serves them all. The conntrack
# flags keep it from changing the machine's settings.
supervise proxy kube-proxy --kubeconfig=kubeconfig --hostname-override=n1 --masquerade-all \
  --conntrack-max-per-core=0 --conntrack-tcp-timeout-{established,close-wait}=0 --oom-score-adj=0

run_nodes
