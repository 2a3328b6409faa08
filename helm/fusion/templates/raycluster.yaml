{{- if include "fusion.kuberay" . }}
apiVersion: ray.io/v1
kind: RayCluster
metadata: {{- include "fusion.metadata" (list . "") | nindent 2 }}
spec:
  rayVersion: "2.61.0"
  upgradeStrategy: {type: Recreate}
  headGroupSpec:
    rayStartParams: {{- include "fusion.rayHeadParameters" . | nindent 6 }}
    template: {{- include "fusion.headPod" . | nindent 6 }}
  workerGroupSpecs:
    - groupName: workers
      replicas: {{ .Values.workers.replicas }}
      minReplicas: {{ .Values.workers.replicas }}
      maxReplicas: {{ .Values.workers.replicas }}
      rayStartParams: {{- include "fusion.rayParameters" . | nindent 8 }}
      template: {{- include "fusion.workerPod" . | nindent 8 }}
{{- end }}
