# Runs e2d and etcd on each of three labelled machines:
#   kubectl label node NAME e2d.example.com/member=true
# Replace IMAGE with the name of e2d's image. A release's copy of this file already has it.
# Replace BUCKET with your bucket name; e2d does not start until you do.
# The certificates and keys come from the Secret e2d-tls. To create it, see docs/kubernetes.md.
# Keep a copy of backup.key outside this cluster and the bucket: you cannot restore without it.
# For the etcd of this Kubernetes cluster itself, use static-pod.yaml instead.
apiVersion: v1
kind: ServiceAccount
metadata: { name: e2d, namespace: kube-system }
---
# Nodes discover each other by listing pods. This needs the Kubernetes API, but not cluster DNS.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: e2d, namespace: kube-system }
rules:
  - { apiGroups: [""], resources: [pods], verbs: [list] }
  # e2d keeps the endpoints of the client Service.
  - { apiGroups: [""], resources: [services], resourceNames: [e2d], verbs: [get] }
  - { apiGroups: [""], resources: [endpoints], resourceNames: [e2d], verbs: [get, update] }
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, create, update, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: e2d, namespace: kube-system }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: e2d }
subjects:
  - { kind: ServiceAccount, name: e2d, namespace: kube-system }
---
# The client Service. It resolves to the members that are currently serving. It has no selector,
# because the pod of a spare is ready too.
apiVersion: v1
kind: Service
metadata: { name: e2d, namespace: kube-system }
spec:
  clusterIP: None
  ports:
    - { name: client, port: 2379 }
---
# Keeps quorum during evictions. A DaemonSet requires an absolute number: use 3 for 5 members, and
# add 1 for each spare.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: e2d, namespace: kube-system }
spec:
  minAvailable: 2
  selector:
    matchLabels: { app: e2d }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: e2d
  namespace: kube-system
  labels: { app: e2d }
spec:
  selector:
    matchLabels: { app: e2d }
  # Updates one pod at a time and waits until it is ready, so a broken image affects only one.
  updateStrategy:
    type: RollingUpdate
    rollingUpdate: { maxUnavailable: 1 }
  minReadySeconds: 30
  template:
    metadata:
      labels: { app: e2d }
    spec:
      nodeSelector: { e2d.example.com/member: "true" }
      priorityClassName: system-node-critical
      tolerations:
        - { operator: Exists }
      # Members use their machine's address, which does not change when a pod is replaced.
      hostNetwork: true
      # Use the machine's DNS settings, because etcd may start before cluster DNS.
      dnsPolicy: Default
      # Allows time to transfer leadership, stop etcd and finish the backup in a slow store.
      terminationGracePeriodSeconds: 300
      serviceAccountName: e2d
      securityContext:
        # Lets e2d, and no other user, read its keys.
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # Gives the host's directories to e2d's user. It keeps running as a sidecar, and restarts when
        # /data is deleted on the host, because the runtime then recreates it for root.
        - name: own-the-data
          image: IMAGE
          restartPolicy: Always
          command:
            - bash
            - -c
            - |
              trap exit TERM
              install -d -o node -g node -m 0700 /data /machine || exit
              while [ -d /data ] && [ "$(stat -c %h /data)" != 0 ]; do sleep 5 & wait; done
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL], add: [CHOWN, DAC_OVERRIDE, FOWNER] }
          volumeMounts:
            - { name: data, mountPath: /data, mountPropagation: HostToContainer }
            - { name: machine, mountPath: /machine }
      containers:
        - name: e2d
          image: IMAGE
          args: ["run"]
          # All options are environment variables, so that "kubectl exec" commands see them too.
          env:
            - { name: E2D_REQUIRED_CLUSTER_SIZE, value: "3" }
            - { name: E2D_HTTP_ADDR, value: ":7982" }
            - { name: E2D_PEER_DISCOVERY, value: "k8s-labels:app=e2d" }
            - { name: E2D_K8S_ENDPOINTS, value: kube-system/e2d }
            # Upgrades etcd once all members have an image with another version.
            - { name: E2D_ETCD_FOLLOW_INSTALLED, value: "true" }
            - { name: E2D_CA_CERT, value: /tls/ca.crt }
            - { name: E2D_SERVER_CERT, value: /tls/server.crt }
            - { name: E2D_SERVER_KEY, value: /tls/server.key }
            - { name: E2D_PEER_CERT, value: /tls/peer.crt }
            - { name: E2D_PEER_KEY, value: /tls/peer.key }
            - { name: E2D_CLIENT_CERT, value: /tls/client.crt }
            - { name: E2D_CLIENT_KEY, value: /tls/client.key }
            - { name: E2D_GOSSIP_KEY_FILE, value: /tls/gossip.key }
            # Without a backup store, losing all disks means starting over with an empty cluster.
            - { name: E2D_SNAPSHOT_BACKUP_URL, value: "s3://BUCKET/e2d" }
            - { name: E2D_SNAPSHOT_ENCRYPTION_KEY_FILE, value: /tls/backup.key }
            # The marker file that identifies the data disk must be on a different disk.
            - { name: STATE_DIRECTORY, value: /machine }
            - name: E2D_HOST
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
            - name: E2D_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
            # With these, e2d's advice names kubectl commands for this pod.
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # The readiness probe needs this. It changes with every new pod template.
            - name: POD_REVISION
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['controller-revision-hash']" } }
          # There is deliberately no livenessProbe or startupProbe: killing the container would also
          # kill etcd. The image restarts a crashed or hung e2d inside the container.
          # A serving member is ready even if e2d or another member has failed, because an update
          # replaces all unready pods at once. A spare is ready too, so that an update gets past it.
          readinessProbe:
            exec: { command: [e2d-ready, --or-spare, --strict] }
            periodSeconds: 4
            timeoutSeconds: 8
          resources:
            requests: { cpu: 250m, memory: 512Mi }
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            # Makes a disk visible even if it is mounted after the pod starts.
            - { name: data, mountPath: /data, mountPropagation: HostToContainer }
            - { name: machine, mountPath: /machine }
            - { name: tmp, mountPath: /tmp }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - name: data
          hostPath: { path: /var/lib/e2d, type: DirectoryOrCreate }
        - name: machine
          hostPath: { path: /var/lib/e2d.machine, type: DirectoryOrCreate }
        - name: tmp
          emptyDir: {}
        - name: tls
          secret: { secretName: e2d-tls, defaultMode: 0400 }
