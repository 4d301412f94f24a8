# The manual is docs/helm.md in e2d's repository.

# A released chart names the image of its release. With the chart from a checkout, set both values:
# to a released image, or to one that you built from e2d's Dockerfile.
image:
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The number of members: 1, 3, 5 or 7. Change it with "helm upgrade", never with "kubectl scale".
replicaCount: 3

# Set this after the first installation. Pods then join or restore the cluster, but never create an
# empty one, even if the volumes and backups are gone or the release has another name.
clusterExists: false

# Flags for etcd, without dashes, such as { max-txn-ops: 256 }.
etcdFlags: {}
# Options of "e2d run", by config key, such as { health-check-timeout: 2m }. They override the
# options that the chart sets.
config: {}

# Kubernetes rejects changes to these two sections. To enlarge volumes: docs/helm/full-volume.md.
persistence:
  # Enough for a database of 1 GB: docs/operations/sizing.md.
  size: 8Gi
  # Empty selects the default storage class.
  storageClass: ""
# A second volume for each pod, on which e2d remembers what the data volume should contain.
markerVolume:
  enabled: false
  size: 1Gi
  storageClass: ""

tls:
  enabled: false
  # A running release gets TLS in three upgrades: with prepare, with switch, and with this empty.
  migration: ""
  # A Secret with tls.crt, tls.key and ca.crt. The manual lists the names that it must cover.
  existingSecret: ""
  # Or let cert-manager issue that Secret, such as { name: my-ca, kind: Issuer }.
  certManager:
    issuerRef: {}
    extraDnsNames: []
  # A ConfigMap or Secret with the trusted CAs, such as trust-manager's. It replaces that ca.crt.
  caBundle:
    configMap: ""
    secret: ""
    key: ca.crt
  # If false, clients need no certificate. Turn on auth as well.
  clientCertAuth: true

gossip:
  # A Secret with gossip.key, from "e2d gossip-key generate". It encrypts gossip.
  existingSecret: ""

auth:
  # On a running release, etcd asks for passwords only after you run "e2d etcd auth enable".
  enabled: false
  # The etcd user that e2d logs in as. It gets the root role.
  user: e2d
  # A Secret with that user's password.
  existingSecret: ""
  passwordKey: password

# etcd's JSON gateway, which Patroni and APISIX need.
gateway:
  enabled: false

backup:
  # Such as s3://BUCKET/PREFIX. Give each release its own prefix. Empty turns backups off.
  url: ""
  # A Secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID. A pod reads it
  # only when it starts.
  credentialsSecret: ""
  # A Secret with backup.key. You cannot restore without this key, so keep a copy elsewhere.
  # If you remove it, backups stop until you set config.snapshot-encryption to false.
  encryptionKeySecret: ""

# Starts a new cluster from other data, instead of empty. It is only read, and can stay set.
restoreFrom:
  # Another cluster's backup store, or the path of a snapshot file in every pod. With
  # ?as-of=2026-11-21T10:00:00Z, a versioned S3 bucket is read as it was then.
  url: ""
  # A revision, a time or a snapshot ID. Empty means the latest.
  point: ""
  # A Secret with the source's backup.key.
  encryptionKeySecret: ""
  # A Secret with the AWS file "credentials", for a url with ?profile=NAME. Otherwise the source is
  # read with backup.credentialsSecret, or the service account.
  awsProfilesSecret: ""

service:
  type: ClusterIP
  # For all Services, such as PreferDualStack and [IPv6, IPv4]. Empty selects the cluster's first
  # family. Kubernetes does not allow a change of the first family later.
  ipFamilyPolicy: ""
  ipFamilies: []
  annotations: {}

serviceAccount:
  create: true
  name: ""
  # For workload identity, such as eks.amazonaws.com/role-arn.
  annotations: {}

podDisruptionBudget:
  enabled: true

networkPolicy:
  enabled: false
  # Who may connect to etcd, as NetworkPolicy peers. The default is every pod in the namespace.
  clients:
    - podSelector: {}
  # Who may read the metrics. The default is every pod in the Kubernetes cluster.
  monitoring:
    - namespaceSelector: {}

# These need the Prometheus Operator. The alert rules need the PodMonitor.
podMonitor:
  enabled: false
  interval: 30s
  labels: {}
prometheusRule:
  enabled: false
  labels: {}

# Enough for a database of 100 MB: docs/operations/sizing.md. A memory limit that is too low kills
# etcd.
resources:
  requests: { cpu: 250m, memory: 512Mi }

# ScheduleAnyway prefers to spread the pods. DoNotSchedule requires it.
spread:
  zones: ScheduleAnyway
  nodes: ScheduleAnyway
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podLabels: {}
# These override the chart's annotations for Istio and Linkerd. An empty value removes one.
podAnnotations: {}

# How long a restarted member must serve before a rolling update continues.
minReadySeconds: 10

# Leaves out runAsUser, runAsGroup and fsGroup below, because OpenShift assigns them.
openShift: false
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  fsGroup: 1000
  # Otherwise every mount makes e2d's private files readable by the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

extraEnv: []
extraVolumes: []
extraVolumeMounts: []

# The Job that checks and resizes the cluster before each upgrade and rollback.
upgradeHook:
  # Applies one change that the Job has refused. Its log names the value for that refusal.
  override: ""
  # Whether Helm prints the Job's log: auto, always or never. auto leaves it out if Flux may be in
  # use, because it crashes Flux's helm-controller before 1.7.0.
  printLog: auto
  # Like podAnnotations, for the Job's pod.
  podAnnotations: {}
  resources:
    requests: { cpu: 50m, memory: 128Mi }

clusterDomain: cluster.local
# The name of the StatefulSet, its volumes and its Services. Never change it after the installation:
# pods with another name get new, empty volumes.
fullnameOverride: ""
