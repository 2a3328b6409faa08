groups:
- name: fusion-@datacenter@-alerts
  rules:
  - alert: FusionHostDown
    expr: ((max by (datacenter, cluster, rack, host) (fusion_vrm_host_state{datacenter="@datacenter@",state=~"disconnected|isolated|faulty"})
      == 1 unless on (host) fusion_vrm_host_out_of_service{datacenter="@datacenter@"} == 1) or ((host:fusion_last_down:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Host {{ $labels.host }} is dead or cut off
      description: The VRM is not receiving its heartbeats. 'fusion status' shows what its VMs are waiting
        for, and for how long.
      role: cause
      dashboard_url: '@grafana@/d/fusion-host@release@?var-datacenter=@datacenter@&var-host={{ $labels.host | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=2'
      manual: docs/reference/alerts.md#fusionhostdown
  - alert: FusionNoQuorum
    expr: ((max by (datacenter, cluster, host) (fusion_vrm_host_no_quorum{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_no_quorum_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@)) > bool 0))
      unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNoQuorum"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNoQuorum"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Host {{ $labels.host }} has no quorum
      description: It can't reach a majority of the votes in cluster {{ $labels.cluster }}, so it doesn't
        accept VMs. If it has HA VMs, its watchdog will reset it. Repair the management network, or power
        on more hosts.
      role: cause
      dashboard_url: '@grafana@/d/fusion-host@release@?var-datacenter=@datacenter@&var-host={{ $labels.host | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=3'
      manual: docs/reference/alerts.md#fusionnoquorum
  - alert: FusionWatchdogReset
    expr: fusion_vrm_clock_seconds{datacenter="@datacenter@"} - on (datacenter) group_right () fusion_vrm_host_reset_seconds{datacenter="@datacenter@"}
      < scalar(clamp_min(max(max_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@]))
      - min(min_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@])), @news@)) or
      0 * fusion_vrm_host_reset_seconds{datacenter="@datacenter@"} and on (host) fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm="host.watchdog-reset"}
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Host {{ $labels.host }} was reset by its watchdog
      description: It lost quorum or hung, and all its VMs were stopped. HA VMs will restart on hosts
        that have quorum once their leases expire.
      role: cause
      dashboard_url: '@grafana@/d/fusion-host@release@?var-datacenter=@datacenter@&var-host={{ $labels.host | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=4'
      manual: docs/reference/alerts.md#fusionwatchdogreset
  - alert: FusionHeartbeatLate
    expr: ((avg_over_time(host:fusion_heartbeat_age:seconds{datacenter="@datacenter@"}[@window@]) and
      host:fusion_heartbeat_age:seconds{datacenter="@datacenter@"}) > @late@ unless on (datacenter) min_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@])
      <= 0.1 * max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@])) unless ignoring
      (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHeartbeatLate"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHeartbeatLate"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Heartbeats from {{ $labels.host }} are late
      description: The last heartbeat is {{ $value | humanizeDuration }} old on average, but the interval
        is @heartbeat@ s. The host or its management network is overloaded. After @misses@ missed heartbeats,
        the host is marked as not responding.
      role: cause
      dashboard_url: '@grafana@/d/fusion-host@release@?var-datacenter=@datacenter@&var-host={{ $labels.host | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=5'
      manual: docs/reference/alerts.md#fusionheartbeatlate
  - alert: FusionHostLossNotTolerated
    expr: (max by (datacenter, cluster) (fusion_vrm_tolerates_host_loss{datacenter="@datacenter@"}) ==
      0) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostLossNotTolerated"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostLossNotTolerated"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < 90)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Cluster {{ $labels.cluster }} would not survive the loss of one of its hosts
      description: 'HA could not restart all HA VMs: the remaining hosts wouldn''t have the capacity,
        the quorum or the VMs'' disks, or a rule forbids it.'
      role: symptom
      dashboard_url: '@grafana@/d/fusion-datacenter@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=47'
      manual: docs/reference/alerts.md#fusionhostlossnottolerated
  - alert: FusionHostSwapping
    expr: (fusion_host_memory_reclaimed_bytes{datacenter="@datacenter@",mechanism="swapping"} > 0) unless
      ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostSwapping"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostSwapping"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Host {{ $labels.host }} is swapping VM memory
      description: The VMs need more memory than the host has, and are waiting for pages to be swapped
        in; see 'fusion host memory {{ $labels.host }}'. Migrate some VMs, or lower the cluster's overcommit
        ratio.
      role: cause
      dashboard_url: '@grafana@/d/fusion-host@release@?var-datacenter=@datacenter@&var-host={{ $labels.host | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=6'
      manual: docs/reference/alerts.md#fusionhostswapping
  - alert: FusionRealtimeVmsWait
    expr: (fusion_host_realtime_wake_seconds{datacenter="@datacenter@"} > 0.001) unless ignoring (rule,
      datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionRealtimeVmsWait"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionRealtimeVmsWait"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Realtime VMs on {{ $labels.host }} are waiting for a CPU
      description: A vCPU waits {{ $value | humanizeDuration }} after waking. Its VM demands more than
        its share, or the host has fewer CPUs than realtime vCPUs. Migrate some VMs.
      role: cause
      dashboard_url: '@grafana@/d/fusion-host@release@?var-datacenter=@datacenter@&var-host={{ $labels.host | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=7'
      manual: docs/reference/alerts.md#fusionrealtimevmswait
  - alert: FusionVrmDown
    expr: (absent(fusion_vrm_clock_seconds{datacenter="@datacenter@"}) and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m) unless on ()
      (fusion_node_witness_away{datacenter="@datacenter@",pair="vrm"} == 0 and on () last_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@])))
      unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVrmDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVrmDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: The VRM in {{ $labels.datacenter }} is not responding to scrapes
      description: VMs can't be placed, migrated or restarted until the VRM is back.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=19'
      manual: docs/reference/alerts.md#fusionvrmdown
  - alert: FusionManagementDown
    expr: ((max by (datacenter) (fusion_vrm_management_down{datacenter="@datacenter@"}) == 1) or ((alert:fusion_management_down_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionManagementDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionManagementDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Management is down in {{ $labels.datacenter }}
      description: Changes are refused, and DRS and schedules are suspended. 'fusion alarm list' shows
        the reason, and whether HA is also on hold.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=20'
      manual: docs/reference/alerts.md#fusionmanagementdown
  - alert: FusionVrmRestarted
    expr: fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      < scalar(clamp_min(max(max_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@]))
      - min(min_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@])), @news@)) and
      fusion_vrm_generation{datacenter="@datacenter@"} > 1 unless on () (abs(fusion_vrm_started_seconds{datacenter="@datacenter@"}
      - scalar(max(fusion_node_last_takeover_seconds{datacenter="@datacenter@",pair="vrm"}))) <= 5) unless
      on () (fusion_vrm_started_seconds{datacenter="@datacenter@"} <= scalar(min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[1d1ms])))
      + @heartbeat@)
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: The VRM in {{ $labels.datacenter }} has restarted
      description: It is resuming operations from its store. Check its logs for the reason for the restart.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=21'
      manual: docs/reference/alerts.md#fusionvrmrestarted
  - alert: FusionProcessDown
    expr: (up{job="fusion-@datacenter@"} == 0 unless on (process) label_replace(fusion_vrm_host_state{datacenter="@datacenter@",state=~"powered-off|booting"}
      or fusion_vrm_host_out_of_service{datacenter="@datacenter@"} == 1, "process", "$1", "host", "(.*)"))
      unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionProcessDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionProcessDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.process }} is not responding to scrapes'
      description: The process (role {{ $labels.role }}) is dead, hung, or cut off from Prometheus.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=22'
      manual: docs/reference/alerts.md#fusionprocessdown
  - alert: FusionNoStandby
    expr: (max by (datacenter, pair) (fusion_node_state{datacenter="@datacenter@",state="paired"}) ==
      0) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNoStandby"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNoStandby"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.pair }} has no standby'
      description: Only the active node has the current data, so there is no redundancy. The other node
        is dead, cut off or too slow; it will rejoin automatically when it recovers.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=23'
      manual: docs/reference/alerts.md#fusionnostandby
  - alert: FusionWitnessAway
    expr: (max by (datacenter, pair) (fusion_node_witness_away{datacenter="@datacenter@"}) == 1) unless
      ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionWitnessAway"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionWitnessAway"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.pair }} can''t reach the witness'
      description: 'Roles cannot change: the standby cannot take over, and the active node will stop if
        it loses the standby. Check the witness (arbiter) and the management network.'
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=24'
      manual: docs/reference/alerts.md#fusionwitnessaway
  - alert: FusionStandbyLags
    expr: (max by (datacenter, pair) (fusion_node_lag_seconds{datacenter="@datacenter@"}) > @late@) unless
      ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionStandbyLags"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionStandbyLags"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: The {{ $labels.pair }} standby is lagging by {{ $value | humanizeDuration }}
      description: Responses are waiting for the standby. After half of the pair's lease, the active node
        continues alone, unless it can't reach the witness either.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=25'
      manual: docs/reference/alerts.md#fusionstandbylags
  - alert: FusionTakeover
    expr: max by (datacenter) (fusion_vrm_clock_seconds{datacenter="@datacenter@"}) - on (datacenter)
      group_right () max by (datacenter, pair) (fusion_node_last_takeover_seconds{datacenter="@datacenter@",kind="unplanned"})
      < scalar(clamp_min(max(max_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@]))
      - min(min_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@])), @news@))
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: The {{ $labels.pair }} standby has taken over
      description: The previously active node stopped responding. No acknowledged data was lost.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=26'
      manual: docs/reference/alerts.md#fusiontakeover
  - alert: FusionNodeDiskFailed
    expr: ((max by (datacenter, pair, node) (fusion_node_disk_failed{datacenter="@datacenter@"}) == 1)
      or ((alert:fusion_node_disk_failed_held:timestamp{datacenter="@datacenter@"} unless on (node) fusion_node_disk_failed{datacenter="@datacenter@"}
      and on () up{job="fusion-@datacenter@",role=~"vrm|standby|array"} == 0) > bool 0)) unless ignoring
      (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNodeDiskFailed"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNodeDiskFailed"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.node }} cannot write to its disk'
      description: It can't act as the active node or the standby. Free up space on its machine, and the
        node will rejoin automatically.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=27'
      manual: docs/reference/alerts.md#fusionnodediskfailed
  - alert: FusionSiteCopyLate
    expr: (fusion_site_copy_late{datacenter="@datacenter@"} == 1) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteCopyLate"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteCopyLate"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: The last copy of group {{ $labels.group }} is older than its interval
      description: If its site failed now, you would lose more data than the interval allows. The other
        site is not responding, or the site link can't keep up with the VMs' writes.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=28'
      manual: docs/reference/alerts.md#fusionsitecopylate
  - alert: FusionSiteSilent
    expr: (fusion_site_peer_up{datacenter="@datacenter@"} == 0) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteSilent"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteSilent"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Site {{ $labels.site }} is not responding
      description: The site is lost, or the site link is down. No group fails over until an operator requests
        it.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=29'
      manual: docs/reference/alerts.md#fusionsitesilent
  - alert: FusionSiteOvertaken
    expr: (fusion_site_group_role{datacenter="@datacenter@",state="overtaken"} == 1) unless ignoring (rule,
      datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteOvertaken"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteOvertaken"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: The other site has taken over group {{ $labels.group }}
      description: It took over while this site was not responding, so it doesn't have the data that the
        VMs wrote here after the last copy.
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=30'
      manual: docs/reference/alerts.md#fusionsiteovertaken
  - alert: FusionVmRestarted
    expr: fusion_vrm_clock_seconds{datacenter="@datacenter@"} - on (datacenter) group_right () fusion_vrm_vm_restarted_seconds{datacenter="@datacenter@"}
      < scalar(clamp_min(max(max_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@]))
      - min(min_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@])), @news@))
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.vm_name }} was restarted on {{ $labels.host }}'
      description: HA restarted it after a failure ({{ $labels.cause }}). See 'fusion client list' for
        the effect on clients.
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="vm",name=%q}`
        $labels.vm_name | query }}{{ .Labels.trigger }}{{ else }}{{ range $place, $it := printf `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.vm_name | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host $it.Labels.datastore
        $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}{{ end }}'
      dashboard_url: '@grafana@/d/fusion-vm@release@?var-datacenter=@datacenter@&var-vm={{ $labels.vm_name | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=9'
      manual: docs/reference/alerts.md#fusionvmrestarted
  - alert: FusionGuestFaulty
    expr: (fusion_vm_guest_fault{datacenter="@datacenter@",fault!="awaits_needs"} == 1) unless ignoring
      (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestFaulty"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestFaulty"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: The guest OS on {{ $labels.vm_name }} is not working ({{ $labels.fault }})
      description: '{{ $labels.host }} won''t restart it. Reboot the VM. To have it restarted automatically
        after a hang or a crash, run ''fusion vm set {{ $labels.vm_name }} --on-guest-fault restart''.'
      role: cause
      dashboard_url: '@grafana@/d/fusion-vm@release@?var-datacenter=@datacenter@&var-vm={{ $labels.vm_name | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=10'
      manual: docs/reference/alerts.md#fusionguestfaulty
  - alert: FusionMigrationNotConverging
    expr: (fusion_vrm_migration_dirty_bytes_per_second{datacenter="@datacenter@"} >= fusion_vrm_migration_rate_bytes_per_second{datacenter="@datacenter@"}
      and fusion_vrm_migration_rate_bytes_per_second{datacenter="@datacenter@"} > 0 and fusion_vrm_migration_round{datacenter="@datacenter@"}
      >= 3) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionMigrationNotConverging"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionMigrationNotConverging"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: The migration of {{ $labels.vm_name }} is not converging
      description: The guest is dirtying memory as fast as {{ $labels.source }} can send it, even at the
        maximum throttle its cluster allows. Cancel the migration, or retry at a lower load.
      role: cause
      dashboard_url: '@grafana@/d/fusion-migrations@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=34'
      manual: docs/reference/alerts.md#fusionmigrationnotconverging
  - alert: FusionVmUnprotected
    expr: (fusion_vrm_vm_protected{datacenter="@datacenter@"} == 0) unless ignoring (rule, datacenter)
      (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVmUnprotected"} + (time()
      + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVmUnprotected"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < 60)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.vm_name }} has no standby'
      description: If its host dies, the VM will lose its memory state. No suitable host has room, or
        the copy is not complete. Run 'fusion ft list' for the reason.
      role: symptom
      cause: '{{ range $place, $it := printf `fusion_fault_active{datacenter="@datacenter@",part="link"}
        == 1` | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ $it.Labels.kind }} on {{ $it.Labels.target
        }}{{ else }}unknown{{ end }}'
      dashboard_url: '@grafana@/d/fusion-vm@release@?var-datacenter=@datacenter@&var-vm={{ $labels.vm_name | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=11'
      manual: docs/reference/alerts.md#fusionvmunprotected
  - alert: FusionCheckpointsLate
    expr: (fusion_vrm_pair_interval_seconds{datacenter="@datacenter@"} > 1.5 * fusion_vrm_pair_wanted_interval_seconds{datacenter="@datacenter@"})
      unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionCheckpointsLate"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionCheckpointsLate"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: FT checkpoints for {{ $labels.vm_name }} are less frequent than configured
      description: The actual interval is {{ $value | humanizeDuration }}. The guest is dirtying memory
        faster than the migration network can carry it, so responses are delayed. Allow a longer interval,
        or turn off FT for the VM.
      role: cause
      dashboard_url: '@grafana@/d/fusion-vm@release@?var-datacenter=@datacenter@&var-vm={{ $labels.vm_name | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=12'
      manual: docs/reference/alerts.md#fusioncheckpointslate
  - alert: FusionHibernationPlanLate
    expr: (fusion_vrm_vms_due{datacenter="@datacenter@"} > 0 and on () fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm="vm.hibernation-plan"})
      unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHibernationPlanLate"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHibernationPlanLate"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: VMs are overdue to {{ $labels.action }} as scheduled
      description: Their hosts or arrays are not responding, or no host has room. See the 'vm.hibernation-plan'
        events for an affected VM and the reason.
      role: symptom
      dashboard_url: '@grafana@/d/fusion-balancing@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=42'
      manual: docs/reference/alerts.md#fusionhibernationplanlate
  - alert: FusionServiceDown
    expr: ((max by (datacenter, service) (fusion_service_up{datacenter="@datacenter@"} < bool 1) == 1
      or count by (datacenter, service) (label_replace(fusion_outage_began_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on () fusion_service_up{datacenter="@datacenter@"})) or
      ((service:fusion_last_down:timestamp{datacenter="@datacenter@"} unless on () fusion_service_up{datacenter="@datacenter@"}
      unless on (service) (label_replace(fusion_outage_last_down_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on (service) (label_replace(fusion_outage_began_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on () fusion_service_up{datacenter="@datacenter@"}) unless
      on () fusion_vrm_clock_seconds{datacenter="@datacenter@"} and on () fusion_client_unanswered{datacenter="@datacenter@"}))
      > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionServiceDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionServiceDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Service {{ $labels.service }} is down
      description: 'Some or all of its users are getting no response.{{ range printf "scalar(max(fusion_time_seconds{datacenter=%q}))
        - fusion_outage_began_seconds{datacenter=%q,kind=''service'',name=%q}" $labels.datacenter $labels.datacenter
        $labels.service | query }} Down for {{ .Value | humanizeDuration }}; now: {{ .Labels.wait }}.{{
        end }} ''fusion status'' lists the VMs that are not responding.'
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="service",name=%q}`
        $labels.service | query }}{{ .Labels.trigger }}{{ else }}unknown{{ end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=14'
      manual: docs/reference/alerts.md#fusionservicedown
  - alert: FusionVmDown
    expr: ((max by (datacenter, cluster, vm, vm_name) (fusion_vrm_vm_down{datacenter="@datacenter@",reason!~"guest-fault|no-storage"})
      == 1 unless on (vm) (fusion_vrm_vm_down{datacenter="@datacenter@",reason="silent"} and on (vm) fusion_vm_state{datacenter="@datacenter@",state="running"}
      unless on (vm) fusion_vm_guest_fault{datacenter="@datacenter@"})) or ((vm:fusion_last_down:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVmDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVmDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.vm_name }} is down'
      description: 'It should be running, but isn''t working.{{ range printf "scalar(max(fusion_time_seconds{datacenter=%q}))
        - fusion_outage_began_seconds{datacenter=%q,kind=''vm'',name=%q}" $labels.datacenter $labels.datacenter
        $labels.vm_name | query }} Down for {{ .Value | humanizeDuration }}; now: {{ .Labels.wait }}.{{
        end }} ''fusion status'' shows when it is expected back.'
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="vm",name=%q}`
        $labels.vm_name | query }}{{ .Labels.trigger }}{{ else }}{{ range $place, $it := printf `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.vm_name | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host $it.Labels.datastore
        $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}{{ end }}'
      dashboard_url: '@grafana@/d/fusion-vm@release@?var-datacenter=@datacenter@&var-vm={{ $labels.vm_name | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=8'
      manual: docs/reference/alerts.md#fusionvmdown
  - alert: FusionClientsUnanswered
    expr: ((label_replace(max by (datacenter, vm) (fusion_client_unanswered{datacenter="@datacenter@"})
      == 1, "vm_name", "${1}", "vm", "(.*)")) or ((alert:fusion_clients_unanswered_held:timestamp{datacenter="@datacenter@"}
      and on () up{job="fusion-@datacenter@",role=~"gateway"} == 0 or alert:fusion_clients_unanswered_held:timestamp{datacenter="@datacenter@"}
      and on (vm) fusion_client_unanswered{datacenter="@datacenter@"} unless on (vm) fusion_client_last_answer_seconds{datacenter="@datacenter@"})
      > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsUnanswered"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsUnanswered"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.vm }} is not responding to clients'
      description: 'It was responding before. If the VM is running, check its guest, its storage and its
        network: ''fusion net trace client {{ $labels.vm }} --port N''.'
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="vm",name=%q}`
        $labels.vm_name | query }}{{ .Labels.trigger }}{{ else }}{{ range $place, $it := printf `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.vm_name | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host $it.Labels.datastore
        $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}{{ end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=15'
      manual: docs/reference/alerts.md#fusionclientsunanswered
  - alert: FusionClientsNeverAnswered
    expr: (label_replace(max by (datacenter, vm) (fusion_client_answer_age_seconds{datacenter="@datacenter@",client!~".*service:.*"}
      >= 10 unless fusion_client_last_answer_seconds{datacenter="@datacenter@"} unless fusion_client_unanswered{datacenter="@datacenter@"}
      == 1), "vm_name", "${1}", "vm", "(.*)")) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsNeverAnswered"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsNeverAnswered"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.vm }} has never responded to its clients'
      description: 'Its clients can''t detect an outage until it does. Check the network path to the VM:
        ''fusion net trace client {{ $labels.vm }} --port N''.'
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="vm",name=%q}`
        $labels.vm_name | query }}{{ .Labels.trigger }}{{ else }}{{ range $place, $it := printf `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.vm_name | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host $it.Labels.datastore
        $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}{{ end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=16'
      manual: docs/reference/alerts.md#fusionclientsneveranswered
  - alert: FusionProbeFailing
    expr: (fusion_probe_up{datacenter="@datacenter@"} == 0 unless on (probe) (fusion_probe_attempts_total{datacenter="@datacenter@",outcome="answered"}
      == 0 and on () fusion_program_state{datacenter="@datacenter@",state="starting"} unless on () datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"}
      offset 5m)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionProbeFailing"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionProbeFailing"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Probe {{ $labels.probe }} is failing
      description: The real programs that it calls are not responding as expected. 'fusion status' shows
        their states.
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="vm",name=%q}`
        $labels.probe | query }}{{ .Labels.trigger }}{{ else }}{{ range $place, $it := printf `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.probe | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host $it.Labels.datastore
        $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}{{ end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=17'
      manual: docs/reference/alerts.md#fusionprobefailing
  - alert: FusionSiteDown
    expr: (max(up{job="fusion-@datacenter@",role=~"vrm|standby|agent|array"}) == 0 and on () up{job="fusion-@datacenter@",role="agent"}
      and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"} or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"}
      offset 5m)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: All VMs in @datacenter@ are down
      description: 'No host, array or VRM is responding to scrapes: the site has lost power, or is cut
        off from Prometheus.'
      role: cause
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=18'
      manual: docs/reference/alerts.md#fusionsitedown
  - alert: FusionDatastoreNearlyFull
    expr: (datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"} > 0.85 and datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"}
      <= 0.95) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDatastoreNearlyFull"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDatastoreNearlyFull"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Datastore {{ $labels.datastore }} on {{ $labels.array }} is {{ $value | humanizePercentage
        }} full
      description: Thin volumes grow as guests write. Delete volumes, or create new ones elsewhere.
      role: cause
      dashboard_url: '@grafana@/d/fusion-storage@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=35'
      manual: docs/reference/alerts.md#fusiondatastorenearlyfull
  - alert: FusionDatastoreFull
    expr: (datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"} > 0.95) unless ignoring
      (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDatastoreFull"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDatastoreFull"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Datastore {{ $labels.datastore }} on {{ $labels.array }} is {{ $value | humanizePercentage
        }} full
      description: Guest writes are about to fail, because thin volumes can no longer grow.
      role: cause
      dashboard_url: '@grafana@/d/fusion-storage@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=36'
      manual: docs/reference/alerts.md#fusiondatastorefull
  - alert: FusionVolumesUnserved
    expr: ((max by (datacenter, datastore) (fusion_datastore_unserved_vms{datacenter="@datacenter@"} >
      0 or fusion_datastore_condition{datacenter="@datacenter@", condition="lost"} == 1 or label_replace(fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm="datastore.blocked"}
      >= bool 0, "datastore", "${1}", "object", "(.*)"))) or ((alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"}
      unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"} and on (datastore) fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
      or alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"} unless on (datastore)
      fusion_datastore_condition{datacenter="@datacenter@"} and on () up{job="fusion-@datacenter@",role=~"array"}
      == 0) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVolumesUnserved"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVolumesUnserved"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Datastore {{ $labels.datastore }} has blocked or lost volumes
      description: Some hosts that hold its disks are missing. 'fusion datastore list' shows which ones,
        and whether a rebuild will help.
      role: symptom
      cause: '{{ range $place, $it := printf `fusion_datastore_missing_host{datacenter="@datacenter@",datastore=%q}`
        $labels.datastore | query }}{{ if $place }}, {{ else }}missing host {{ end }}{{ $it.Labels.host
        }}{{ else }}unknown{{ end }}'
      dashboard_url: '@grafana@/d/fusion-storage@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=37'
      manual: docs/reference/alerts.md#fusionvolumesunserved
  - alert: FusionPoolDegraded
    expr: ((max by (datacenter, datastore, condition) (fusion_datastore_condition{datacenter="@datacenter@",
      condition="degraded"}) == 1) or ((alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"} and on (datastore) fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
      or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"} unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"}
      and on () up{job="fusion-@datacenter@",role=~"array"} == 0 or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      and on (datastore) fusion_datastore_missing_host{datacenter="@datacenter@"}) > bool 0)) unless ignoring
      (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionPoolDegraded"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionPoolDegraded"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Pool {{ $labels.datastore }} is missing a host's copies
      description: Another failure could block its VMs. 'fusion datastore list' shows the rebuild progress.
      role: symptom
      cause: '{{ range $place, $it := printf `fusion_datastore_missing_host{datacenter="@datacenter@",datastore=%q}`
        $labels.datastore | query }}{{ if $place }}, {{ else }}missing host {{ end }}{{ $it.Labels.host
        }}{{ else }}unknown{{ end }}'
      dashboard_url: '@grafana@/d/fusion-storage@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=38'
      manual: docs/reference/alerts.md#fusionpooldegraded
  - alert: FusionArrayOverloaded
    expr: (array:fusion_guest_service:ratio{datacenter="@datacenter@"} < 0.95) unless ignoring (rule,
      datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionArrayOverloaded"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionArrayOverloaded"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Array {{ $labels.array }} is overloaded
      description: Guests are getting {{ $value | humanizePercentage }} of the IOPS they demand, so they
        boot and run more slowly. Start fewer VMs at a time, limit the busiest volumes, or use another
        array.
      role: cause
      dashboard_url: '@grafana@/d/fusion-storage@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=39'
      manual: docs/reference/alerts.md#fusionarrayoverloaded
  - alert: FusionGuestClusterDown
    expr: ((sum by (datacenter, guest_cluster) (fusion_guest_cluster_members{datacenter="@datacenter@",state=~"active|unknown"})
      == 0 unless on (guest_cluster) fusion_guest_cluster_forming{datacenter="@datacenter@"} == 1) or
      ((alert:fusion_guest_cluster_down_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@) or alert:fusion_guest_cluster_down_held:timestamp{datacenter="@datacenter@"}
      and on (guest_cluster) fusion_guest_cluster_members{datacenter="@datacenter@",state="active"} ==
      0) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestClusterDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestClusterDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Guest cluster {{ $labels.guest_cluster }} has no active member
      description: Its clients are getting no response. 'fusion guest-cluster list' shows each member's
        role.
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="vm",name=%q}`
        $labels.guest_cluster | query }}{{ .Labels.trigger }}{{ else }}{{ range $place, $it := printf
        `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.guest_cluster | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host
        $it.Labels.datastore $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}{{
        end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=31'
      manual: docs/reference/alerts.md#fusionguestclusterdown
  - alert: FusionGuestClusterNoWrites
    expr: ((max by (datacenter, guest_cluster) (fusion_guest_cluster_no_writes{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_guest_cluster_no_writes_held:timestamp{datacenter="@datacenter@"} unless
      on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestClusterNoWrites"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestClusterNoWrites"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Guest cluster {{ $labels.guest_cluster }} is not accepting writes
      description: Its volume or datastore is full, or its array is not responding. Run 'fusion alarm
        list' for the reason.
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="vm",name=%q}`
        $labels.guest_cluster | query }}{{ .Labels.trigger }}{{ else }}{{ range $place, $it := printf
        `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.guest_cluster | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host
        $it.Labels.datastore $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}{{
        end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=32'
      manual: docs/reference/alerts.md#fusionguestclusternowrites
  - alert: FusionArrayUnreachable
    expr: ((count by (datacenter, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"})
      >= scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m)) or ((alert:fusion_array_unreachable_held:timestamp{datacenter="@datacenter@"}
      unless on () fusion_host_storage_known{datacenter="@datacenter@"}) > bool 0)) unless ignoring (rule,
      datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionArrayUnreachable"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionArrayUnreachable"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: No host can reach storage {{ $labels.array }}
      description: The array or pool is down, or its network is cut. VMs with disks there are waiting
        for it.
      role: cause
      dashboard_url: '@grafana@/d/fusion-storage@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=54'
      manual: docs/reference/alerts.md#fusionarrayunreachable
  - alert: FusionHostStorageLost
    expr: (count by (datacenter, cluster, host, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"})
      unless on (array) (count by (datacenter, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"})
      >= scalar(count(fusion_host_storage_known{datacenter="@datacenter@"}))) and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m)) unless ignoring
      (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostStorageLost"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostStorageLost"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: critical
      datacenter: '@datacenter@'
    annotations:
      summary: Host {{ $labels.host }} cannot reach storage {{ $labels.array }}
      description: Its VMs with disks there are waiting for it. Check the host's storage network.
      role: cause
      dashboard_url: '@grafana@/d/fusion-host@release@?var-datacenter=@datacenter@&var-host={{ $labels.host | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=53'
      manual: docs/reference/alerts.md#fusionhoststoragelost
  - alert: FusionStorageSlow
    expr: (count by (datacenter, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) >
      scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) / 2 or count by (datacenter,
      cluster, host, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) unless
      on (array) (count by (datacenter, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) >
      scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) / 2)) unless ignoring (rule,
      datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionStorageSlow"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionStorageSlow"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Storage {{ $labels.array }} is responding slowly to {{ or $labels.host "most hosts" }}
      description: The link is slow, losing packets, or flapping. VM disk writes are also delayed. Check
        the storage network.
      role: cause
      dashboard_url: '@grafana@/d/fusion-storage@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=55'
      manual: docs/reference/alerts.md#fusionstorageslow
  - alert: FusionClusterUnbalanced
    expr: fusion_vrm_balancing_unbalanced{datacenter="@datacenter@"} == 1
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Cluster {{ $labels.cluster }} is unbalanced, and DRS can't fix it
      description: 'DRS has found no useful migration for several plans in a row: the VMs are too large
        or can''t be moved, rules forbid it, or migrating would cost more than it gains. Run ''fusion
        drs show {{ $labels.cluster }}'' for the reason.'
      role: symptom
      dashboard_url: '@grafana@/d/fusion-balancing@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=40'
      manual: docs/reference/alerts.md#fusionclusterunbalanced
  - alert: FusionRecommendationsWaiting
    expr: (fusion_vrm_recommendations{datacenter="@datacenter@",state="open"} > 0) unless ignoring (rule,
      datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionRecommendationsWaiting"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionRecommendationsWaiting"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @ignored@)
    for: 5s
    labels:
      severity: info
      datacenter: '@datacenter@'
    annotations:
      summary: DRS recommendations for cluster {{ $labels.cluster }} are waiting for approval
      description: DRS is in manual mode for some or all VMs. Review the recommendations with 'fusion
        drs recommendations', and apply them with 'fusion drs apply --all'.
      role: notice
      dashboard_url: '@grafana@/d/fusion-balancing@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=41'
      manual: docs/reference/alerts.md#fusionrecommendationswaiting
  - alert: FusionUplinkDown
    expr: (fusion_uplink_up{datacenter="@datacenter@"} == 0) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionUplinkDown"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionUplinkDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Uplink {{ $labels.nic }} on {{ $labels.host }} is down
      description: Its ports are using the host's other uplinks. If none are left, the host's VMs can
        only reach each other. 'fusion net trace client VM --port N' shows whether a VM is affected.
      role: cause
      dashboard_url: '@grafana@/d/fusion-network@release@?var-datacenter=@datacenter@&var-host={{ $labels.host
        | urlquery }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=43'
      manual: docs/reference/alerts.md#fusionuplinkdown
  - alert: FusionUplinkFull
    expr: (uplink:fusion_utilisation:ratio{datacenter="@datacenter@"} > 0.95) unless ignoring (rule, datacenter)
      (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionUplinkFull"} + (time()
      + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionUplinkFull"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Uplink {{ $labels.nic }} on {{ $labels.host }} is at {{ $value | humanizePercentage }}
        of its capacity
      description: Its ports are competing for bandwidth. 'fusion net top' shows the busiest ones; limit
        them, or migrate VMs.
      role: cause
      dashboard_url: '@grafana@/d/fusion-network@release@?var-datacenter=@datacenter@&var-host={{ $labels.host
        | urlquery }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=44'
      manual: docs/reference/alerts.md#fusionuplinkfull
  - alert: FusionDom0Full
    expr: (host:fusion_dom0_utilisation:ratio{datacenter="@datacenter@"} >= 1 unless on (host) (fusion_host_dom0_demand_cores{datacenter="@datacenter@"}
      - fusion_host_dom0_compression_cores{datacenter="@datacenter@"} < fusion_host_dom0_capacity_cores{datacenter="@datacenter@"}))
      unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDom0Full"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDom0Full"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Dom0 on {{ $labels.host }} is saturated
      description: Switching and I/O need more cores than Dom0 has, so both are slow. Migrate busy VMs,
        or use NICs that put less load on Dom0.
      role: cause
      dashboard_url: '@grafana@/d/fusion-network@release@?var-datacenter=@datacenter@&var-host={{ $labels.host
        | urlquery }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=45'
      manual: docs/reference/alerts.md#fusiondom0full
  - alert: FusionNetworkOutdated
    expr: (max by (datacenter, cluster, host) (fusion_host_network_revision{datacenter="@datacenter@"})
      < on (datacenter) group_left () max by (datacenter) (fusion_host_network_latest_revision{datacenter="@datacenter@"}))
      unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNetworkOutdated"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNetworkOutdated"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.host }} has an outdated network configuration'
      description: It is still forwarding and filtering with revision {{ $value }}. It will receive the
        changes once it reconnects to the VRM.
      role: symptom
      dashboard_url: '@grafana@/d/fusion-network@release@?var-datacenter=@datacenter@&var-host={{ $labels.host
        | urlquery }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=46'
      manual: docs/reference/alerts.md#fusionnetworkoutdated
  - alert: FusionRequestsBlocked
    expr: (increase(fusion_port_refused_requests_total{datacenter="@datacenter@",reason="security-rule"}[@window@])
      and fusion_port_refused_requests_total{datacenter="@datacenter@",reason="security-rule"}) > 0
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Security rules are blocking requests to {{ $labels.vm_name }}
      description: '{{ $value | printf "%.0f" }} recent requests to port {{ $labels.port }} were refused.
        If they should be allowed, ''fusion net trace client {{ $labels.vm_name }} --port N'' shows which
        rule blocks them.'
      role: cause
      dashboard_url: '@grafana@/d/fusion-vm@release@?var-datacenter=@datacenter@&var-vm={{ $labels.vm_name | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=13'
      manual: docs/reference/alerts.md#fusionrequestsblocked
  - alert: FusionServiceBudgetBurn
    expr: (((service:fusion_lost:seconds{datacenter="@datacenter@"} - min_over_time(service:fusion_lost:seconds{datacenter="@datacenter@"}[@long_window@]))
      / scalar(clamp_min(max(max_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))
      - min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@])), 300)) > clamp_max(14.4
      * max by (datacenter, service) (1 - fusion_service_objective_ratio{datacenter="@datacenter@"}),
      0.05) > max by (datacenter, service) (1 - fusion_service_objective_ratio{datacenter="@datacenter@"})
      and service:fusion_lost:seconds{datacenter="@datacenter@"} > min_over_time(service:fusion_lost:seconds{datacenter="@datacenter@"}[@window@]))
      or ((alert:fusion_service_budget_burn_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionServiceBudgetBurn"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionServiceBudgetBurn"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Service {{ $labels.service }} is using up its error budget
      description: Its recent downtime is more than its objective allows. 'fusion service show {{ $labels.service
        }}' lists its outages.
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="service",name=%q}`
        $labels.service | query }}{{ .Labels.trigger }}{{ else }}unknown{{ end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=49'
      manual: docs/reference/alerts.md#fusionservicebudgetburn
  - alert: FusionClientsFailing
    expr: ((label_replace(min by (datacenter, vm) (client:fusion_availability:ratio{datacenter="@datacenter@"})
      < 0.95 and sum by (datacenter, vm) (increase(fusion_client_requests_total{datacenter="@datacenter@",outcome!="answered"}[@long_window@])
      and fusion_client_requests_total{datacenter="@datacenter@",outcome!="answered"}) >= 3 and on (vm)
      fusion_client_last_answer_seconds{datacenter="@datacenter@"}, "vm_name", "${1}", "vm", "(.*)") unless
      on (vm_name) (max by (vm_name) (max_over_time(ALERTS{datacenter="@datacenter@",alertname=~"FusionClientsUnanswered|FusionVmDown",alertstate="firing"}[@window@]))
      unless on (vm_name) changes(ALERTS_FOR_STATE{datacenter="@datacenter@",alertname=~"FusionClientsUnanswered|FusionVmDown"}[@window@])
      > 0)) or ((alert:fusion_clients_failing_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsFailing"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsFailing"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: Requests to {{ $labels.vm_name }} have been failing
      description: More than 5% of its clients' requests have failed because of short outages or a poor
        link. See 'fusion client list'.
      role: symptom
      cause: '{{ range printf `outage:fusion_recent_trigger:seconds{datacenter="@datacenter@",kind="vm",name=%q}`
        $labels.vm_name | query }}{{ .Labels.trigger }}{{ else }}{{ range $place, $it := printf `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.vm_name | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host $it.Labels.datastore
        $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}{{ end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=50'
      manual: docs/reference/alerts.md#fusionclientsfailing
  - alert: FusionClientsSlow
    expr: ((label_replace(sum by (datacenter, vm) (increase(fusion_client_latency_seconds_sum{datacenter="@datacenter@"}[@window@])
      and fusion_client_latency_seconds_sum{datacenter="@datacenter@"}) / (sum by (datacenter, vm) (increase(fusion_client_latency_seconds_count{datacenter="@datacenter@"}[@window@])
      and fusion_client_latency_seconds_count{datacenter="@datacenter@"}) > 0) > scalar(clamp_min(0.025
      * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@])) or vector(@speed@)),
      0.1)) and sum by (datacenter, vm) (increase(fusion_client_latency_seconds_count{datacenter="@datacenter@"}[@long_window@])
      and fusion_client_latency_seconds_count{datacenter="@datacenter@"}) - sum by (datacenter, vm) (increase(fusion_client_latency_seconds_bucket{datacenter="@datacenter@",le="0.1"}[@long_window@])
      and fusion_client_latency_seconds_bucket{datacenter="@datacenter@",le="0.1"}) >= 3, "vm_name", "${1}",
      "vm", "(.*)") unless on (vm_name) (label_replace(sum by (datacenter, vm) (increase(fusion_client_latency_seconds_sum{datacenter="@datacenter@"}[@window@])
      and fusion_client_latency_seconds_sum{datacenter="@datacenter@"}) / (sum by (datacenter, vm) (increase(fusion_client_latency_seconds_count{datacenter="@datacenter@"}[@window@])
      and fusion_client_latency_seconds_count{datacenter="@datacenter@"}) > 0), "vm_name", "${1}", "vm",
      "(.*)") <= on (vm_name) 2 * max by (datacenter, vm_name) (max_over_time(fusion_vrm_pair_interval_seconds{datacenter="@datacenter@"}[@long_window@])
      or last_over_time(fusion_vrm_pair_interval_seconds{datacenter="@datacenter@"}[1d1ms]) unless on
      () fusion_vrm_clock_seconds{datacenter="@datacenter@"}) + scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)))) or ((alert:fusion_clients_slow_held:timestamp{datacenter="@datacenter@"}
      and on () fusion_time_speed{datacenter="@datacenter@"} == 0) > bool 0)) unless ignoring (rule, datacenter)
      (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsSlow"} + (time()
      + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsSlow"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: '{{ $labels.vm_name }} is responding slowly'
      description: '''fusion client list'' shows the response times. Check its host''s CPU and memory,
        its storage, and its network.'
      role: symptom
      cause: '{{ range $place, $it := printf `ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate"}
        and on (host) fusion_vm_state{datacenter="@datacenter@",vm_name=%q} or ALERTS{datacenter="@datacenter@",alertstate="firing",alertname=~"FusionArrayUnreachable|FusionHostStorageLost|FusionDatastoreFull|FusionStorageSlow|FusionArrayOverloaded|FusionCpuContention|FusionHostSwapping|FusionUplinkFull|FusionUplinkDown|FusionDom0Full|FusionHeartbeatLate",host=""}`
        $labels.vm_name | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ or $it.Labels.host $it.Labels.datastore
        $it.Labels.array }} ({{ $it.Labels.alertname }}){{ else }}unknown{{ end }}'
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=51'
      manual: docs/reference/alerts.md#fusionclientsslow
  - alert: FusionCpuContention
    expr: ((host:fusion_cpu_contention:ratio{datacenter="@datacenter@"} > 0.5 or ((avg_over_time(host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}[@window@])
      and host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}) > 0.2 and avg_over_time(host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}[@long_window@])
      * scalar(clamp_max((max(max_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))
      - min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))) / 300, 1))
      > 0.2)) or ((alert:fusion_cpu_contention_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0)) unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionCpuContention"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionCpuContention"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < 20)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: VMs on {{ $labels.host }} are waiting for CPU time
      description: At least one VM is getting much less CPU time than it demands, and not because of its
        own limit. The host is overloaded or has lost capacity. Migrate VMs to other hosts.
      role: cause
      dashboard_url: '@grafana@/d/fusion-host@release@?var-datacenter=@datacenter@&var-host={{ $labels.host | urlquery
        }}'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=52'
      manual: docs/reference/alerts.md#fusioncpucontention
  - alert: FusionAlarm
    expr: ((count by (datacenter, cluster, alarm, object, vm_name) (fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm!~"array[.]alone|array[.]load|datastore[.]blocked|datastore[.]degraded|datastore[.]lost|datastore[.]space|drs[.]unbalanced|guest-cluster[.]no-active|guest-cluster[.]no-writes|host[.]dead|host[.]disconnected|host[.]faulty|host[.]isolated|host[.]no-quorum|host[.]storage-less|host[.]swapping|host[.]uplink|host[.]watchdog-reset|service[.]down|site[.]copy-late|site[.]overtaken|vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]guest-fault|vm[.]halted|vm[.]held|vm[.]hibernation-plan|vm[.]unprotected|vrm[.]alone|vrm[.]management-down|witness[.]away",vm_name!=""}
      or fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm=~"vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]halted|vm[.]held"}
      unless on (vm_name) fusion_vrm_vm_down{datacenter="@datacenter@",reason!~"guest-fault|no-storage"})
      or count by (datacenter, cluster, alarm, object, host) (fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm!~"array[.]alone|array[.]load|datastore[.]blocked|datastore[.]degraded|datastore[.]lost|datastore[.]space|drs[.]unbalanced|guest-cluster[.]no-active|guest-cluster[.]no-writes|host[.]dead|host[.]disconnected|host[.]faulty|host[.]isolated|host[.]no-quorum|host[.]storage-less|host[.]swapping|host[.]uplink|host[.]watchdog-reset|service[.]down|site[.]copy-late|site[.]overtaken|vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]guest-fault|vm[.]halted|vm[.]held|vm[.]hibernation-plan|vm[.]unprotected|vrm[.]alone|vrm[.]management-down|witness[.]away",vm_name=""}))
      or ((alert:fusion_alarm_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@)) > bool 0))
      unless ignoring (rule, datacenter) (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionAlarm"}
      + (time() + 5 - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionAlarm"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@)) < @settled@)
    for: 5s
    labels:
      severity: warning
      datacenter: '@datacenter@'
    annotations:
      summary: 'Alarm {{ $labels.alarm }} on {{ or $labels.object $labels.datacenter }}{{ with printf
        `fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm=%q,object=%q}` $labels.alarm
        $labels.object | query }}{{ with (first .).Labels.meaning }}: {{ . }}{{ end }}{{ end }}'
      description: Run 'fusion alarm list --name {{ $labels.alarm }}' for details. The alert resolves
        when the alarm is cleared.
      role: '{{ if match "^(service.degraded|guest-cluster.no-standby|cluster.reserve|vm.copy-failed|drs.failing)$"
        $labels.alarm }}symptom{{ else }}cause{{ end }}'
      cause: '{{ if eq $labels.alarm "drs.failing" }}{{ range $place, $it := printf `fusion_fault_active{datacenter="@datacenter@",part="link"}
        == 1` | query }}{{ if $place }}, {{ else }}possibly {{ end }}{{ $it.Labels.kind }} on {{ $it.Labels.target
        }}{{ else }}unknown{{ end }}{{ end }}'
      dashboard_url: '@grafana@/d/fusion-datacenter@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=48'
      manual: docs/reference/alerts.md#fusionalarm
  - alert: FusionExperimentRunning
    expr: fusion_experiment_running{datacenter="@datacenter@"} > 0
    labels:
      severity: info
      datacenter: '@datacenter@'
    annotations:
      summary: Experiment {{ $labels.experiment }} is running in {{ $labels.datacenter }}
      description: It injects faults until it finishes, so expect related alerts.
      role: notice
      dashboard_url: '@grafana@/d/fusion-availability@release@?var-datacenter=@datacenter@'
      runbook_url: '@grafana@/d/fusion-alerts@release@?viewPanel=33'
      manual: docs/reference/alerts.md#fusionexperimentrunning
