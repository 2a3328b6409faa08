# A site loses power, and an operator fails the shop over to the second site, from its latest copy.
# When the first site comes back, it doesn't start any of the shop's VMs until the operator fails
# back.
experiment: a-site-dies
question: How much is lost when a whole site dies, and how soon does the other one take over?
scenario: two-sites
settle: 20s
duration: 220s

faults:
  - {name: site-lost, kind: site_loss, at: 20s, lasts: 70s, targets: two-sites}

orders:
  - {at: 30s, fail_over: shop}
  - {at: 160s, fail_back: shop}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: the copy is within its interval, that: copy_age_s <= 60s, when: edge}

expectations:
  - rpo_s <= 60s
  - lost_entries <= 300  # five clients, each writing one entry a second
  - starts_out_of_order == 0
  - site_overrun_s == 0
  - site_rto_s <= 35s
  - violations == 0
