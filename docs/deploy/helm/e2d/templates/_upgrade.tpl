{{/* Describes this revision to the upgrade check: `Release` in machines/helm-upgrade/facts.ts. */}}
{{- define "e2d.release" -}}
{{- $values := dict
  "image" (printf "%s:%s" .Values.image.repository (include "e2d.text" .Values.image.tag))
  "persistence" (toJson .Values.persistence)
  "markerVolume" (ternary (toJson .Values.markerVolume) "" .Values.markerVolume.enabled)
  "gossip.existingSecret" .Values.gossip.existingSecret
  "tlsStep" (include "e2d.tlsStep" .)
-}}
{{- range $key, $value := .Values.config -}}
{{- $_ := set $values (printf "config.%s" $key) (include "e2d.text" $value | sha256sum | trunc 8) -}}
{{- end -}}
{{- dict
  "size" .Values.replicaCount
  "podChecksum" (include "e2d.podChecksum" .)
  "override" (.Values.upgradeHook.override | default "")
  "values" $values
  | toJson
-}}
{{- end -}}

{{/*
Flux's helm-controller before 1.7.0 crashes if a hook asks for its log. It may run in another
Kubernetes cluster, but unlike a release of the helm command, its Helm library has no commit.
*/}}
{{- define "e2d.printsHookLog" -}}
{{- $hasFlux := .Capabilities.APIVersions.Has "helm.toolkit.fluxcd.io/v2" -}}
{{- $mode := .Values.upgradeHook.printLog | default "auto" -}}
{{- $isCommand := and .Capabilities.HelmVersion.GitCommit (not $hasFlux) -}}
{{- if or (eq $mode "always") (and (eq $mode "auto") $isCommand) }}true{{ end -}}
{{- end -}}

{{- define "e2d.readyHost" -}}
{{ include "e2d.name" . }}-ready.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/*
Gives the upgrade check the variables, Secrets and ConfigMaps of the first member. All are optional,
so that the Job starts and can report what is missing. `needs` lists those that a member requires.
*/}}
{{- define "e2d.checkInputs" -}}
{{- $pod := (include "e2d.memberPod" . | fromYaml).spec -}}
{{- $member := first $pod.containers -}}
{{- $needs := list -}}
{{- $kinds := dict "secretKeyRef" "Secret" "configMapKeyRef" "ConfigMap" "secret" "Secret" "configMap" "ConfigMap" -}}

{{- range $variable := $member.env -}}
{{- if eq .name "POD_NAME" -}}
{{- $_ := set (unset . "valueFrom") "value" (printf "%s-0" (include "e2d.name" $)) -}}
{{- end -}}
{{- range $kind, $source := pick (.valueFrom | default dict) "secretKeyRef" "configMapKeyRef" -}}
{{- if not .optional -}}
{{- $what := printf "The key %q of the %s %q" .key (get $kinds $kind) .name -}}
{{- $needs = append $needs (dict "what" $what "value" "extraEnv" "variable" $variable.name) -}}
{{- end -}}
{{- $_ := set $source "optional" true -}}
{{- end -}}
{{- end -}}

{{- /* A Secret that only sets variables is also mounted, to show whether it exists. */ -}}
{{- range $member.envFrom -}}
{{- $_ := set .secretRef "optional" true -}}
{{- $secret := dict "secretName" .secretRef.name "defaultMode" 256 -}}
{{- $_ := set $pod "volumes" (append $pod.volumes (dict "name" "credentials-secret" "secret" $secret)) -}}
{{- $mount := dict "name" "credentials-secret" "mountPath" "/secrets/credentials" "readOnly" true -}}
{{- $_ := set $member "volumeMounts" (append $member.volumeMounts $mount) -}}
{{- end -}}

{{- $valueOf := dict
  "tls-secret" "tls.existingSecret"
  "ca-bundle" "tls.caBundle"
  "auth-secret" "auth.existingSecret"
  "gossip-secret" "gossip.existingSecret"
  "backup-secret" "backup.encryptionKeySecret"
  "credentials-secret" "backup.credentialsSecret"
  "source-secret" "restoreFrom.encryptionKeySecret"
  "aws-secret" "restoreFrom.awsProfilesSecret"
-}}
{{- $volumes := dict -}}
{{- range $volume := $pod.volumes -}}
{{- range $kind, $source := pick . "secret" "configMap" -}}
{{- $_ := set $volumes $volume.name $volume -}}
{{- range $member.volumeMounts -}}
{{- if and (eq .name $volume.name) (ne .name "config") (not $source.optional) -}}
{{- $needs = append $needs (dict
  "what" (printf "The %s %q" (get $kinds $kind) ($source.secretName | default $source.name))
  "value" (get $valueOf .name | default "extraVolumes")
  "path" .mountPath
  "isCreatedLater" (and (eq .name "tls-secret") (not $.Values.tls.existingSecret))
) -}}
{{- end -}}
{{- end -}}
{{- $_ := set $source "optional" true -}}
{{- end -}}
{{- end -}}

{{- /* Other volumes may be in use by a member, or need its service account. */ -}}
{{- $mounts := list -}}
{{- $unseen := list -}}
{{- range $member.volumeMounts -}}
{{- if hasKey $volumes .name -}}
{{- $mounts = append $mounts . -}}
{{- else -}}
{{- $unseen = append $unseen (trimSuffix "/" .mountPath) -}}
{{- end -}}
{{- end -}}
{{- dict
  "env" $member.env
  "envFrom" ($member.envFrom | default list)
  "volumes" $volumes
  "mounts" $mounts
  "needs" $needs
  "unseenPaths" $unseen
  | toJson
-}}
{{- end -}}
