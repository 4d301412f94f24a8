# Continuously backs up an etcd cluster that e2d does not manage. Replace BUCKET and the endpoints.
# The Secret e2d-backup holds ca.crt, client.crt, client.key and backup.key.
# Replace IMAGE with the name of e2d's image. A release's copy of this file already has it.
apiVersion: apps/v1
kind: Deployment
metadata: { name: e2d-backup, namespace: kube-system }
spec:
  replicas: 1
  # A new pod continues the lineage only if the old one has stopped first.
  strategy: { type: Recreate }
  selector: { matchLabels: { app: e2d-backup } }
  template:
    metadata: { labels: { app: e2d-backup } }
    spec:
      automountServiceAccountToken: false
      # Otherwise a Service named e2d would add variables that look like options.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 300
      securityContext:
        # Lets e2d read its keys.
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: backup
          image: IMAGE
          args: ["backup"]
          env:
            - { name: ETCDCTL_ENDPOINTS, value: "https://10.0.0.4:2379,https://10.0.0.5:2379" }
            - { name: ETCDCTL_CACERT, value: /keys/ca.crt }
            - { name: ETCDCTL_CERT, value: /keys/client.crt }
            - { name: ETCDCTL_KEY, value: /keys/client.key }
            - { name: E2D_SNAPSHOT_BACKUP_URL, value: "s3://BUCKET/etcd" }
            - { name: E2D_SNAPSHOT_ENCRYPTION, value: "true" }
            - { name: E2D_SNAPSHOT_ENCRYPTION_KEY_FILE, value: /keys/backup.key }
            - { name: E2D_STATE_DIR, value: /data/e2d }
            - { name: E2D_HTTP_ADDR, value: "0.0.0.0:7982" }
          ports:
            - { name: http, containerPort: 7982 }
          readinessProbe:
            httpGet: { path: /readyz, port: http }
          resources:
            requests: { cpu: 50m, memory: 384Mi }
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: scratch, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            - { name: keys, mountPath: /keys, readOnly: true }
      volumes:
        # For restore tests: docs/operations/sizing.md. Nothing has to outlive the pod.
        - name: scratch
          emptyDir: {}
        # Commands such as "e2d snapshot diff" unpack a snapshot here.
        - name: tmp
          emptyDir: {}
        - name: keys
          secret: { secretName: e2d-backup, defaultMode: 0440 }
