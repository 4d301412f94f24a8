{{- with .Values }}
{{- if not (or .preset .endpoints) }}
{{- fail "Set preset to kubeadm, k3s or rke2. For any other etcd, set endpoints and tls.existingSecret." }}
{{- end }}
{{- if and .preset .tls.existingSecret }}
{{- fail "A preset uses the node's certificates. Remove either preset or tls.existingSecret." }}
{{- end }}
{{- if and .tls.hostDirectory (not .preset) }}
{{- fail "tls.hostDirectory needs a preset." }}
{{- end }}
{{- if not .backup.url }}
{{- fail "Set backup.url, such as s3://BUCKET/PREFIX." }}
{{- end }}
{{- if and (hasPrefix "file:" .backup.url) (not .extraVolumeMounts) }}
{{- fail "A file:// backup store must outlive the pod. Mount it with extraVolumes and extraVolumeMounts." }}
{{- end }}
{{- if and .backup.encryption (not .backup.encryptionKeySecret) }}
{{- fail "Set backup.encryptionKeySecret to a Secret with backup.key. To store everything unencrypted, including Secrets, set backup.encryption to false." }}
{{- end }}
{{- if contains "as-of=" .backup.url }}
{{- fail "Remove as-of from backup.url, and use a new prefix. The past of a bucket can only be read." }}
{{- end }}
{{- range $option, $_ := .config }}
{{- if regexMatch "((access|secret|spaces)-key|-secret|-token|heartbeat-url)$" $option }}
{{- fail (printf "config.%s would be readable in the Deployment. Put it in backup.credentialsSecret as E2D_%s." $option (upper $option | replace "-" "_")) }}
{{- end }}
{{- end }}
{{- if and .prometheusRule.enabled (not .podMonitor.enabled) }}
{{- fail "prometheusRule.enabled needs podMonitor.enabled." }}
{{- end }}
{{- end }}
