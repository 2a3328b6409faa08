"""Example configuration for a user's own Alertmanager. The product never starts one."""

from __future__ import annotations

#: Its receiver is on loopback, so an unedited file sends nothing elsewhere.
ALERTMANAGER_EXAMPLE = """\
# Example for Alertmanager: one notification per datacenter, with the causes first. Try it with
#   alertmanager --config.file=alertmanager-example.yml \\
#     --web.listen-address=127.0.0.1:9093 --cluster.listen-address=
# and add that address to 'alerting' in the configuration of Prometheus.
route:
  receiver: on-call
  group_by: [datacenter]
  group_wait: 30s  # time for the cause and its symptoms to arrive
  group_interval: 5m
  routes:
    - {matchers: [severity = info], receiver: nobody}

inhibit_rules:
  - source_matchers: [alertname = FusionVmDown]
    target_matchers: [alertname =~ FusionClients.*]
    equal: [datacenter, vm_name]
  - source_matchers: [alertname = FusionServiceDown]
    target_matchers: [alertname = FusionServiceBudgetBurn]
    equal: [datacenter, service]
  - source_matchers: [alertname = FusionSiteDown]
    target_matchers: [alertname =~ FusionProcessDown|FusionVrmDown|FusionClients.*]
    equal: [datacenter]

receivers:
  - name: nobody
  - name: on-call
    slack_configs:  # Mattermost and Rocket.Chat accept the same messages
      - api_url: http://127.0.0.1:5001/  # replace it with your incoming webhook
        title: "{{ .GroupLabels.datacenter }}: {{ len .Alerts.Firing }} firing"
        text: |-
          {{ range .Alerts.Firing }}{{ if eq .Annotations.role "cause" -}}
          *Cause:* {{ .Annotations.summary }}
          {{ end }}{{ end -}}
          {{ range .Alerts.Firing }}{{ if ne .Annotations.role "cause" -}}
          {{ .Annotations.summary }}{{ with .Annotations.cause }}; cause: {{ . }}{{ end }}
          {{ end }}{{ end -}}
"""
