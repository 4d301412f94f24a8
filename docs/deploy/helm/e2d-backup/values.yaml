# The manual is docs/backup/kubeadm-and-k3s.md in e2d's repository.

# A released chart names the image of its release. With the chart from a checkout, set both values:
# to a released image, or to one that you built from e2d's Dockerfile.
image:
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# kubeadm, k3s or rke2. The pod then runs next to etcd, in the node's network, and mounts the three
# files of the API server's credentials for etcd. For any other etcd, set endpoints and tls.
preset: ""

# etcd's client URLs, such as [https://10.0.0.4:2379]. A preset uses port 2379 on 127.0.0.1 or ::1.
endpoints: []

tls:
  # Without a preset: a Secret with etcd's ca.crt, and a client's tls.crt and tls.key.
  existingSecret: ""
  # With a preset: replaces its directory in files/presets.yaml.
  hostDirectory: ""

backup:
  # Such as s3://BUCKET/PREFIX. Give each cluster its own prefix.
  url: ""
  # A Secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID, or ETCDCTL_USER and
  # ETCDCTL_PASSWORD. The pod reads it only when it starts.
  credentialsSecret: ""
  # A Secret with backup.key. You cannot restore without this key: keep a copy outside the cluster.
  encryptionKeySecret: ""
  # If false, everyone who can read the backup store can read all of the cluster's Secrets.
  encryption: true

# Options of "e2d backup", by config key, such as { snapshot-keep-daily: 30d }.
config: {}

scratch:
  # The pod's limit on the node's disk, in Gi. Allow 3.2 times the database, plus 1.5 GB. A restore
  # test that does not fit is skipped with a warning, and later an alert. The heartbeat continues,
  # but earlier lineages are not pruned until a test passes.
  size: 5Gi

# Allow 256 MiB plus the size of the database: docs/operations/sizing.md.
resources:
  requests: { cpu: 50m, memory: 384Mi }

heartbeat:
  # A Secret with the key "url". e2d calls that URL every 30 seconds while the backup is healthy.
  existingSecret: ""

# These need the Prometheus Operator. The alert rules need the PodMonitor.
podMonitor:
  enabled: false
  interval: 30s
  labels: {}
prometheusRule:
  enabled: false
  labels: {}

# Metrics and health checks, without authentication.
http:
  port: 7982
  # With a preset, the port is on the node's loopback address. This value, or the PodMonitor, opens
  # it on all of the node's addresses.
  expose: false

# With a preset, the pod uses the node's DNS. To resolve Services, set ClusterFirstWithHostNet.
dnsPolicy: ClusterFirst

# An existing service account, for workload identity. Its token for the API server is not mounted.
serviceAccount:
  name: ""

# How long the pod stays on a node that has failed. Kubernetes compacts etcd's history after five
# minutes, so a later move leaves a gap in the backup.
nodeFailureSeconds: 30
# These add to what a preset selects and tolerates.
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# The user is 1000, or root with a preset, because only the owner can read etcd's client key.
# If SELinux denies access to the files, set seLinuxOptions to a type that may read them. On RKE2,
# that is { type: rke2_service_t }.
podSecurityContext:
  runAsGroup: 1000
  fsGroup: 1000
  seccompProfile: { type: RuntimeDefault }

extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The name of the Deployment.
fullnameOverride: ""
