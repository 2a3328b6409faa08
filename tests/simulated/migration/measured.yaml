# Real migrations for docs/internals/measurements.md, which has their sources.
# real: the mean of two runs of scripts/qemu_oracle.py, or published figures.
# model: the settings here. accept: limits, which were chosen after the measurements.
idle:
  title: "idle"
  real: {converged: true, total_s: 6.075, wire_mib: 96.72, pause_s: 0.019, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [5.35, 6.8], wire_mib: [85.11, 108.33], pause_s: [0, 0.169]}
random-large-0.5:
  title: "random, 0.5"
  real: {converged: true, total_s: 9.555, wire_mib: 152.725, pause_s: 0.32, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 8MiB/s}]}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [8.41, 10.7], wire_mib: [134.4, 171.05], pause_s: [0.17, 0.47]}
random-large-0.9:
  title: "random, 0.9"
  real: {converged: true, total_s: 16.19, wire_mib: 258.905, pause_s: 0.332, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 14.4MiB/s}]}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [14.25, 18.13], wire_mib: [227.84, 289.97], pause_s: [0.182, 0.482]}
random-large-3:
  title: "random, 3"
  real: {converged: false}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 48MiB/s}]}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: false}
sequential-large-0.2:
  title: "sequential, 0.2"
  real: {converged: true, total_s: 7.495, wire_mib: 119.745, pause_s: 0.308, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 3.2MiB/s, order: sequential}]}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [6.6, 8.39], wire_mib: [105.38, 134.11], pause_s: [0.158, 0.458]}
sequential-large-0.9:
  title: "sequential, 0.9"
  real: {converged: true, total_s: 40.205, wire_mib: 643.145, pause_s: 0.337, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 14.4MiB/s, order: sequential}]}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [35.38, 45.03], wire_mib: [565.97, 720.32], pause_s: [0.187, 0.487]}
random-small-0.5:
  title: "small set, 0.5"
  real: {converged: true, total_s: 6.965, wire_mib: 111.37, pause_s: 0.315, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 12MiB, rate: 8MiB/s}]}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [6.13, 7.8], wire_mib: [98.01, 124.73], pause_s: [0.165, 0.465]}
random-small-1.5:
  title: "small set, 1.5"
  real: {converged: true, total_s: 8.32, wire_mib: 132.76, pause_s: 0.343, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 12MiB, rate: 24MiB/s}]}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {}
random-tiny-3:
  title: "tiny set, 3"
  real: {converged: true, total_s: 6.39, wire_mib: 102.065, pause_s: 0.225, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 4MiB, rate: 48MiB/s}]}, migration: {compression: none, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [5.62, 7.16], wire_mib: [89.82, 114.31], pause_s: [0.075, 0.375]}
downtime-100:
  title: "downtime 100 ms"
  real: {converged: true, total_s: 9.85, wire_mib: 157.465, pause_s: 0.105, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 8MiB/s}]}, migration: {compression: none, downtime: 100ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [8.67, 11.03], wire_mib: [138.57, 176.36], pause_s: [0, 0.255]}
downtime-3000:
  title: "downtime 3 s"
  real: {converged: true, total_s: 9.79, wire_mib: 156.385, pause_s: 3.277, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 24MiB/s}]}, migration: {compression: none, downtime: 3000ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [6.36, 13.22], wire_mib: [101.65, 211.12], pause_s: [2.785, 3.769]}
zstd-idle-text:
  title: "zstd, text, idle"
  real: {converged: true, total_s: 6.99, wire_mib: 27.925, pause_s: 0.281, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 35.64Mbit/s, profile: {zero: 62.5%, mix: {text: 95%, random: 5%}}, migration: {compression: zstd, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [6.15, 7.83], wire_mib: [24.57, 31.28]}
zstd-idle-random:
  title: "zstd, random content, idle"
  real: {converged: true, total_s: 6.09, wire_mib: 97.195, pause_s: 0.027, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}}, migration: {compression: zstd, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [5.36, 6.82], wire_mib: [85.53, 108.86]}
zstd-text-3:
  title: "zstd, text, 3"
  real: {converged: true, total_s: 20.855, wire_mib: 83.37, pause_s: 0.652, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 35.64Mbit/s, profile: {zero: 62.5%, mix: {text: 93%, random: 7%}, writes: [{set: 64MiB, rate: 12MiB/s}]}, migration: {compression: zstd, downtime: 300ms, no_convergence: give-up, rounds: 100, sent_limit: 10}}
  accept: {converged: true, total_s: [18.35, 23.36], wire_mib: [73.37, 93.37]}
auto-large-0.5:
  title: "auto-converge, 0.5"
  real: {converged: true, total_s: 9.565, wire_mib: 152.85, pause_s: 0.32, throttle_percent: 0.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 8MiB/s}]}, migration: {compression: none, downtime: 300ms}}
  accept: {converged: true, total_s: [7.46, 11.67], wire_mib: [119.22, 186.48], pause_s: [0.17, 0.47], throttle_percent: [0, 20.0]}
auto-large-1.5:
  title: "auto-converge, 1.5"
  real: {converged: true, total_s: 21.575, wire_mib: 345.165, pause_s: 0.331, throttle_percent: 50.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 24MiB/s}]}, migration: {compression: none, downtime: 300ms}}
  accept: {converged: true, total_s: [16.83, 26.32], wire_mib: [269.23, 421.1], pause_s: [0.181, 0.481], throttle_percent: [30.0, 70.0]}
auto-large-3:
  title: "auto-converge, 3"
  real: {converged: true, total_s: 42.375, wire_mib: 677.995, pause_s: 0.283, throttle_percent: 80.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 64MiB, rate: 48MiB/s}]}, migration: {compression: none, downtime: 300ms}}
  accept: {converged: true, total_s: [33.05, 51.7], wire_mib: [528.84, 827.15], pause_s: [0.133, 0.433], throttle_percent: [60.0, 99]}
auto-small-3:
  title: "auto-converge, small set, 3"
  real: {converged: true, total_s: 16.335, wire_mib: 261.245, pause_s: 0.347, throttle_percent: 50.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 12MiB, rate: 48MiB/s}]}, migration: {compression: none, downtime: 300ms}}
  accept: {converged: true, total_s: [12.74, 19.93], wire_mib: [203.77, 318.72], pause_s: [0.197, 0.497], throttle_percent: [30.0, 70.0]}
auto-small-1.5:
  title: "auto-converge, small set, 1.5"
  real: {converged: true, total_s: 8.485, wire_mib: 135.555, pause_s: 0.338, throttle_percent: 10.0}
  model: {memory: 256MiB, link: 142.56Mbit/s, profile: {zero: 62.5%, mix: {random: 100%}, writes: [{set: 12MiB, rate: 24MiB/s}]}, migration: {compression: none, downtime: 300ms}}
  accept: {converged: true, total_s: [6.62, 10.35], wire_mib: [105.73, 165.38], pause_s: [0.188, 0.488], throttle_percent: [0, 30.0]}
auto-full-3:
  title: "auto-converge, full memory, 3"
  real: {converged: true, total_s: 52.25, wire_mib: 835.87, pause_s: 0.263, throttle_percent: 90.0}
  model: {memory: 100MiB, link: 142.56Mbit/s, profile: {zero: 4%, mix: {random: 100%}, writes: [{set: 80MiB, rate: 48MiB/s}]}, migration: {compression: none, downtime: 300ms}}
  accept: {converged: true, total_s: [40.76, 63.74], wire_mib: [651.98, 1019.76], pause_s: [0.113, 0.413], throttle_percent: [70.0, 99]}
proxmox-4g:
  title: "a Proxmox task log, 4 GiB"
  real: {converged: true, total_s: 18, pause_s: 0.073}
  model: {memory: 4096MiB, link: 10Gbit/s, count: 1, profile: {zero: 0%, writes: []}, vm: {memory_used: 2870MiB}, migration: {compression: none, stream: 2.7Gbit/s, overhead: 9s}}
  accept: {converged: true, total_s: [14.4, 21.6]}
one-stream-100g:
  title: "Cloud Hypervisor, 50 GiB, one connection on 100 Gbit/s"
  real: {converged: true, total_s: 31.7}
  model: {memory: 51200MiB, link: 100Gbit/s, count: 1, profile: {zero: 0%, writes: []}, vm: {memory_used: 51200MiB}, migration: {compression: none, stream: 15Gbit/s}}
  accept: {converged: true, total_s: [25.36, 38.04]}
eight-streams-100g:
  title: "the same with eight connections"
  real: {converged: true, total_s: 4.45}
  model: {memory: 51200MiB, link: 100Gbit/s, count: 1, profile: {zero: 0%, writes: []}, vm: {memory_used: 51200MiB}, migration: {compression: none, stream: 120Gbit/s}}
  accept: {converged: true, total_s: [3.56, 5.34]}
vmotion-156g:
  title: "vMotion in vSphere 5.1, Oracle RAC, 156 GiB"
  real: {converged: true, total_s: 130}
  model: {memory: 159744MiB, link: 20Gbit/s, count: 1, profile: {zero: 0%, writes: []}, vm: {memory_used: 152576MiB}, migration: {compression: none, stream: 10.6Gbit/s}}
  accept: {converged: true, total_s: [104.0, 156.0]}
qemu-64g:
  title: "QEMU's documentation (qatzip), 64 GiB"
  real: {converged: true, total_s: 46.06, pause_s: 0.04}
  model: {memory: 65536MiB, link: 10Gbit/s, count: 1, profile: {zero: 0%, writes: []}, vm: {memory_used: 55296MiB}, migration: {compression: none}}
  accept: {converged: true, total_s: [36.85, 55.27]}
qemu-64g-zstd:
  title: "the same with zstd"
  real: {converged: true, total_s: 20.17, pause_s: 0.024}
  model: {memory: 65536MiB, link: 10Gbit/s, count: 1, profile: {zero: 0%, writes: []}, vm: {memory_used: 55296MiB}, migration: {threads: 8}}
  accept: {converged: true, total_s: [16.14, 24.2]}
nova-6-vms-4g:
  title: "OpenStack, a host with 6 VMs"
  real: {converged: true, total_s: 81}
  model: {memory: 4096MiB, link: 10Gbit/s, count: 6, profile: {zero: 0%, writes: []}, vm: {memory_used: 3277MiB}, migration: {compression: none, per_host: 1, overhead: 9s}}
  accept: {converged: true, total_s: [64.8, 97.2]}
postgres-16-clients:
  title: "PostgreSQL on KVM, 16 clients"
  real: {converged: false}
  model: {memory: 8192MiB, link: 1149.39Mbit/s, count: 1, profile: {zero: 0%, writes: [{set: 100MiB, rate: 150MiB/s}, {set: 1900MiB, rate: 58MiB/s}]}, vm: {memory_used: 3031MiB}, migration: {compression: none, no_convergence: give-up}}
  accept: {converged: false}
postgres-16-clients-auto:
  title: "the same with auto-converge"
  real: {converged: true, total_s: 45.12, wire_mib: 5855, throttle_percent: 40}
  model: {memory: 8192MiB, link: 1149.39Mbit/s, count: 1, profile: {zero: 0%, writes: [{set: 100MiB, rate: 150MiB/s}, {set: 1900MiB, rate: 58MiB/s}]}, vm: {memory_used: 3031MiB}, migration: {compression: none}}
  accept: {converged: true, total_s: [36.1, 54.14]}
postgres-reads:
  title: "PostgreSQL on KVM, reads"
  real: {converged: false}
  model: {memory: 8192MiB, link: 1149.39Mbit/s, count: 1, profile: {zero: 0%, writes: [{set: 295MiB, rate: 226MiB/s}]}, vm: {memory_used: 3686MiB}, migration: {compression: none, no_convergence: give-up}}
  accept: {converged: false}
