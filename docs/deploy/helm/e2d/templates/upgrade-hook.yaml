{{- /* A rollback has its own Job, which leaves the log of a refused upgrade in place. */ -}}
{{- range $action := list "upgrade" "rollback" }}
{{- with $ }}
{{- $inputs := include "e2d.checkInputs" . | fromJson -}}
{{- $request := dict
  "name" (include "e2d.name" .)
  "domain" (include "e2d.domain" .)
  "clientHost" (include "e2d.clientHost" .)
  "readyHost" (include "e2d.readyHost" .)
  "installedDir" "/installed"
  "isUpgrade" .Release.IsUpgrade
  "isRollback" (eq $action "rollback")
  "wanted" (include "e2d.release" . | fromJson)
  "needs" $inputs.needs
  "unseenPaths" $inputs.unseenPaths
}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "e2d.name" . }}-{{ $action }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "e2d.labels" . | nindent 4 }}
  annotations:
    # Argo CD may ignore Helm's hook annotations once a chart has one of its own.
    argocd.argoproj.io/hook: {{ ternary "Skip" "PreSync" $request.isRollback }}
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
    helm.sh/hook: pre-{{ $action }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    {{- if include "e2d.printsHookLog" . }}
    # The log of a shrink says how to get the members back if Helm fails afterwards.
    helm.sh/hook-output-log-policy: hook-failed,hook-succeeded
    {{- end }}
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 1800
  # Helm leaves a failed hook behind, even when the release is uninstalled.
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- $labels := include "e2d.releaseLabels" . | fromYaml }}
        {{- $_ := set $labels "app.kubernetes.io/component" "upgrade-hook" }}
        {{- merge $labels .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{ include "e2d.hookAnnotations" . }}
    spec:
      {{- include "e2d.podDefaults" . | nindent 6 }}
      {{- /* The members' pod anti-affinity could leave the Job without a node. */}}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity: { nodeAffinity: {{ toJson . }} }
      {{- end }}
      restartPolicy: Never
      containers:
        # The members' variables may refer to their container by name.
        - name: e2d
          {{- include "e2d.containerDefaults" . | nindent 10 }}
          command:
            - bash
            - -c
            {{- /* Kubernetes would expand $(NAME), and turns $$ back into $. */}}
            - |
              {{- .Files.Get "files/pre-upgrade.sh" | replace "$" "$$" | trim | nindent 14 }}
            - pre-upgrade
          args:
            - {{ toJson $request | replace "$" "$$" | quote }}
            - {{ include "e2d.name" . | quote }}
            - {{ include "e2d.domain" . }}
            - {{ quote .Values.replicaCount }}
            - {{ $request.installedDir }}
          env:
            {{- toYaml $inputs.env | nindent 12 }}
          envFrom: {{ toJson $inputs.envFrom }}
          resources: {{ toJson .Values.upgradeHook.resources }}
          volumeMounts:
            - { name: installed, mountPath: {{ $request.installedDir }}, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- toYaml $inputs.mounts | nindent 12 }}
      volumes:
        - name: installed
          projected:
            # These are optional, because Argo CD also runs the hook before the first installation.
            sources:
              - configMap: { name: {{ include "e2d.name" . }}, optional: true }
              - configMap: { name: {{ include "e2d.name" . }}-applied, optional: true }
        - { name: tmp, emptyDir: {} }
        {{- range $inputs.volumes }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
{{- end }}
