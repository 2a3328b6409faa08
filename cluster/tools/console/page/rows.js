/**
 * Rows of tables, as the sections in `cluster/telemetry/state_history/sections/` write them. Browsers never load this file.
 * Instants are seconds since the launch; `ended` is `null` for the present state.
 *
 * @typedef {{ serial: number, name: string, level: string, meaning: string, message: string, cluster: string,
 *   host: string, vm: string, object: string, acknowledged_by: string, raised: number, cleared: number | null,
 *   acknowledged: number | null }} Alarm
 * @typedef {{ id: string, kind: string, about: string, status: string, percent: number, reason: string, cancellable: boolean,
 *   unstarted?: boolean, started: number, ended: number | null }} Task
 *
 * `silent` are VMs without answers, each with its host. `cut_off` are members of a majority that reach too few others.
 * @typedef {{ began: number, ended: number | null, name: string, state: string, since: number, reason: string,
 *   silent: [vm: string, host: string][], cut_off: string[], share: number, leaders: [group: string, vm: string][],
 *   lost: number, unmeasured: number, rates: [lost: number, unmeasured: number] }} Service
 *
 * What a planner proposes. `loads` are those of source and destination before and after it, in per cent.
 * @typedef {{ number: number, cluster: string, action: string, vm_name: string, host: string, destination: string, reason: string,
 *   why: string, state: string, outcome: string, takes: number, loads: number[], created: number, applied: number | null,
 *   ended: number | null }} Plan
 * @typedef {{ ended: number, loads: { [host: string]: number } }} LoadsBefore
 * @typedef {{ began: number, ended: number | null, cluster: string, automation: string, criterion: string, interval: number,
 *   level: number, power: string, powerLevel: number, leastHosts: number, standby: string[], memory: { [host: string]: number },
 *   broken: { [rule: string]: string }, blocking: { [rule: string]: string }, result: string, planned: number | null,
 *   next: number | null }} Balance
 *
 * @typedef {{ name: string, array: string, capacity: number, limit: number, created?: number | null, kind?: string, witness?: boolean }} Datastore
 * @typedef {{ began: number, ended: number | null, store: string, condition: string, phrase: string, reason: string, witness?: string }} PoolTrouble
 * @typedef {{ began: number, ended: number | null, store: string, copied: number | null, uncopied: number }} Copies
 * @typedef {{ began: number, ended: number | null, store: string, used: number, promised: number, reachable: boolean,
 *   parts: { [service: string]: number }, array?: string, capacity?: number, closed?: string, swap?: number }} Space
 * @typedef {{ began: number, ended: number | null, array: string, devices: [name: string, size: number, store: string][] }} Devices
 * @typedef {{ began: number, ended: number | null, volume: string, name: string, store: string, vms: string[] }} Access
 * @typedef {Access & { holders: string[] | null }} Share
 * @typedef {Access & { limits: { [kind: string]: number } }} Limited
 * @typedef {[at: number, store: string, vm: string, size: number, used: number]} VolumeState
 * @typedef {{ name: string, thick: boolean, began: number, ended: number | null, course: VolumeState[] }} Volume
 * @typedef {{ vm: string, volume: string, name: string, state: string, taken: number, memory: boolean, size: number | null,
 *   ended: number | null }} Snapshot
 *
 * `priority` is empty for a VM without HA.
 * @typedef {{ began: number, ended: number | null, name: string, id: string, cluster: string, vcpus: number, mhz: number, memory: number,
 *   at_restart?: { vcpus?: number, memory?: number },
 *   priority: string, pinned: string, cards: [group: string, mac: string, addresses: string[], security: string[]][] }} VmSpec
 * @typedef {{ name: string, sockets: number, cores: number, mhz: number, generation: string, memory: number, usable: number,
 *   address: string, nics: [name: string, link: number][] }} HostSpec
 * @typedef {{ began: number, ended: number | null, name: string, used: number }} HostMemory
 * @typedef {{ began: number, ended: number | null, name: string, cluster: string, kind: string, strength: string, vms: string[],
 *   hosts: string[], across: string, enabled: boolean, broken: string }} PlacementRule
 *
 * `no_witness` are nodes that the witness does not answer. `answering` are sites, and `connected` whether they reach each other.
 * @typedef {{ began: number, ended: number | null, name: string, active: string | null, standby: string | null,
 *   nodes: [node: string, role: string, diskError: string | null][], no_witness: string[],
 *   switchover: { at_s: number, from: string, to: string, planned: boolean } | null }} Pair
 * @typedef {{ began: number, ended: number | null, name: string, answering: string[], connected: boolean }} Site
 * @typedef {{ began: number, ended: number | null, name: string, state: string, served_by: string, copied_to: string, vms: string[],
 *   reason: string | null, every: number, copied: number | null }} SiteGroup
 *
 * @typedef {{ direction: string, protocol: string, ports: string, peer: string, refuse: boolean }} Rule
 * @typedef {{ name: string, switch: string, vlans: string, subnet: string, down: boolean, ports: number }} PortGroup
 * @typedef {{ began: number, ended: number | null, switches: { name: string, bonding: string, vlans: string }[],
 *   groups: PortGroup[], subnets: { name: string, vlan: number, network: string, free: number }[],
 *   security: { name: string, rules: Rule[] }[], mirrors: [name: string, problem: string][],
 *   uplinks: [host: string, nic: string, on: string, to: string, link: number][], closed: ClosedPort[] }} Settings
 * @typedef {[vm: string, group: string, mac: string | null, state: string, label: string]} ClosedPort
 * @typedef {[index: number, sent: number, received: number, ports: number, failed: boolean]} UplinkUse
 * @typedef {[at: number, uplinks: UplinkUse[], groups: number[], whole: boolean]} Traffic
 * @typedef {{ source: string, destination: string, protocol: string, port: number }} Question
 * @typedef {{ stage: string, place: string, text: string, after: number, reason: string, vlan: number | null }} Step
 * @typedef {Question & { began: number, ended?: number | null, reached: boolean, reason: string, sentence: string,
 *   steps: Step[], dropped: string | null, out_of_sync_hosts: string[], asked?: boolean }} Way answer to a question; `asked` by this page
 */
export {};
