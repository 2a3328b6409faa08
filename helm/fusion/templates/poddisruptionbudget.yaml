{{- if .Values.podDisruptionBudget.enabled }}
{{- /* Pods that are not ready can be evicted, since they would block the draining of their node. */}}
{{- $lenient := semverCompare ">=1.27-0" .Capabilities.KubeVersion.Version }}
# Without its head, a datacenter ends or lacks its witness, so only an operator may evict it.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "fusion.metadata" (list . "-head") | nindent 2 }}
spec:
  minAvailable: 1
  {{- if $lenient }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels:
      {{- include "fusion.selector" . | nindent 6 }}
      app.kubernetes.io/component: head
---
# Hosts end with their worker. One at a time, so that high availability can restart the VMs.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "fusion.metadata" (list . "-worker") | nindent 2 }}
spec:
  minAvailable: {{ sub .Values.workers.replicas 1 }}
  {{- if $lenient }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  {{- end }}
  selector:
    matchLabels:
      {{- include "fusion.selector" . | nindent 6 }}
      app.kubernetes.io/component: worker
{{- end }}
