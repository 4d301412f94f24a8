{{- /* Refuses combinations of values that would silently leave a protection off. */ -}}
{{- $tls := .Values.tls -}}
{{- $sources := compact (list $tls.existingSecret $tls.certManager.issuerRef.name) -}}
{{- if and $tls.enabled (ne (len $sources) 1) -}}
{{- fail "tls.enabled needs either tls.existingSecret or tls.certManager.issuerRef.name." -}}
{{- end -}}
{{- if and $sources (not $tls.enabled) -}}
{{- fail "A certificate is configured, but TLS is off. Set tls.enabled=true." -}}
{{- end -}}
{{- $bundles := compact (list ($tls.caBundle).configMap ($tls.caBundle).secret) -}}
{{- if gt (len $bundles) 1 -}}
{{- fail "Set only one of tls.caBundle.configMap and tls.caBundle.secret." -}}
{{- end -}}
{{- if and (or $bundles $tls.migration) (not $tls.enabled) -}}
{{- fail "tls.migration and tls.caBundle need tls.enabled=true. To turn TLS off, also clear them." -}}
{{- end -}}
{{- if ne .Values.auth.enabled (not (empty .Values.auth.existingSecret)) -}}
{{- fail "Set auth.enabled and auth.existingSecret together. The chart generates no password." -}}
{{- end -}}
{{- $source := .Values.restoreFrom | default dict -}}
{{- if and (or $source.point $source.encryptionKeySecret $source.awsProfilesSecret) (not $source.url) -}}
{{- fail "restoreFrom has no url, so the cluster would start empty. Set restoreFrom.url." -}}
{{- end -}}
{{- $points := `^(latest|\d{1,15}|\d{4}-\d\d-\d\dT[\d:.]+(Z(-\S+)?|[+-]\d\d:\d\d))$` -}}
{{- if and $source.point (not (regexMatch $points (include "e2d.text" $source.point))) -}}
{{- fail "restoreFrom.point must be latest, a revision, a snapshot ID, or a time with Z or an offset, such as 2026-11-21T10:00:00Z." -}}
{{- end -}}
{{- $ignored := "^file://|/*[?]as-of=[^&]*$|/+$" -}}
{{- if and $source.url .Values.backup.url (eq (regexReplaceAll $ignored $source.url "") (regexReplaceAll $ignored .Values.backup.url "")) -}}
{{- fail "restoreFrom.url is this release's own backup store. Give a copy its own backup.url." -}}
{{- end -}}
{{- $hasIdleCredentials := and .Values.backup.credentialsSecret (not $source.url) -}}
{{- if and (or .Values.backup.encryptionKeySecret $hasIdleCredentials) (not .Values.backup.url) -}}
{{- fail "A backup Secret is configured, but backups are off. Set backup.url." -}}
{{- end -}}
{{- if and .Values.prometheusRule.enabled (not .Values.podMonitor.enabled) -}}
{{- fail "prometheusRule.enabled needs podMonitor.enabled, whose metrics the rules select." -}}
{{- end -}}
