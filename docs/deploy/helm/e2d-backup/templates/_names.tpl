{{- define "e2d-backup.name" -}}
{{- $chart := lower .Chart.Name -}}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (eq .Release.Name $chart) -}}
{{- .Values.fullnameOverride | default (replace "." "-" $name) -}}
{{- end -}}

{{- define "e2d-backup.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "e2d-backup.metadata" -}}
name: {{ include "e2d-backup.name" . | quote }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "e2d-backup.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | quote }}
{{- end -}}

{{/* Helm reads numbers as floats, and would print 1000000 as 1e+06. */}}
{{- define "e2d-backup.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end -}}
