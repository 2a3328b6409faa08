apiVersion: v1
kind: ConfigMap
metadata: {{- include "fusion.metadata" (list . "-launch") | nindent 2 }}
data:
  datacenter.yaml: | {{- include "fusion.datacenter" . | nindent 4 }}
  {{- with include "fusion.bases" . }}{{ trim . | nindent 2 }}{{ end }}
  ray_bootstrap_config.yaml: "{}"
  check.py: | {{- .Files.Get "files/check.py" | nindent 4 }}
  launch.py: | {{- .Files.Get "files/launch.py" | nindent 4 }}
