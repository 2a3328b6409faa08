{{- if .Values.monitoring.enabled }}
{{- range $path, $_ := .Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "fusion.metadata" (list $ (printf "-dashboard-%s" (base $path | trimSuffix ".json"))) | nindent 2 }}
    {{- toYaml $.Values.monitoring.dashboardLabels | nindent 4 }}
data:
  {{- /* The sidecar writes the files of all releases into one folder. */}}
  {{- $own := contains "@release@" ($.Files.Get $path) | ternary (include "fusion.dashboardSuffix" $) "" }}
  {{ base $path | trimSuffix ".json" }}{{ $own }}.json: {{ include "fusion.filled" (list $ $path) | quote }}
{{- end }}
{{- end }}
