groups:
- name: fusion-@datacenter@-recordings
  rules:
  - record: host:fusion_cpu_utilisation:ratio
    expr: fusion_host_cpu_used_mhz{datacenter="@datacenter@"} / fusion_host_cpu_capacity_mhz{datacenter="@datacenter@"}
  - record: host:fusion_cpu_contention:ratio
    expr: max by (datacenter, cluster, host) (1 - fusion_vm_cpu_used_mhz{datacenter="@datacenter@"} /
      ((fusion_vm_cpu_limit_mhz{datacenter="@datacenter@"} < fusion_vm_cpu_demand_mhz{datacenter="@datacenter@"}
      or fusion_vm_cpu_demand_mhz{datacenter="@datacenter@"}) > 0) or 0 * fusion_host_vms{datacenter="@datacenter@"})
  - record: host:fusion_memory_utilisation:ratio
    expr: fusion_host_memory_used_bytes{datacenter="@datacenter@"} / fusion_host_memory_bytes{datacenter="@datacenter@"}
  - record: cluster:fusion_cpu_utilisation:ratio
    expr: sum by (datacenter, cluster) (fusion_host_cpu_used_mhz{datacenter="@datacenter@"}) / sum by
      (datacenter, cluster) (fusion_host_cpu_capacity_mhz{datacenter="@datacenter@"})
  - record: cluster:fusion_memory_utilisation:ratio
    expr: sum by (datacenter, cluster) (fusion_host_memory_used_bytes{datacenter="@datacenter@"}) / sum
      by (datacenter, cluster) (fusion_host_memory_bytes{datacenter="@datacenter@"})
  - record: cluster:fusion_vcpus_per_core:ratio
    expr: sum by (datacenter, cluster) (fusion_vm_vcpus{datacenter="@datacenter@"} or 0 * fusion_host_vms{datacenter="@datacenter@"})
      / sum by (datacenter, cluster) (fusion_host_cores{datacenter="@datacenter@"} and fusion_host_up{datacenter="@datacenter@"}
      == 1)
  - record: cluster:fusion_memory_commitment:ratio
    expr: sum by (datacenter, cluster) (fusion_vm_memory_bytes{datacenter="@datacenter@"} or 0 * fusion_host_vms{datacenter="@datacenter@"})
      / sum by (datacenter, cluster) (fusion_host_frames_bytes{datacenter="@datacenter@"} or fusion_host_memory_bytes{datacenter="@datacenter@"})
  - record: cluster:fusion_physical_memory_utilisation:ratio
    expr: sum by (datacenter, cluster) (fusion_host_frames_used_bytes{datacenter="@datacenter@"} or fusion_host_memory_used_bytes{datacenter="@datacenter@"})
      / sum by (datacenter, cluster) (fusion_host_frames_bytes{datacenter="@datacenter@"} or fusion_host_memory_bytes{datacenter="@datacenter@"})
  - record: datastore:fusion_space_utilisation:ratio
    expr: fusion_datastore_allocated_bytes{datacenter="@datacenter@"} / fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
  - record: array:fusion_guest_service:ratio
    expr: sum by (datacenter, array) (fusion_datastore_guest_served_iops{datacenter="@datacenter@"}) /
      (sum by (datacenter, array) (fusion_datastore_guest_wanted_iops{datacenter="@datacenter@"}) > 0)
  - record: host:fusion_heartbeat_age:seconds
    expr: sum by (datacenter, cluster, rack, host) (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - on (datacenter) group_right () fusion_vrm_host_last_heartbeat_seconds{datacenter="@datacenter@"})
      and on (datacenter, host) fusion_vrm_host_state{datacenter="@datacenter@",state=~"normal|maintenance"}
      unless on (host) (last_over_time(fusion_host_up{datacenter="@datacenter@"}[@window@]) unless fusion_host_up{datacenter="@datacenter@"}
      == 1)
  - record: uplink:fusion_utilisation:ratio
    expr: (fusion_uplink_sent_bytes_per_second{datacenter="@datacenter@"} > fusion_uplink_received_bytes_per_second{datacenter="@datacenter@"}
      or fusion_uplink_received_bytes_per_second{datacenter="@datacenter@"}) / (fusion_uplink_capacity_bytes_per_second{datacenter="@datacenter@"}
      > 0)
  - record: host:fusion_dom0_utilisation:ratio
    expr: fusion_host_dom0_demand_cores{datacenter="@datacenter@"} / (fusion_host_dom0_capacity_cores{datacenter="@datacenter@"}
      > 0)
  - record: client:fusion_availability:ratio
    expr: sum by (datacenter, client, vm) (rate(fusion_client_requests_total{datacenter="@datacenter@",outcome="answered"}[@window@]))
      / (sum by (datacenter, client, vm) (rate(fusion_client_requests_total{datacenter="@datacenter@"}[@window@])
      or rate(fusion_client_unsent_requests_total{datacenter="@datacenter@"}[@window@])) > 0) and sum
      by (datacenter, client, vm) (fusion_client_requests_total{datacenter="@datacenter@"})
  - record: service:fusion_lost:seconds
    expr: max by (datacenter, service) (fusion_service_lost_seconds_total{datacenter="@datacenter@"})
  - record: outage:fusion_recent_trigger:seconds
    expr: fusion_outage_last_down_seconds{datacenter="@datacenter@",cause!="no-answer"} >= scalar(min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@window@]
      offset @window@) or min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@window@])))
  - record: datacenter:fusion_clock:rate
    expr: max by (datacenter) ((deriv(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@]) and
      fusion_vrm_clock_seconds{datacenter="@datacenter@"}))
  - record: datacenter:fusion_last_judged:timestamp
    expr: time() + 0 * max by (datacenter) (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or datacenter:fusion_last_judged:timestamp{datacenter="@datacenter@"}
  - record: datacenter:fusion_last_measured:timestamp
    expr: time() + 0 * max by (datacenter) (fusion_service_up{datacenter="@datacenter@"}) or datacenter:fusion_last_measured:timestamp{datacenter="@datacenter@"}
  - record: datacenter:fusion_last_answered:timestamp
    expr: time() + 0 * max by (datacenter) (fusion_vrm_clock_seconds{datacenter="@datacenter@"}) or datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
  - record: datacenter:fusion_last_evaluated:timestamp
    expr: label_replace(vector(time()), "datacenter", "@datacenter@", "", "")
  - record: host:fusion_last_down:timestamp
    expr: time() + 0 * (max by (datacenter, cluster, rack, host) (fusion_vrm_host_state{datacenter="@datacenter@",state=~"disconnected|isolated|faulty"})
      == 1 unless on (host) fusion_vrm_host_out_of_service{datacenter="@datacenter@"} == 1) and on ()
      (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or (host:fusion_last_down:timestamp{datacenter="@datacenter@"} unless
      on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@))
  - record: alert:fusion_no_quorum_held:timestamp
    expr: time() + 0 * (max by (datacenter, cluster, host) (fusion_vrm_host_no_quorum{datacenter="@datacenter@"})
      == 1) and on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or (alert:fusion_no_quorum_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@))
  - record: alert:fusion_management_down_held:timestamp
    expr: time() + 0 * (max by (datacenter) (fusion_vrm_management_down{datacenter="@datacenter@"}) ==
      1) and on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or (alert:fusion_management_down_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@))
  - record: alert:fusion_node_disk_failed_held:timestamp
    expr: time() + 0 * (max by (datacenter, pair, node) (fusion_node_disk_failed{datacenter="@datacenter@"})
      == 1) or (alert:fusion_node_disk_failed_held:timestamp{datacenter="@datacenter@"} unless on (node)
      fusion_node_disk_failed{datacenter="@datacenter@"} and on () up{job="fusion-@datacenter@",role=~"vrm|standby|array"}
      == 0)
  - record: service:fusion_last_down:timestamp
    expr: time() + 0 * (max by (datacenter, service) (fusion_service_up{datacenter="@datacenter@"} < bool
      1) == 1 or count by (datacenter, service) (label_replace(fusion_outage_began_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on () fusion_service_up{datacenter="@datacenter@"})) or
      (service:fusion_last_down:timestamp{datacenter="@datacenter@"} unless on () fusion_service_up{datacenter="@datacenter@"}
      unless on (service) (label_replace(fusion_outage_last_down_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on (service) (label_replace(fusion_outage_began_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on () fusion_service_up{datacenter="@datacenter@"}) unless
      on () fusion_vrm_clock_seconds{datacenter="@datacenter@"} and on () fusion_client_unanswered{datacenter="@datacenter@"}))
  - record: vm:fusion_last_down:timestamp
    expr: time() + 0 * (max by (datacenter, cluster, vm, vm_name) (fusion_vrm_vm_down{datacenter="@datacenter@",reason!~"guest-fault|no-storage"})
      == 1 unless on (vm) (fusion_vrm_vm_down{datacenter="@datacenter@",reason="silent"} and on (vm) fusion_vm_state{datacenter="@datacenter@",state="running"}
      unless on (vm) fusion_vm_guest_fault{datacenter="@datacenter@"})) and on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@) or (vm:fusion_last_down:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@))
  - record: alert:fusion_clients_unanswered_held:timestamp
    expr: time() + 0 * (label_replace(max by (datacenter, vm) (fusion_client_unanswered{datacenter="@datacenter@"})
      == 1, "vm_name", "${1}", "vm", "(.*)")) or (alert:fusion_clients_unanswered_held:timestamp{datacenter="@datacenter@"}
      and on () up{job="fusion-@datacenter@",role=~"gateway"} == 0 or alert:fusion_clients_unanswered_held:timestamp{datacenter="@datacenter@"}
      and on (vm) fusion_client_unanswered{datacenter="@datacenter@"} unless on (vm) fusion_client_last_answer_seconds{datacenter="@datacenter@"})
  - record: alert:fusion_volumes_unserved_held:timestamp
    expr: time() + 0 * (max by (datacenter, datastore) (fusion_datastore_unserved_vms{datacenter="@datacenter@"}
      > 0 or fusion_datastore_condition{datacenter="@datacenter@", condition="lost"} == 1 or label_replace(fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm="datastore.blocked"}
      >= bool 0, "datastore", "${1}", "object", "(.*)"))) and on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@) or (alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"}
      unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"} and on (datastore) fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
      or alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"} unless on (datastore)
      fusion_datastore_condition{datacenter="@datacenter@"} and on () up{job="fusion-@datacenter@",role=~"array"}
      == 0)
  - record: alert:fusion_pool_degraded_held:timestamp
    expr: time() + 0 * (max by (datacenter, datastore, condition) (fusion_datastore_condition{datacenter="@datacenter@",
      condition="degraded"}) == 1) and on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or (alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"} and on (datastore) fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
      or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"} unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"}
      and on () up{job="fusion-@datacenter@",role=~"array"} == 0 or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      and on (datastore) fusion_datastore_missing_host{datacenter="@datacenter@"})
  - record: alert:fusion_guest_cluster_down_held:timestamp
    expr: time() + 0 * (sum by (datacenter, guest_cluster) (fusion_guest_cluster_members{datacenter="@datacenter@",state=~"active|unknown"})
      == 0 unless on (guest_cluster) fusion_guest_cluster_forming{datacenter="@datacenter@"} == 1) and
      on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or (alert:fusion_guest_cluster_down_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_guest_cluster_down_held:timestamp{datacenter="@datacenter@"}
      and on (guest_cluster) fusion_guest_cluster_members{datacenter="@datacenter@",state="active"} ==
      0)
  - record: alert:fusion_guest_cluster_no_writes_held:timestamp
    expr: time() + 0 * (max by (datacenter, guest_cluster) (fusion_guest_cluster_no_writes{datacenter="@datacenter@"})
      == 1) and on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or (alert:fusion_guest_cluster_no_writes_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@))
  - record: alert:fusion_array_unreachable_held:timestamp
    expr: time() + 0 * (count by (datacenter, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"})
      >= scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m)) or (alert:fusion_array_unreachable_held:timestamp{datacenter="@datacenter@"}
      unless on () fusion_host_storage_known{datacenter="@datacenter@"})
  - record: alert:fusion_service_budget_burn_held:timestamp
    expr: time() + 0 * ((service:fusion_lost:seconds{datacenter="@datacenter@"} - min_over_time(service:fusion_lost:seconds{datacenter="@datacenter@"}[@long_window@]))
      / scalar(clamp_min(max(max_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))
      - min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@])), 300)) > clamp_max(14.4
      * max by (datacenter, service) (1 - fusion_service_objective_ratio{datacenter="@datacenter@"}),
      0.05) > max by (datacenter, service) (1 - fusion_service_objective_ratio{datacenter="@datacenter@"})
      and service:fusion_lost:seconds{datacenter="@datacenter@"} > min_over_time(service:fusion_lost:seconds{datacenter="@datacenter@"}[@window@]))
      or (alert:fusion_service_budget_burn_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0)
  - record: alert:fusion_clients_failing_held:timestamp
    expr: time() + 0 * (label_replace(min by (datacenter, vm) (client:fusion_availability:ratio{datacenter="@datacenter@"})
      < 0.95 and sum by (datacenter, vm) (increase(fusion_client_requests_total{datacenter="@datacenter@",outcome!="answered"}[@long_window@])
      and fusion_client_requests_total{datacenter="@datacenter@",outcome!="answered"}) >= 3 and on (vm)
      fusion_client_last_answer_seconds{datacenter="@datacenter@"}, "vm_name", "${1}", "vm", "(.*)") unless
      on (vm_name) (max by (vm_name) (max_over_time(ALERTS{datacenter="@datacenter@",alertname=~"FusionClientsUnanswered|FusionVmDown",alertstate="firing"}[@window@]))
      unless on (vm_name) changes(ALERTS_FOR_STATE{datacenter="@datacenter@",alertname=~"FusionClientsUnanswered|FusionVmDown"}[@window@])
      > 0)) or (alert:fusion_clients_failing_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0)
  - record: alert:fusion_clients_slow_held:timestamp
    expr: time() + 0 * (label_replace(sum by (datacenter, vm) (increase(fusion_client_latency_seconds_sum{datacenter="@datacenter@"}[@window@])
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
      or vector(@speed@)), 0.1)))) or (alert:fusion_clients_slow_held:timestamp{datacenter="@datacenter@"}
      and on () fusion_time_speed{datacenter="@datacenter@"} == 0)
  - record: alert:fusion_cpu_contention_held:timestamp
    expr: time() + 0 * (host:fusion_cpu_contention:ratio{datacenter="@datacenter@"} > 0.5 or ((avg_over_time(host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}[@window@])
      and host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}) > 0.2 and avg_over_time(host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}[@long_window@])
      * scalar(clamp_max((max(max_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))
      - min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))) / 300, 1))
      > 0.2)) or (alert:fusion_cpu_contention_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0)
  - record: alert:fusion_alarm_held:timestamp
    expr: time() + 0 * (count by (datacenter, cluster, alarm, object, vm_name) (fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm!~"array[.]alone|array[.]load|datastore[.]blocked|datastore[.]degraded|datastore[.]lost|datastore[.]space|drs[.]unbalanced|guest-cluster[.]no-active|guest-cluster[.]no-writes|host[.]dead|host[.]disconnected|host[.]faulty|host[.]isolated|host[.]no-quorum|host[.]storage-less|host[.]swapping|host[.]uplink|host[.]watchdog-reset|service[.]down|site[.]copy-late|site[.]overtaken|vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]guest-fault|vm[.]halted|vm[.]held|vm[.]hibernation-plan|vm[.]unprotected|vrm[.]alone|vrm[.]management-down|witness[.]away",vm_name!=""}
      or fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm=~"vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]halted|vm[.]held"}
      unless on (vm_name) fusion_vrm_vm_down{datacenter="@datacenter@",reason!~"guest-fault|no-storage"})
      or count by (datacenter, cluster, alarm, object, host) (fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm!~"array[.]alone|array[.]load|datastore[.]blocked|datastore[.]degraded|datastore[.]lost|datastore[.]space|drs[.]unbalanced|guest-cluster[.]no-active|guest-cluster[.]no-writes|host[.]dead|host[.]disconnected|host[.]faulty|host[.]isolated|host[.]no-quorum|host[.]storage-less|host[.]swapping|host[.]uplink|host[.]watchdog-reset|service[.]down|site[.]copy-late|site[.]overtaken|vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]guest-fault|vm[.]halted|vm[.]held|vm[.]hibernation-plan|vm[.]unprotected|vrm[.]alone|vrm[.]management-down|witness[.]away",vm_name=""}))
      and on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or (alert:fusion_alarm_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@))
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostDown"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter, cluster, rack, host)
      (fusion_vrm_host_state{datacenter="@datacenter@",state=~"disconnected|isolated|faulty"}) == 1 unless
      on (host) fusion_vrm_host_out_of_service{datacenter="@datacenter@"} == 1) or ((host:fusion_last_down:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0)) or ignoring (rule, datacenter) 0 * ((max by (datacenter,
      cluster, rack, host) (fusion_vrm_host_state{datacenter="@datacenter@",state=~"disconnected|isolated|faulty"})
      == 1 unless on (host) fusion_vrm_host_out_of_service{datacenter="@datacenter@"} == 1) or ((host:fusion_last_down:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0))
    labels:
      rule: FusionHostDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNoQuorum"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNoQuorum"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter, cluster, host) (fusion_vrm_host_no_quorum{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_no_quorum_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@)) > bool 0))
      or ignoring (rule, datacenter) 0 * ((max by (datacenter, cluster, host) (fusion_vrm_host_no_quorum{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_no_quorum_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@)) > bool 0))
    labels:
      rule: FusionNoQuorum
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHeartbeatLate"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHeartbeatLate"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((avg_over_time(host:fusion_heartbeat_age:seconds{datacenter="@datacenter@"}[@window@])
      and host:fusion_heartbeat_age:seconds{datacenter="@datacenter@"}) > @late@ unless on (datacenter)
      min_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]) <= 0.1 * max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or ignoring (rule, datacenter) 0 * ((avg_over_time(host:fusion_heartbeat_age:seconds{datacenter="@datacenter@"}[@window@])
      and host:fusion_heartbeat_age:seconds{datacenter="@datacenter@"}) > @late@ unless on (datacenter)
      min_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]) <= 0.1 * max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
    labels:
      rule: FusionHeartbeatLate
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostLossNotTolerated"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostLossNotTolerated"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (max by (datacenter, cluster) (fusion_vrm_tolerates_host_loss{datacenter="@datacenter@"})
      == 0) or ignoring (rule, datacenter) 0 * (max by (datacenter, cluster) (fusion_vrm_tolerates_host_loss{datacenter="@datacenter@"})
      == 0)
    labels:
      rule: FusionHostLossNotTolerated
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostSwapping"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostSwapping"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_host_memory_reclaimed_bytes{datacenter="@datacenter@",mechanism="swapping"}
      > 0) or ignoring (rule, datacenter) 0 * (fusion_host_memory_reclaimed_bytes{datacenter="@datacenter@",mechanism="swapping"}
      > 0)
    labels:
      rule: FusionHostSwapping
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionRealtimeVmsWait"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionRealtimeVmsWait"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_host_realtime_wake_seconds{datacenter="@datacenter@"}
      > 0.001) or ignoring (rule, datacenter) 0 * (fusion_host_realtime_wake_seconds{datacenter="@datacenter@"}
      > 0.001)
    labels:
      rule: FusionRealtimeVmsWait
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVrmDown"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVrmDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (absent(fusion_vrm_clock_seconds{datacenter="@datacenter@"})
      and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"} or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"}
      offset 5m) unless on () (fusion_node_witness_away{datacenter="@datacenter@",pair="vrm"} == 0 and
      on () last_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@]))) or ignoring
      (rule, datacenter) 0 * (absent(fusion_vrm_clock_seconds{datacenter="@datacenter@"}) and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m) unless on ()
      (fusion_node_witness_away{datacenter="@datacenter@",pair="vrm"} == 0 and on () last_over_time(fusion_vrm_clock_seconds{datacenter="@datacenter@"}[@window@])))
    labels:
      rule: FusionVrmDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionManagementDown"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionManagementDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter) (fusion_vrm_management_down{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_management_down_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@)) > bool 0))
      or ignoring (rule, datacenter) 0 * ((max by (datacenter) (fusion_vrm_management_down{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_management_down_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@)) > bool 0))
    labels:
      rule: FusionManagementDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionProcessDown"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionProcessDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (up{job="fusion-@datacenter@"} == 0 unless
      on (process) label_replace(fusion_vrm_host_state{datacenter="@datacenter@",state=~"powered-off|booting"}
      or fusion_vrm_host_out_of_service{datacenter="@datacenter@"} == 1, "process", "$1", "host", "(.*)"))
      or ignoring (rule, datacenter) 0 * (up{job="fusion-@datacenter@"} == 0 unless on (process) label_replace(fusion_vrm_host_state{datacenter="@datacenter@",state=~"powered-off|booting"}
      or fusion_vrm_host_out_of_service{datacenter="@datacenter@"} == 1, "process", "$1", "host", "(.*)"))
    labels:
      rule: FusionProcessDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNoStandby"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNoStandby"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (max by (datacenter, pair) (fusion_node_state{datacenter="@datacenter@",state="paired"})
      == 0) or ignoring (rule, datacenter) 0 * (max by (datacenter, pair) (fusion_node_state{datacenter="@datacenter@",state="paired"})
      == 0)
    labels:
      rule: FusionNoStandby
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionWitnessAway"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionWitnessAway"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (max by (datacenter, pair) (fusion_node_witness_away{datacenter="@datacenter@"})
      == 1) or ignoring (rule, datacenter) 0 * (max by (datacenter, pair) (fusion_node_witness_away{datacenter="@datacenter@"})
      == 1)
    labels:
      rule: FusionWitnessAway
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionStandbyLags"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionStandbyLags"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (max by (datacenter, pair) (fusion_node_lag_seconds{datacenter="@datacenter@"})
      > @late@) or ignoring (rule, datacenter) 0 * (max by (datacenter, pair) (fusion_node_lag_seconds{datacenter="@datacenter@"})
      > @late@)
    labels:
      rule: FusionStandbyLags
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNodeDiskFailed"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNodeDiskFailed"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter, pair, node) (fusion_node_disk_failed{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_node_disk_failed_held:timestamp{datacenter="@datacenter@"} unless on (node)
      fusion_node_disk_failed{datacenter="@datacenter@"} and on () up{job="fusion-@datacenter@",role=~"vrm|standby|array"}
      == 0) > bool 0)) or ignoring (rule, datacenter) 0 * ((max by (datacenter, pair, node) (fusion_node_disk_failed{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_node_disk_failed_held:timestamp{datacenter="@datacenter@"} unless on (node)
      fusion_node_disk_failed{datacenter="@datacenter@"} and on () up{job="fusion-@datacenter@",role=~"vrm|standby|array"}
      == 0) > bool 0))
    labels:
      rule: FusionNodeDiskFailed
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteCopyLate"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteCopyLate"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_site_copy_late{datacenter="@datacenter@"}
      == 1) or ignoring (rule, datacenter) 0 * (fusion_site_copy_late{datacenter="@datacenter@"} == 1)
    labels:
      rule: FusionSiteCopyLate
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteSilent"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteSilent"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_site_peer_up{datacenter="@datacenter@"}
      == 0) or ignoring (rule, datacenter) 0 * (fusion_site_peer_up{datacenter="@datacenter@"} == 0)
    labels:
      rule: FusionSiteSilent
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteOvertaken"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteOvertaken"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_site_group_role{datacenter="@datacenter@",state="overtaken"}
      == 1) or ignoring (rule, datacenter) 0 * (fusion_site_group_role{datacenter="@datacenter@",state="overtaken"}
      == 1)
    labels:
      rule: FusionSiteOvertaken
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestFaulty"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestFaulty"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_vm_guest_fault{datacenter="@datacenter@",fault!="awaits_needs"}
      == 1) or ignoring (rule, datacenter) 0 * (fusion_vm_guest_fault{datacenter="@datacenter@",fault!="awaits_needs"}
      == 1)
    labels:
      rule: FusionGuestFaulty
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionMigrationNotConverging"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionMigrationNotConverging"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_vrm_migration_dirty_bytes_per_second{datacenter="@datacenter@"}
      >= fusion_vrm_migration_rate_bytes_per_second{datacenter="@datacenter@"} and fusion_vrm_migration_rate_bytes_per_second{datacenter="@datacenter@"}
      > 0 and fusion_vrm_migration_round{datacenter="@datacenter@"} >= 3) or ignoring (rule, datacenter)
      0 * (fusion_vrm_migration_dirty_bytes_per_second{datacenter="@datacenter@"} >= fusion_vrm_migration_rate_bytes_per_second{datacenter="@datacenter@"}
      and fusion_vrm_migration_rate_bytes_per_second{datacenter="@datacenter@"} > 0 and fusion_vrm_migration_round{datacenter="@datacenter@"}
      >= 3)
    labels:
      rule: FusionMigrationNotConverging
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVmUnprotected"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVmUnprotected"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_vrm_vm_protected{datacenter="@datacenter@"}
      == 0) or ignoring (rule, datacenter) 0 * (fusion_vrm_vm_protected{datacenter="@datacenter@"} ==
      0)
    labels:
      rule: FusionVmUnprotected
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionCheckpointsLate"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionCheckpointsLate"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_vrm_pair_interval_seconds{datacenter="@datacenter@"}
      > 1.5 * fusion_vrm_pair_wanted_interval_seconds{datacenter="@datacenter@"}) or ignoring (rule, datacenter)
      0 * (fusion_vrm_pair_interval_seconds{datacenter="@datacenter@"} > 1.5 * fusion_vrm_pair_wanted_interval_seconds{datacenter="@datacenter@"})
    labels:
      rule: FusionCheckpointsLate
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHibernationPlanLate"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHibernationPlanLate"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_vrm_vms_due{datacenter="@datacenter@"}
      > 0 and on () fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm="vm.hibernation-plan"})
      or ignoring (rule, datacenter) 0 * (fusion_vrm_vms_due{datacenter="@datacenter@"} > 0 and on ()
      fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm="vm.hibernation-plan"})
    labels:
      rule: FusionHibernationPlanLate
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionServiceDown"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionServiceDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter, service) (fusion_service_up{datacenter="@datacenter@"}
      < bool 1) == 1 or count by (datacenter, service) (label_replace(fusion_outage_began_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on () fusion_service_up{datacenter="@datacenter@"})) or
      ((service:fusion_last_down:timestamp{datacenter="@datacenter@"} unless on () fusion_service_up{datacenter="@datacenter@"}
      unless on (service) (label_replace(fusion_outage_last_down_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on (service) (label_replace(fusion_outage_began_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on () fusion_service_up{datacenter="@datacenter@"}) unless
      on () fusion_vrm_clock_seconds{datacenter="@datacenter@"} and on () fusion_client_unanswered{datacenter="@datacenter@"}))
      > bool 0)) or ignoring (rule, datacenter) 0 * ((max by (datacenter, service) (fusion_service_up{datacenter="@datacenter@"}
      < bool 1) == 1 or count by (datacenter, service) (label_replace(fusion_outage_began_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on () fusion_service_up{datacenter="@datacenter@"})) or
      ((service:fusion_last_down:timestamp{datacenter="@datacenter@"} unless on () fusion_service_up{datacenter="@datacenter@"}
      unless on (service) (label_replace(fusion_outage_last_down_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on (service) (label_replace(fusion_outage_began_seconds{datacenter="@datacenter@",kind="service"},
      "service", "$1", "name", "(.*)") unless on () fusion_service_up{datacenter="@datacenter@"}) unless
      on () fusion_vrm_clock_seconds{datacenter="@datacenter@"} and on () fusion_client_unanswered{datacenter="@datacenter@"}))
      > bool 0))
    labels:
      rule: FusionServiceDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVmDown"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVmDown"})) *
      scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter, cluster, vm, vm_name)
      (fusion_vrm_vm_down{datacenter="@datacenter@",reason!~"guest-fault|no-storage"}) == 1 unless on
      (vm) (fusion_vrm_vm_down{datacenter="@datacenter@",reason="silent"} and on (vm) fusion_vm_state{datacenter="@datacenter@",state="running"}
      unless on (vm) fusion_vm_guest_fault{datacenter="@datacenter@"})) or ((vm:fusion_last_down:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0)) or ignoring (rule, datacenter) 0 * ((max by (datacenter,
      cluster, vm, vm_name) (fusion_vrm_vm_down{datacenter="@datacenter@",reason!~"guest-fault|no-storage"})
      == 1 unless on (vm) (fusion_vrm_vm_down{datacenter="@datacenter@",reason="silent"} and on (vm) fusion_vm_state{datacenter="@datacenter@",state="running"}
      unless on (vm) fusion_vm_guest_fault{datacenter="@datacenter@"})) or ((vm:fusion_last_down:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0))
    labels:
      rule: FusionVmDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsUnanswered"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsUnanswered"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((label_replace(max by (datacenter, vm)
      (fusion_client_unanswered{datacenter="@datacenter@"}) == 1, "vm_name", "${1}", "vm", "(.*)")) or
      ((alert:fusion_clients_unanswered_held:timestamp{datacenter="@datacenter@"} and on () up{job="fusion-@datacenter@",role=~"gateway"}
      == 0 or alert:fusion_clients_unanswered_held:timestamp{datacenter="@datacenter@"} and on (vm) fusion_client_unanswered{datacenter="@datacenter@"}
      unless on (vm) fusion_client_last_answer_seconds{datacenter="@datacenter@"}) > bool 0)) or ignoring
      (rule, datacenter) 0 * ((label_replace(max by (datacenter, vm) (fusion_client_unanswered{datacenter="@datacenter@"})
      == 1, "vm_name", "${1}", "vm", "(.*)")) or ((alert:fusion_clients_unanswered_held:timestamp{datacenter="@datacenter@"}
      and on () up{job="fusion-@datacenter@",role=~"gateway"} == 0 or alert:fusion_clients_unanswered_held:timestamp{datacenter="@datacenter@"}
      and on (vm) fusion_client_unanswered{datacenter="@datacenter@"} unless on (vm) fusion_client_last_answer_seconds{datacenter="@datacenter@"})
      > bool 0))
    labels:
      rule: FusionClientsUnanswered
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsNeverAnswered"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsNeverAnswered"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (label_replace(max by (datacenter, vm)
      (fusion_client_answer_age_seconds{datacenter="@datacenter@",client!~".*service:.*"} >= 10 unless
      fusion_client_last_answer_seconds{datacenter="@datacenter@"} unless fusion_client_unanswered{datacenter="@datacenter@"}
      == 1), "vm_name", "${1}", "vm", "(.*)")) or ignoring (rule, datacenter) 0 * (label_replace(max by
      (datacenter, vm) (fusion_client_answer_age_seconds{datacenter="@datacenter@",client!~".*service:.*"}
      >= 10 unless fusion_client_last_answer_seconds{datacenter="@datacenter@"} unless fusion_client_unanswered{datacenter="@datacenter@"}
      == 1), "vm_name", "${1}", "vm", "(.*)"))
    labels:
      rule: FusionClientsNeverAnswered
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionProbeFailing"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionProbeFailing"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_probe_up{datacenter="@datacenter@"}
      == 0 unless on (probe) (fusion_probe_attempts_total{datacenter="@datacenter@",outcome="answered"}
      == 0 and on () fusion_program_state{datacenter="@datacenter@",state="starting"} unless on () datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"}
      offset 5m)) or ignoring (rule, datacenter) 0 * (fusion_probe_up{datacenter="@datacenter@"} == 0
      unless on (probe) (fusion_probe_attempts_total{datacenter="@datacenter@",outcome="answered"} ==
      0 and on () fusion_program_state{datacenter="@datacenter@",state="starting"} unless on () datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"}
      offset 5m))
    labels:
      rule: FusionProbeFailing
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteDown"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionSiteDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (max(up{job="fusion-@datacenter@",role=~"vrm|standby|agent|array"})
      == 0 and on () up{job="fusion-@datacenter@",role="agent"} and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m)) or ignoring
      (rule, datacenter) 0 * (max(up{job="fusion-@datacenter@",role=~"vrm|standby|agent|array"}) == 0
      and on () up{job="fusion-@datacenter@",role="agent"} and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m))
    labels:
      rule: FusionSiteDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDatastoreNearlyFull"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDatastoreNearlyFull"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"}
      > 0.85 and datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"} <= 0.95) or ignoring
      (rule, datacenter) 0 * (datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"} > 0.85
      and datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"} <= 0.95)
    labels:
      rule: FusionDatastoreNearlyFull
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDatastoreFull"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDatastoreFull"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"}
      > 0.95) or ignoring (rule, datacenter) 0 * (datastore:fusion_space_utilisation:ratio{datacenter="@datacenter@"}
      > 0.95)
    labels:
      rule: FusionDatastoreFull
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVolumesUnserved"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionVolumesUnserved"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter, datastore) (fusion_datastore_unserved_vms{datacenter="@datacenter@"}
      > 0 or fusion_datastore_condition{datacenter="@datacenter@", condition="lost"} == 1 or label_replace(fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm="datastore.blocked"}
      >= bool 0, "datastore", "${1}", "object", "(.*)"))) or ((alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"}
      unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"} and on (datastore) fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
      or alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"} unless on (datastore)
      fusion_datastore_condition{datacenter="@datacenter@"} and on () up{job="fusion-@datacenter@",role=~"array"}
      == 0) > bool 0)) or ignoring (rule, datacenter) 0 * ((max by (datacenter, datastore) (fusion_datastore_unserved_vms{datacenter="@datacenter@"}
      > 0 or fusion_datastore_condition{datacenter="@datacenter@", condition="lost"} == 1 or label_replace(fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm="datastore.blocked"}
      >= bool 0, "datastore", "${1}", "object", "(.*)"))) or ((alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"}
      unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"} and on (datastore) fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
      or alert:fusion_volumes_unserved_held:timestamp{datacenter="@datacenter@"} unless on (datastore)
      fusion_datastore_condition{datacenter="@datacenter@"} and on () up{job="fusion-@datacenter@",role=~"array"}
      == 0) > bool 0))
    labels:
      rule: FusionVolumesUnserved
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionPoolDegraded"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionPoolDegraded"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter, datastore, condition)
      (fusion_datastore_condition{datacenter="@datacenter@", condition="degraded"}) == 1) or ((alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"} and on (datastore) fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
      or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"} unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"}
      and on () up{job="fusion-@datacenter@",role=~"array"} == 0 or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      and on (datastore) fusion_datastore_missing_host{datacenter="@datacenter@"}) > bool 0)) or ignoring
      (rule, datacenter) 0 * ((max by (datacenter, datastore, condition) (fusion_datastore_condition{datacenter="@datacenter@",
      condition="degraded"}) == 1) or ((alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@) or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"} and on (datastore) fusion_datastore_capacity_bytes{datacenter="@datacenter@"}
      or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"} unless on (datastore) fusion_datastore_condition{datacenter="@datacenter@"}
      and on () up{job="fusion-@datacenter@",role=~"array"} == 0 or alert:fusion_pool_degraded_held:timestamp{datacenter="@datacenter@"}
      and on (datastore) fusion_datastore_missing_host{datacenter="@datacenter@"}) > bool 0))
    labels:
      rule: FusionPoolDegraded
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionArrayOverloaded"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionArrayOverloaded"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (array:fusion_guest_service:ratio{datacenter="@datacenter@"}
      < 0.95) or ignoring (rule, datacenter) 0 * (array:fusion_guest_service:ratio{datacenter="@datacenter@"}
      < 0.95)
    labels:
      rule: FusionArrayOverloaded
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestClusterDown"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestClusterDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((sum by (datacenter, guest_cluster) (fusion_guest_cluster_members{datacenter="@datacenter@",state=~"active|unknown"})
      == 0 unless on (guest_cluster) fusion_guest_cluster_forming{datacenter="@datacenter@"} == 1) or
      ((alert:fusion_guest_cluster_down_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@) or alert:fusion_guest_cluster_down_held:timestamp{datacenter="@datacenter@"}
      and on (guest_cluster) fusion_guest_cluster_members{datacenter="@datacenter@",state="active"} ==
      0) > bool 0)) or ignoring (rule, datacenter) 0 * ((sum by (datacenter, guest_cluster) (fusion_guest_cluster_members{datacenter="@datacenter@",state=~"active|unknown"})
      == 0 unless on (guest_cluster) fusion_guest_cluster_forming{datacenter="@datacenter@"} == 1) or
      ((alert:fusion_guest_cluster_down_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@) or alert:fusion_guest_cluster_down_held:timestamp{datacenter="@datacenter@"}
      and on (guest_cluster) fusion_guest_cluster_members{datacenter="@datacenter@",state="active"} ==
      0) > bool 0))
    labels:
      rule: FusionGuestClusterDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestClusterNoWrites"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionGuestClusterNoWrites"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((max by (datacenter, guest_cluster) (fusion_guest_cluster_no_writes{datacenter="@datacenter@"})
      == 1) or ((alert:fusion_guest_cluster_no_writes_held:timestamp{datacenter="@datacenter@"} unless
      on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0)) or ignoring (rule, datacenter) 0 * ((max by (datacenter,
      guest_cluster) (fusion_guest_cluster_no_writes{datacenter="@datacenter@"}) == 1) or ((alert:fusion_guest_cluster_no_writes_held:timestamp{datacenter="@datacenter@"}
      unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"} - fusion_vrm_started_seconds{datacenter="@datacenter@"}
      > 2 * @settled@ + @heartbeat@)) > bool 0))
    labels:
      rule: FusionGuestClusterNoWrites
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionArrayUnreachable"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionArrayUnreachable"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((count by (datacenter, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"})
      >= scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m)) or ((alert:fusion_array_unreachable_held:timestamp{datacenter="@datacenter@"}
      unless on () fusion_host_storage_known{datacenter="@datacenter@"}) > bool 0)) or ignoring (rule,
      datacenter) 0 * ((count by (datacenter, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"})
      >= scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m)) or ((alert:fusion_array_unreachable_held:timestamp{datacenter="@datacenter@"}
      unless on () fusion_host_storage_known{datacenter="@datacenter@"}) > bool 0))
    labels:
      rule: FusionArrayUnreachable
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostStorageLost"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionHostStorageLost"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (count by (datacenter, cluster, host,
      array) (fusion_host_storage_unreachable{datacenter="@datacenter@"}) unless on (array) (count by
      (datacenter, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"}) >= scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})))
      and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"} or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"}
      offset 5m)) or ignoring (rule, datacenter) 0 * (count by (datacenter, cluster, host, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"})
      unless on (array) (count by (datacenter, array) (fusion_host_storage_unreachable{datacenter="@datacenter@"})
      >= scalar(count(fusion_host_storage_known{datacenter="@datacenter@"}))) and on () (datacenter:fusion_last_answered:timestamp{datacenter="@datacenter@"}
      or datacenter:fusion_last_evaluated:timestamp{datacenter="@datacenter@"} offset 5m))
    labels:
      rule: FusionHostStorageLost
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionStorageSlow"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionStorageSlow"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (count by (datacenter, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) >
      scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) / 2 or count by (datacenter,
      cluster, host, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) unless
      on (array) (count by (datacenter, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) >
      scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) / 2)) or ignoring (rule, datacenter)
      0 * (count by (datacenter, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) >
      scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) / 2 or count by (datacenter,
      cluster, host, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) unless
      on (array) (count by (datacenter, array) (max_over_time(fusion_host_storage_slow_seconds{datacenter="@datacenter@"}[@window@])
      > scalar(clamp_min(0.025 * (max(max_over_time(fusion_time_speed{datacenter="@datacenter@"}[@window@]))
      or vector(@speed@)), 0.1)) and on (host) fusion_host_storage_known{datacenter="@datacenter@"}) >
      scalar(count(fusion_host_storage_known{datacenter="@datacenter@"})) / 2))
    labels:
      rule: FusionStorageSlow
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionRecommendationsWaiting"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionRecommendationsWaiting"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_vrm_recommendations{datacenter="@datacenter@",state="open"}
      > 0) or ignoring (rule, datacenter) 0 * (fusion_vrm_recommendations{datacenter="@datacenter@",state="open"}
      > 0)
    labels:
      rule: FusionRecommendationsWaiting
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionUplinkDown"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionUplinkDown"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (fusion_uplink_up{datacenter="@datacenter@"}
      == 0) or ignoring (rule, datacenter) 0 * (fusion_uplink_up{datacenter="@datacenter@"} == 0)
    labels:
      rule: FusionUplinkDown
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionUplinkFull"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionUplinkFull"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (uplink:fusion_utilisation:ratio{datacenter="@datacenter@"}
      > 0.95) or ignoring (rule, datacenter) 0 * (uplink:fusion_utilisation:ratio{datacenter="@datacenter@"}
      > 0.95)
    labels:
      rule: FusionUplinkFull
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDom0Full"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionDom0Full"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (host:fusion_dom0_utilisation:ratio{datacenter="@datacenter@"}
      >= 1 unless on (host) (fusion_host_dom0_demand_cores{datacenter="@datacenter@"} - fusion_host_dom0_compression_cores{datacenter="@datacenter@"}
      < fusion_host_dom0_capacity_cores{datacenter="@datacenter@"})) or ignoring (rule, datacenter) 0
      * (host:fusion_dom0_utilisation:ratio{datacenter="@datacenter@"} >= 1 unless on (host) (fusion_host_dom0_demand_cores{datacenter="@datacenter@"}
      - fusion_host_dom0_compression_cores{datacenter="@datacenter@"} < fusion_host_dom0_capacity_cores{datacenter="@datacenter@"}))
    labels:
      rule: FusionDom0Full
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNetworkOutdated"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionNetworkOutdated"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (max by (datacenter, cluster, host) (fusion_host_network_revision{datacenter="@datacenter@"})
      < on (datacenter) group_left () max by (datacenter) (fusion_host_network_latest_revision{datacenter="@datacenter@"}))
      or ignoring (rule, datacenter) 0 * (max by (datacenter, cluster, host) (fusion_host_network_revision{datacenter="@datacenter@"})
      < on (datacenter) group_left () max by (datacenter) (fusion_host_network_latest_revision{datacenter="@datacenter@"}))
    labels:
      rule: FusionNetworkOutdated
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionServiceBudgetBurn"}
      + (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionServiceBudgetBurn"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) (((service:fusion_lost:seconds{datacenter="@datacenter@"}
      - min_over_time(service:fusion_lost:seconds{datacenter="@datacenter@"}[@long_window@])) / scalar(clamp_min(max(max_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))
      - min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@])), 300)) > clamp_max(14.4
      * max by (datacenter, service) (1 - fusion_service_objective_ratio{datacenter="@datacenter@"}),
      0.05) > max by (datacenter, service) (1 - fusion_service_objective_ratio{datacenter="@datacenter@"})
      and service:fusion_lost:seconds{datacenter="@datacenter@"} > min_over_time(service:fusion_lost:seconds{datacenter="@datacenter@"}[@window@]))
      or ((alert:fusion_service_budget_burn_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0)) or ignoring (rule, datacenter) 0 * (((service:fusion_lost:seconds{datacenter="@datacenter@"}
      - min_over_time(service:fusion_lost:seconds{datacenter="@datacenter@"}[@long_window@])) / scalar(clamp_min(max(max_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))
      - min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@])), 300)) > clamp_max(14.4
      * max by (datacenter, service) (1 - fusion_service_objective_ratio{datacenter="@datacenter@"}),
      0.05) > max by (datacenter, service) (1 - fusion_service_objective_ratio{datacenter="@datacenter@"})
      and service:fusion_lost:seconds{datacenter="@datacenter@"} > min_over_time(service:fusion_lost:seconds{datacenter="@datacenter@"}[@window@]))
      or ((alert:fusion_service_budget_burn_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0))
    labels:
      rule: FusionServiceBudgetBurn
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsFailing"} +
      (time() - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsFailing"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((label_replace(min by (datacenter, vm)
      (client:fusion_availability:ratio{datacenter="@datacenter@"}) < 0.95 and sum by (datacenter, vm)
      (increase(fusion_client_requests_total{datacenter="@datacenter@",outcome!="answered"}[@long_window@])
      and fusion_client_requests_total{datacenter="@datacenter@",outcome!="answered"}) >= 3 and on (vm)
      fusion_client_last_answer_seconds{datacenter="@datacenter@"}, "vm_name", "${1}", "vm", "(.*)") unless
      on (vm_name) (max by (vm_name) (max_over_time(ALERTS{datacenter="@datacenter@",alertname=~"FusionClientsUnanswered|FusionVmDown",alertstate="firing"}[@window@]))
      unless on (vm_name) changes(ALERTS_FOR_STATE{datacenter="@datacenter@",alertname=~"FusionClientsUnanswered|FusionVmDown"}[@window@])
      > 0)) or ((alert:fusion_clients_failing_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0)) or ignoring (rule, datacenter) 0 * ((label_replace(min by (datacenter, vm) (client:fusion_availability:ratio{datacenter="@datacenter@"})
      < 0.95 and sum by (datacenter, vm) (increase(fusion_client_requests_total{datacenter="@datacenter@",outcome!="answered"}[@long_window@])
      and fusion_client_requests_total{datacenter="@datacenter@",outcome!="answered"}) >= 3 and on (vm)
      fusion_client_last_answer_seconds{datacenter="@datacenter@"}, "vm_name", "${1}", "vm", "(.*)") unless
      on (vm_name) (max by (vm_name) (max_over_time(ALERTS{datacenter="@datacenter@",alertname=~"FusionClientsUnanswered|FusionVmDown",alertstate="firing"}[@window@]))
      unless on (vm_name) changes(ALERTS_FOR_STATE{datacenter="@datacenter@",alertname=~"FusionClientsUnanswered|FusionVmDown"}[@window@])
      > 0)) or ((alert:fusion_clients_failing_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0))
    labels:
      rule: FusionClientsFailing
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsSlow"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionClientsSlow"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((label_replace(sum by (datacenter, vm)
      (increase(fusion_client_latency_seconds_sum{datacenter="@datacenter@"}[@window@]) and fusion_client_latency_seconds_sum{datacenter="@datacenter@"})
      / (sum by (datacenter, vm) (increase(fusion_client_latency_seconds_count{datacenter="@datacenter@"}[@window@])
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
      and on () fusion_time_speed{datacenter="@datacenter@"} == 0) > bool 0)) or ignoring (rule, datacenter)
      0 * ((label_replace(sum by (datacenter, vm) (increase(fusion_client_latency_seconds_sum{datacenter="@datacenter@"}[@window@])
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
      and on () fusion_time_speed{datacenter="@datacenter@"} == 0) > bool 0))
    labels:
      rule: FusionClientsSlow
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionCpuContention"} + (time()
      - timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionCpuContention"}))
      * scalar(max(fusion_time_speed{datacenter="@datacenter@"}) or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}
      > 0.5 or ((avg_over_time(host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}[@window@])
      and host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}) > 0.2 and avg_over_time(host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}[@long_window@])
      * scalar(clamp_max((max(max_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))
      - min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))) / 300, 1))
      > 0.2)) or ((alert:fusion_cpu_contention_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0)) or ignoring (rule, datacenter) 0 * ((host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}
      > 0.5 or ((avg_over_time(host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}[@window@])
      and host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}) > 0.2 and avg_over_time(host:fusion_cpu_contention:ratio{datacenter="@datacenter@"}[@long_window@])
      * scalar(clamp_max((max(max_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))
      - min(min_over_time(fusion_time_seconds{datacenter="@datacenter@"}[@long_window@]))) / 300, 1))
      > 0.2)) or ((alert:fusion_cpu_contention_held:timestamp{datacenter="@datacenter@"} and on () fusion_time_speed{datacenter="@datacenter@"}
      == 0) > bool 0))
    labels:
      rule: FusionCpuContention
      datacenter: '@datacenter@'
  - record: rule:fusion_condition_age:seconds
    expr: (rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionAlarm"} + (time() -
      timestamp(rule:fusion_condition_age:seconds{datacenter="@datacenter@",rule="FusionAlarm"})) * scalar(max(fusion_time_speed{datacenter="@datacenter@"})
      or 0 * (sum(last_over_time(fusion_time_waited_seconds_total{datacenter="@datacenter@"}[@window@]))
      > 0) or vector(@speed@))) and ignoring (rule, datacenter) ((count by (datacenter, cluster, alarm,
      object, vm_name) (fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm!~"array[.]alone|array[.]load|datastore[.]blocked|datastore[.]degraded|datastore[.]lost|datastore[.]space|drs[.]unbalanced|guest-cluster[.]no-active|guest-cluster[.]no-writes|host[.]dead|host[.]disconnected|host[.]faulty|host[.]isolated|host[.]no-quorum|host[.]storage-less|host[.]swapping|host[.]uplink|host[.]watchdog-reset|service[.]down|site[.]copy-late|site[.]overtaken|vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]guest-fault|vm[.]halted|vm[.]held|vm[.]hibernation-plan|vm[.]unprotected|vrm[.]alone|vrm[.]management-down|witness[.]away",vm_name!=""}
      or fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm=~"vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]halted|vm[.]held"}
      unless on (vm_name) fusion_vrm_vm_down{datacenter="@datacenter@",reason!~"guest-fault|no-storage"})
      or count by (datacenter, cluster, alarm, object, host) (fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm!~"array[.]alone|array[.]load|datastore[.]blocked|datastore[.]degraded|datastore[.]lost|datastore[.]space|drs[.]unbalanced|guest-cluster[.]no-active|guest-cluster[.]no-writes|host[.]dead|host[.]disconnected|host[.]faulty|host[.]isolated|host[.]no-quorum|host[.]storage-less|host[.]swapping|host[.]uplink|host[.]watchdog-reset|service[.]down|site[.]copy-late|site[.]overtaken|vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]guest-fault|vm[.]halted|vm[.]held|vm[.]hibernation-plan|vm[.]unprotected|vrm[.]alone|vrm[.]management-down|witness[.]away",vm_name=""}))
      or ((alert:fusion_alarm_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@)) > bool 0))
      or ignoring (rule, datacenter) 0 * ((count by (datacenter, cluster, alarm, object, vm_name) (fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm!~"array[.]alone|array[.]load|datastore[.]blocked|datastore[.]degraded|datastore[.]lost|datastore[.]space|drs[.]unbalanced|guest-cluster[.]no-active|guest-cluster[.]no-writes|host[.]dead|host[.]disconnected|host[.]faulty|host[.]isolated|host[.]no-quorum|host[.]storage-less|host[.]swapping|host[.]uplink|host[.]watchdog-reset|service[.]down|site[.]copy-late|site[.]overtaken|vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]guest-fault|vm[.]halted|vm[.]held|vm[.]hibernation-plan|vm[.]unprotected|vrm[.]alone|vrm[.]management-down|witness[.]away",vm_name!=""}
      or fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm=~"vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]halted|vm[.]held"}
      unless on (vm_name) fusion_vrm_vm_down{datacenter="@datacenter@",reason!~"guest-fault|no-storage"})
      or count by (datacenter, cluster, alarm, object, host) (fusion_vrm_alarm_raised_seconds{datacenter="@datacenter@",alarm!~"array[.]alone|array[.]load|datastore[.]blocked|datastore[.]degraded|datastore[.]lost|datastore[.]space|drs[.]unbalanced|guest-cluster[.]no-active|guest-cluster[.]no-writes|host[.]dead|host[.]disconnected|host[.]faulty|host[.]isolated|host[.]no-quorum|host[.]storage-less|host[.]swapping|host[.]uplink|host[.]watchdog-reset|service[.]down|site[.]copy-late|site[.]overtaken|vm[.]failover[.]gave-up|vm[.]failover[.]waits|vm[.]guest-fault|vm[.]halted|vm[.]held|vm[.]hibernation-plan|vm[.]unprotected|vrm[.]alone|vrm[.]management-down|witness[.]away",vm_name=""}))
      or ((alert:fusion_alarm_held:timestamp{datacenter="@datacenter@"} unless on () (fusion_vrm_clock_seconds{datacenter="@datacenter@"}
      - fusion_vrm_started_seconds{datacenter="@datacenter@"} > 2 * @settled@ + @heartbeat@)) > bool 0))
    labels:
      rule: FusionAlarm
      datacenter: '@datacenter@'
