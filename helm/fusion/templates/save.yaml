{{- if include "fusion.keeps" . }}
{{- $claim := printf "%s-head" (include "fusion.name" .) }}
{{- /* An upgrade that first enables the volume has nothing to save. A rollback runs the hook of its revision. */}}
{{- if or .Release.IsInstall (lookup "v1" "PersistentVolumeClaim" .Release.Namespace $claim) }}
# Has the running launcher save its datacenter before Helm replaces the pods that hold the stores.
apiVersion: v1
kind: Pod
metadata:
  {{- include "fusion.metadata" (list . "-save") | nindent 2 }}
    app.kubernetes.io/component: save
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  {{- include "fusion.podSpec" . | nindent 2 }}
  restartPolicy: Never
  affinity: # the volume can be on only one node
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels:
              {{- include "fusion.selector" . | nindent 14 }}
              app.kubernetes.io/component: head
  containers:
    - name: save
      {{- include "fusion.container" . | nindent 6 }}
      command:
        - python
        - -c
        - | {{- .Files.Get "files/save.py" | nindent 10 }}
        - {{ include "fusion.home" . }}
      volumeMounts:
        - {name: state, mountPath: /var/lib/fusion}
      terminationMessagePolicy: FallbackToLogsOnError
      resources: {{- toYaml .Values.monitoring.resources | nindent 8 }}
  volumes:
    - {name: state, persistentVolumeClaim: {claimName: {{ $claim }}}}
{{- end }}
{{- end }}
