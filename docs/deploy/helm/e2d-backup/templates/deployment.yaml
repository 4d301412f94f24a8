{{- $preset := get (.Files.Get "files/presets.yaml" | fromYaml) (.Values.preset | default "") | default dict }}
{{- $selector := include "e2d-backup.selector" . | fromYaml }}
{{- $isLoopback := and $preset (not .Values.http.expose) (not .Values.podMonitor.enabled) | empty | not }}

{{- $options := dict "snapshot-backup-url" .Values.backup.url "snapshot-encryption" .Values.backup.encryption }}
{{- $_ := set $options "state-dir" "/data/e2d" }}
{{- $_ = set $options "http-addr" (printf "%s:%d" (ternary "127.0.0.1" "0.0.0.0" $isLoopback) (int .Values.http.port)) }}
{{- $secrets := dict }}
{{- with .Values.backup.encryptionKeySecret }}
{{- $_ = set $secrets "backup" . }}
{{- /* Without encryption, the key still reads the earlier backups. */}}
{{- $use := ternary "encryption" "decryption" $.Values.backup.encryption }}
{{- $_ = set $options (printf "snapshot-%s-key-file" $use) "/secrets/backup/backup.key" }}
{{- end }}
{{- with .Values.tls.existingSecret }}
{{- $_ = set $secrets "tls" . }}
{{- end }}

{{- $context := deepCopy (.Values.podSecurityContext | default dict) }}
{{- if not (hasKey $context "runAsUser") }}
{{- $_ = set $context "runAsUser" (ternary 1000 0 (empty $preset)) }}
{{- end }}
{{- $_ = set $context "runAsNonRoot" (ne (int $context.runAsUser) 0) -}}

apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "e2d-backup.metadata" . | nindent 2 }}
spec:
  replicas: 1
  # A new pod continues the lineage only if the old one has stopped first.
  strategy: { type: Recreate }
  selector: { matchLabels: {{ toJson $selector }} }
  template:
    metadata:
      labels: {{ merge (dict) $selector .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      automountServiceAccountToken: false
      # For a Service named e2d, Kubernetes would set variables that look like options of e2d.
      enableServiceLinks: false
      # Allows time to store the last changes in a slow store.
      terminationGracePeriodSeconds: 300
      securityContext: {{ toJson $context }}
      {{- with .Values.serviceAccount.name }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- range $field := list "dnsPolicy" "imagePullSecrets" "nodeSelector" "priorityClassName" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- if $preset }}
      hostNetwork: true
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions: [{ key: {{ $preset.nodeLabel }}, operator: Exists }]
      {{- end }}
      tolerations:
        {{- range list "not-ready" "unreachable" }}
        - key: node.kubernetes.io/{{ . }}
          operator: Exists
          effect: NoExecute
          tolerationSeconds: {{ int $.Values.nodeFailureSeconds }}
        {{- end }}
        {{- if $preset }}
        - { key: node-role.kubernetes.io/control-plane, operator: Exists }
        - { key: node-role.kubernetes.io/master, operator: Exists }
        - { key: node-role.kubernetes.io/etcd, operator: Exists }
        - { key: CriticalAddonsOnly, operator: Exists }
        {{- end }}
        {{- range .Values.tolerations }}
        - {{ toJson . }}
        {{- end }}
      containers:
        - name: backup
          image: {{ printf "%s:%s" .Values.image.repository (include "e2d-backup.text" .Values.image.tag) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [backup]
          # Options are variables, so that commands in "kubectl exec" see them too.
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            # The file system does not show the volume's limit.
            - name: POD_SCRATCH_BYTES
              value: {{ trimSuffix "Gi" .Values.scratch.size | atoi | mul 1073741824 | quote }}
            - name: ETCDCTL_ENDPOINTS
              value: {{ join "," .Values.endpoints | default "https://127.0.0.1:2379" | quote }}
            {{- if not .Values.endpoints }}
            # Makes e2d also try ::1, where etcd listens in an IPv6 cluster.
            - { name: POD_ETCD_ON_LOOPBACK, value: "true" }
            {{- end }}
            {{- if or $preset $secrets.tls }}
            - { name: ETCDCTL_CACERT, value: /secrets/tls/ca.crt }
            - { name: ETCDCTL_CERT, value: /secrets/tls/tls.crt }
            - { name: ETCDCTL_KEY, value: /secrets/tls/tls.key }
            {{- end }}
            {{- range $option, $value := mergeOverwrite $options .Values.config }}
            - name: {{ printf "e2d-%s" $option | upper | replace "-" "_" }}
              value: {{ include "e2d-backup.text" $value | quote }}
            {{- end }}
            {{- with .Values.heartbeat.existingSecret }}
            - name: E2D_HEARTBEAT_URL
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: url } }
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- with .Values.backup.credentialsSecret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          ports:
            - { name: metrics, containerPort: {{ int .Values.http.port }} }
          # There is no liveness probe, because a restart would drop the changes that await upload.
          readinessProbe:
            httpGet: { path: /readyz, port: metrics{{ if $isLoopback }}, host: 127.0.0.1{{ end }} }
            periodSeconds: 5
            timeoutSeconds: 4
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
              {{- if and $preset.rootCapabilities (not $context.runAsNonRoot) }}
              add: {{ toJson $preset.rootCapabilities }}
              {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            # One limit covers e2d and the commands in "kubectl exec".
            - { name: scratch, mountPath: /data }
            - { name: scratch, mountPath: /tmp }
            {{- range $file, $_ := $preset.files }}
            - { name: {{ replace "." "-" $file }}, mountPath: /secrets/tls/{{ $file }}, readOnly: true }
            {{- end }}
            {{- range $directory, $_ := $secrets }}
            - { name: {{ $directory }}-secret, mountPath: /secrets/{{ $directory }}, readOnly: true }
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - { name: scratch, emptyDir: { sizeLimit: {{ .Values.scratch.size }} } }
        {{- /* Never the directory, which has the keys of the CAs. */}}
        {{- range $file, $source := $preset.files }}
        - name: {{ replace "." "-" $file }}
          hostPath:
            path: {{ printf "%s/%s" ($.Values.tls.hostDirectory | default $preset.directory) $source | clean | quote }}
            type: File
        {{- end }}
        {{- range $directory, $secret := $secrets }}
        - { name: {{ $directory }}-secret, secret: { secretName: {{ quote $secret }}, defaultMode: 256 } }
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
