{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "e2d-backup.metadata" . | nindent 2 }}
    {{- with .Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      {{- include "e2d-backup.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.podMonitor.interval }}
      # The instance keeps its name when the pod moves.
      relabelings:
        - { action: replace, replacement: {{ include "e2d-backup.name" . | quote }}, targetLabel: instance }
{{- end }}
{{- if .Values.prometheusRule.enabled }}
{{- /* The rules select only this release, so that two releases do not both send each alert. */}}
{{- $job := printf `job="%s/%s"` .Release.Namespace (include "e2d-backup.name" .) }}
{{- $alerts := .Files.Get "files/alerts.yaml" | fromYaml }}
{{- range $alerts.groups }}
{{- range .rules }}
{{- $expression := regexReplaceAll `\b(e2d_\w+|up)\b(?:\{([^}]*)\})?` .expr (printf "${1}{%s,${2}}" $job) }}
{{- if eq .alert "E2dDown" }}
{{- /* A pod that no node can run is not a target at all. */}}
{{- $expression = printf "%s or on (job) absent(e2d_up{%s})" $expression $job }}
{{- $_ := set .annotations "summary" "e2d backup is not running in {{ $labels.job }}, so nothing is backed up." }}
{{- end }}
{{- $_ := set . "expr" (replace ",}" "}" $expression) }}
{{- end }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "e2d-backup.metadata" . | nindent 2 }}
    {{- with .Values.prometheusRule.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- toYaml $alerts | nindent 2 }}
{{- end }}
