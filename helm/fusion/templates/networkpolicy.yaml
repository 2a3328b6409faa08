{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "fusion.metadata" (list . "") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "fusion.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "fusion.selector" . | nindent 14 }}
    {{- with .Values.networkPolicy.vrm }}
    - from: {{- toYaml . | nindent 8 }}
      ports: [{port: {{ include "fusion.vrmPort" $ }}}]
    {{- end }}
    {{- if .Values.monitoring.enabled }}
    {{- with .Values.networkPolicy.metrics }}
    - from: {{- toYaml . | nindent 8 }}
      ports: [{port: fusion-metrics}]
    {{- end }}
    {{- end }}
  egress:
    - to:
        - podSelector:
            matchLabels: {{- include "fusion.selector" . | nindent 14 }}
    # DNS servers may be pods, caches on the node, or outside the cluster.
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    # Many network plugins check the port of the pod behind the Service, which may differ.
    - to:
        - namespaceSelector: {}
          podSelector: {matchLabels: {k8s-app: kube-dns}}
    - to: # OpenShift
        - namespaceSelector: {}
      ports: [{port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}]
{{- end }}
