# Replaces kubeadm's etcd, which has no automatic recovery. For the steps, see
# docs/migration/kubeadm-static-pod.md.
# Replace IMAGE with the name of e2d's image. A release's copy of this file already has it.
# Replace the 10.0.0.x addresses with those of the control plane machines, CLIENT_URL with this
# machine's --advertise-client-urls, and BUCKET with your bucket name.
# Backups are encrypted with /etc/kubernetes/pki/etcd/backup.key. Keep a copy of that key outside
# these machines and the bucket: you cannot restore without it.
# "kubeadm upgrade" overwrites this file unless you pass --etcd-upgrade=false.
# e2d uses kubeadm's certificates, and the API server keeps using 127.0.0.1:2379. The API is
# unavailable without etcd, so this pod uses no Secret and no service account.
apiVersion: v1
kind: Pod
metadata:
  name: etcd
  namespace: kube-system
  labels: { component: etcd, tier: control-plane }
  annotations:
    # kubeadm finds the members through this annotation.
    kubeadm.kubernetes.io/etcd.advertise-client-urls: "CLIENT_URL"
spec:
  hostNetwork: true
  priority: 2000001000
  priorityClassName: system-node-critical
  # Allows time to transfer leadership, stop etcd and finish the backup in a slow store.
  terminationGracePeriodSeconds: 300
  securityContext:
    # kubeadm's keys belong to root.
    runAsUser: 0
    runAsGroup: 0
    seccompProfile: { type: RuntimeDefault }
  containers:
    - name: etcd
      image: IMAGE
      args: ["run"]
      env:
        - { name: E2D_REQUIRED_CLUSTER_SIZE, value: "3" }
        # Each machine finds its own address in this list.
        - { name: E2D_BOOTSTRAP_ADDRS, value: "10.0.0.4,10.0.0.5,10.0.0.6" }
        - { name: E2D_HTTP_ADDR, value: ":7982" }
        # Upgrades etcd once all members have an image with another version.
        - { name: E2D_ETCD_FOLLOW_INSTALLED, value: "true" }
        - { name: E2D_SNAPSHOT_BACKUP_URL, value: "s3://BUCKET/kubernetes" }
        - { name: E2D_SNAPSHOT_ENCRYPTION_KEY_FILE, value: /pki/backup.key }
        - { name: E2D_CA_CERT, value: /pki/ca.crt }
        # The gossip key is derived from the CA key.
        - { name: E2D_CA_KEY, value: /pki/ca.key }
        - { name: E2D_SERVER_CERT, value: /pki/server.crt }
        - { name: E2D_SERVER_KEY, value: /pki/server.key }
        - { name: E2D_PEER_CERT, value: /pki/peer.crt }
        - { name: E2D_PEER_KEY, value: /pki/peer.key }
        # The marker file that identifies the data disk must be on a different disk.
        - { name: STATE_DIRECTORY, value: /machine }
        # kubeadm names each member after its node.
        - name: E2D_NAME
          valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
        # kubeadm's flags for etcd 3.6. e2d turns on InitialCorruptCheck itself. Add your own flags.
        - name: E2D_ETCD_EXTRA_ARGS
          value: >-
            --listen-metrics-urls=http://127.0.0.1:2381
            --snapshot-count=10000
            --watch-progress-notify-interval=5s
      # There is deliberately no livenessProbe or startupProbe: killing the container would also
      # kill etcd. The image restarts a crashed or hung e2d inside the container.
      readinessProbe:
        httpGet: { host: 127.0.0.1, port: 7982, path: /member, scheme: HTTPS }
        periodSeconds: 10
        timeoutSeconds: 5
      resources:
        requests: { cpu: 100m, memory: 512Mi }
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        # The data directory may belong to the user etcd, as the CIS benchmark recommends.
        capabilities: { drop: [ALL], add: [DAC_OVERRIDE, FOWNER] }
      volumeMounts:
        - { name: data, mountPath: /data, mountPropagation: HostToContainer }
        - { name: machine, mountPath: /machine }
        - { name: pki, mountPath: /pki }
        - { name: tmp, mountPath: /tmp }
  volumes:
    - name: data
      hostPath: { path: /var/lib/etcd, type: DirectoryOrCreate }
    - name: machine
      hostPath: { path: /var/lib/e2d.machine, type: DirectoryOrCreate }
    - name: pki
      hostPath: { path: /etc/kubernetes/pki/etcd, type: Directory }
    - name: tmp
      emptyDir: {}
