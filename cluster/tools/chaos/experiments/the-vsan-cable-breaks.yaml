# The direct cable between two vSAN nodes breaks. The witness sides with the preferred host, vSAN
# stops the other host's VMs, and HA restarts them.
experiment: the-vsan-cable-breaks
question: Are the tills back within 90 seconds when the cable between the vSAN nodes breaks?
scenario: vsan-two-nodes
duration: 4m

faults:
  - {name: cable, kind: partition, at: 10s, lasts: 2m, targets: esx-1, peers: esx-2, planes: [storage]}

expectations:
  - service_lost_s of tills <= 90s
  - service_lost_s of shares <= 10s
  - lost_durable_entries == 0
  - violations == 0
