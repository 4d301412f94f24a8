# The label of the nodes that run etcd, and the files with which the API server connects to it.

# From cmd/kubeadm/app/constants/constants.go in kubernetes/kubernetes.
kubeadm:
  nodeLabel: node-role.kubernetes.io/control-plane
  directory: /etc/kubernetes/pki
  files:
    ca.crt: etcd/ca.crt
    tls.crt: apiserver-etcd-client.crt
    tls.key: apiserver-etcd-client.key

# From pkg/daemons/control/deps/deps.go in k3s-io/k3s, which RKE2 also uses.
k3s:
  nodeLabel: node-role.kubernetes.io/etcd
  directory: /var/lib/rancher/k3s/server/tls/etcd
  files: { ca.crt: server-ca.crt, tls.crt: client.crt, tls.key: client.key }
rke2:
  nodeLabel: node-role.kubernetes.io/etcd
  directory: /var/lib/rancher/rke2/server/tls/etcd
  files: { ca.crt: server-ca.crt, tls.crt: client.crt, tls.key: client.key }
  # With the CIS profile, the key belongs to root, or to the user etcd if the node ever ran a release
  # before 1.33.4 and its backports.
  rootCapabilities: [DAC_OVERRIDE]
