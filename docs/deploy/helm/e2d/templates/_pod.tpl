{{/* What the members and the upgrade hook have in common. */}}
{{- define "e2d.podDefaults" -}}
automountServiceAccountToken: false
# For a Service named e2d, Kubernetes would set variables that look like options of e2d.
enableServiceLinks: false
{{- $context := .Values.podSecurityContext }}
{{- if and .Values.openShift $context }}
{{- $context = omit $context "runAsUser" "runAsGroup" "fsGroup" }}
{{- end }}
securityContext: {{ toJson $context }}
{{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "e2d.containerDefaults" -}}
image: {{ printf "%s:%s" .Values.image.repository (include "e2d.text" .Values.image.tag) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ toJson .Values.securityContext }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end -}}

{{/* Nothing here depends on replicaCount, so a resize restarts no member. */}}
{{- define "e2d.memberPod" -}}
{{- $secrets := include "e2d.memberSecrets" . | fromYaml -}}
{{- $options := mergeOverwrite (include "e2d.memberOptions" . | fromYaml) .Values.config -}}
{{- $selector := include "e2d.selector" . | fromYaml -}}
metadata:
  labels:
    {{- merge (dict) $selector .Values.podLabels | toYaml | nindent 4 }}
  annotations: {{ include "e2d.memberAnnotations" . }}
spec:
  {{- include "e2d.podDefaults" . | nindent 2 }}
  serviceAccountName: {{ include "e2d.serviceAccount" . }}
  # Allows time to transfer leadership, stop etcd and finish the backup in a slow store.
  terminationGracePeriodSeconds: 300
  {{- with .Values.affinity }}
  affinity: {{ toJson . }}
  {{- end }}
  topologySpreadConstraints:
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: {{ .Values.spread.zones }}
      labelSelector: { matchLabels: {{ toJson $selector }} }
    - topologyKey: kubernetes.io/hostname
      maxSkew: 1
      whenUnsatisfiable: {{ .Values.spread.nodes }}
      labelSelector: { matchLabels: {{ toJson $selector }} }
  containers:
    - name: e2d
      {{- include "e2d.containerDefaults" . | nindent 6 }}
      args: [run]
      env:
        - name: POD_NAME
          valueFrom: { fieldRef: { fieldPath: metadata.name } }
        - name: POD_NAMESPACE
          valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
        # With this, e2d warns if too many members share a node.
        - name: POD_NODE_NAME
          valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
        # The readiness probe needs these three. The revision changes with every new pod template.
        - name: POD_REVISION
          valueFrom: { fieldRef: { fieldPath: "metadata.labels['controller-revision-hash']" } }
        - name: POD_HEALTH_ADDR
          value: 0.0.0.0:7984
        # The final dot skips the search domains, whose servers may fail.
        - name: POD_READY_HOST
          value: {{ include "e2d.readyHost" . }}.
        # With this, e2d's advice names the chart's values.
        - name: HELM_RELEASE
          value: {{ quote .Release.Name }}
        - name: STATE_DIRECTORY
          value: {{ ternary "/markers/e2d" "/data/markers" .Values.markerVolume.enabled }}
        {{- include "e2d.env" $options | trim | nindent 8 }}
        {{- if (.Values.restoreFrom).awsProfilesSecret }}
        - name: AWS_SHARED_CREDENTIALS_FILE
          value: /secrets/aws/credentials
        {{- end }}
        {{- with .Values.extraEnv }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.backup.credentialsSecret }}
      envFrom:
        - secretRef: { name: {{ quote . }} }
      {{- end }}
      ports:
        - { name: client, containerPort: 2379 }
        - { name: peer, containerPort: 2380 }
        - { name: gossip-tcp, containerPort: 7980 }
        - { name: gossip-udp, containerPort: 7980, protocol: UDP }
        - { name: metrics, containerPort: 7982 }
        - { name: etcd-health, containerPort: 7984 }
      # There is no liveness or startup probe, because killing the container would also kill etcd.
      readinessProbe:
        exec: { command: [bash, -c, {{ .Files.Get "files/readiness.sh" | toJson }}] }
        # A member that has lost its leader is unready after three periods and one probe.
        periodSeconds: 4
        failureThreshold: 3
        timeoutSeconds: 8
      resources: {{ toJson .Values.resources }}
      volumeMounts:
        - { name: data, mountPath: /data }
        {{- if .Values.markerVolume.enabled }}
        - { name: markers, mountPath: /markers }
        {{- end }}
        - { name: config, mountPath: /config, readOnly: true }
        - { name: tmp, mountPath: /tmp }
        {{- range $directory, $_ := $secrets }}
        - { name: {{ $directory }}-secret, mountPath: /secrets/{{ $directory }}, readOnly: true }
        {{- end }}
        {{- if include "e2d.caVolume" . }}
        - { name: ca-bundle, mountPath: /secrets/ca, readOnly: true }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - { name: config, configMap: { name: {{ include "e2d.name" . }} } }
    - { name: tmp, emptyDir: {} }
    {{- range $directory, $secret := $secrets }}
    - { name: {{ $directory }}-secret, secret: { secretName: {{ quote $secret }}, defaultMode: 256 } }
    {{- end }}
    {{- with include "e2d.caVolume" . }}
    - {{ . }}
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end -}}

{{/* Changes whenever Kubernetes will restart the members. */}}
{{- define "e2d.podChecksum" -}}
{{ include "e2d.memberPod" . | fromYaml | toJson | sha256sum }}
{{- end -}}
