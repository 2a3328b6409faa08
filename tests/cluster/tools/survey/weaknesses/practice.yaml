# Two weaknesses: a GPU in one host only, and a VM without high availability.
datacenter: practice
hosts:
  - {name: n1, cores: 16, mhz: 2600, memory: 96GiB, gpus: {model: t4, passthrough: 1}}
  - {name: n2, cores: 16, mhz: 2600, memory: 96GiB}
flavours:
  small: {vcpus: 2, mhz: 2400, memory: 4GiB}
vms:
  - {name: images, flavour: small, boot: 2s, gpu: t4}
  - {name: login, flavour: small, boot: 2s, ha: false, initial_host: n2}
services:
  - {name: images, needs: [{all: images}]}
  - {name: login, needs: [{all: login}]}
