apiVersion: v1
kind: Service
metadata: {{- include "fusion.metadata" (list . "-vrm") | nindent 2 }}
spec:
  selector:
    {{- include "fusion.selector" . | nindent 4 }}
    {{- if include "fusion.hasStandbyVrm" . }}
    fusion/launch: {{ include "fusion.launch" . | quote }} # the relay of each node leads to the active VRM
    {{- else }}
    app.kubernetes.io/component: head
    {{- end }}
  ports:
    - {name: grpc, port: {{ include "fusion.vrmPort" . }}, targetPort: vrm, appProtocol: grpc}
