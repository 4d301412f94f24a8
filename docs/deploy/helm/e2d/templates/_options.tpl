{{/* Helm reads numbers as floats, and would print 8589934592 as 8.589934592e+09. */}}
{{- define "e2d.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end -}}

{{/* Options are variables, so that commands in "kubectl exec" see them too. */}}
{{- define "e2d.env" -}}
{{- range $option, $value := . }}
- name: {{ printf "e2d-%s" $option | upper | replace "-" "_" }}
  value: {{ include "e2d.text" $value | quote }}
{{- end }}
{{- end -}}

{{/* The options with which e2d connects to etcd. */}}
{{- define "e2d.clientOptions" -}}
{{- if .Values.tls.enabled }}
ca-cert: {{ include "e2d.caFile" . | quote }}
client-cert: /secrets/tls/tls.crt
client-key: /secrets/tls/tls.key
{{- with .Values.tls.migration }}
tls-migration: {{ . }}
{{- end }}
{{- end }}
{{- if .Values.auth.enabled }}
etcd-user: {{ .Values.auth.user | quote }}
etcd-password-file: /secrets/auth/{{ .Values.auth.passwordKey }}
{{- end }}
{{- end -}}

{{- define "e2d.memberOptions" -}}
{{ include "e2d.clientOptions" . }}
name: $(POD_NAME)
host: $(POD_NAME).{{ include "e2d.domain" . }}
http-addr: $(POD_NAME).{{ include "e2d.domain" . }}:7982
config: /config/$(POD_NAME).yaml
{{- /* The root of a volume belongs to another user, so e2d cannot make it private. */}}
data-dir: /data/etcd
peer-discovery: dns:{{ include "e2d.domain" . }}
{{- /* A pod of another release can get the IP address of a former member. */}}
gossip-label: {{ printf "%s.%s" (include "e2d.name" .) .Release.Namespace | sha256sum | trunc 16 | quote }}
etcd-follow-installed: true
{{- if .Values.clusterExists }}
cluster-exists: true
{{- end }}
grpc-gateway: {{ .Values.gateway.enabled }}
{{- with .Values.etcdFlags }}
{{- $flags := list }}
{{- range $flag, $value := . }}
{{- $quoted := include "e2d.text" $value | replace "'" `'"'"'` | squote }}
{{- $flags = append $flags (printf "--%s=%s" $flag $quoted) }}
{{- end }}
etcd-extra-args: {{ join " " $flags | quote }}
{{- end }}
{{- if .Values.tls.enabled }}
server-cert: /secrets/tls/tls.crt
server-key: /secrets/tls/tls.key
peer-cert: /secrets/tls/tls.crt
peer-key: /secrets/tls/tls.key
{{- if not .Values.tls.clientCertAuth }}
client-cert-auth: false
{{- else if or .Values.auth.enabled .Values.gateway.enabled }}
{{- /* The gateway must not act as the user that the server certificate names. */}}
client-cert-login: false
{{- end }}
{{- end }}
{{- if .Values.auth.enabled }}
initial-auth: true
{{- end }}
{{- if .Values.gossip.existingSecret }}
gossip-key-file: /secrets/gossip/gossip.key
{{- end }}
{{- with .Values.backup.url }}
snapshot-backup-url: {{ quote . }}
{{- end }}
{{- if .Values.backup.encryptionKeySecret }}
snapshot-encryption-key-file: /secrets/backup/backup.key
{{- end }}
{{- /* The section is missing if --reuse-values keeps the values of an earlier chart. */}}
{{- with (.Values.restoreFrom).url }}
restore-from: {{ quote . }}
{{- end }}
{{- with (.Values.restoreFrom).point }}
restore-point: {{ include "e2d.text" . | quote }}
{{- end }}
{{- if (.Values.restoreFrom).encryptionKeySecret }}
snapshot-decryption-key-file: /secrets/source/backup.key
{{- end }}
{{- end -}}

{{/* The Secrets of `e2d.clientOptions`, by their directory in /secrets. */}}
{{- define "e2d.clientSecrets" -}}
{{- if .Values.tls.enabled }}
tls: {{ include "e2d.tlsSecret" . | quote }}
{{- end }}
{{- if .Values.auth.enabled }}
auth: {{ .Values.auth.existingSecret | quote }}
{{- end }}
{{- end -}}

{{- define "e2d.memberSecrets" -}}
{{ include "e2d.clientSecrets" . }}
{{- with .Values.gossip.existingSecret }}
gossip: {{ quote . }}
{{- end }}
{{- with .Values.backup.encryptionKeySecret }}
backup: {{ quote . }}
{{- end }}
{{- with (.Values.restoreFrom).encryptionKeySecret }}
source: {{ quote . }}
{{- end }}
{{- with (.Values.restoreFrom).awsProfilesSecret }}
aws: {{ quote . }}
{{- end }}
{{- end -}}
