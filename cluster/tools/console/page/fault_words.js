/** Faults in words: as a choice, what follows, and as a state. Kinds without any are shown as the server describes them. @type {{ [kind: string]: string[] }} */
const WORDS = {
  host_crash: ["Loses its power", "VMs start on other hosts", "without power"],
  host_hang: ["Hangs", "continues later, with its state intact", "hangs"],
  power_off: ["Is switched off", "by power control; VMs start on other hosts", "switched off"],
  reboot: ["Restarts", "power off and on", "restarts"],
  partition: ["Is cut off", "is unreachable; a host that needs a quorum may reset", "cut off"],
  slow_host: ["Runs slower", "its VMs share what is left", "slowed down"],
  clock_offset: ["Has a wrong clock", "ahead, or behind", "has a wrong clock"],
  lost_limits: ["Forgets the limits of volumes", "until the VRM restores them", "lost its limits"],
  disk_loss: ["Loses its disks", "volumes without another copy are lost for good", "lost its disks"],
  node_loss: ["Loses its machine", "with all hosts that run there", "lost its machine"],
  slow_link: ["Has slow links", "every message takes longer", "has slow links"],
  lossy_link: ["Loses messages", "or gets them twice", "loses messages"],
  bandwidth: ["Has less bandwidth", "messages share what is left", "has less bandwidth"],
  flapping: ["Is cut off again and again", "links fail and return in turns", "cut off in turns"],
  vrm_crash: ["Crashes", "VMs keep running; operators can change nothing until it is back", "crashed"],
  vrm_hang: ["Hangs", "VMs keep running; operators can change nothing until it is back", "hangs"],
  vrm_node_crash: ["Crashes", "the other node of the VRM continues", "crashed"],
  vrm_node_hang: ["Hangs", "the other node of the VRM continues", "hangs"],
  vrm_node_loss: ["Loses its machine", "the other node of the VRM continues", "lost its machine"],
  site_loss: ["Loses its power", "with all hosts, arrays and the VRM", "without power"],
  site_partition: ["Is cut off from the other site", "copies wait", "cut off"],
  array_crash: ["Crashes", "its VMs cannot write", "crashed"],
  array_hang: ["Hangs", "its VMs cannot write for that time", "hangs"],
  array_node_crash: ["Crashes", "the other node of the array continues", "crashed"],
  array_node_hang: ["Hangs", "the other node of the array continues", "hangs"],
  array_node_loss: ["Loses its machine", "the other node of the array continues", "lost its machine"],
  gateway_crash: ["Crashes", "clients get no answers", "crashed"],
  gateway_hang: ["Hangs", "clients get no answers", "hangs"],
  guest_crash: ["Crashes", "its host responds as on_guest_fault says", "crashed"],
  guest_hang: ["Hangs", "its host notices that after 30 s", "hangs"],
  load_burst: ["Has a CPU load burst", "up to all that it has", "under load"],
  guest_memory_hog: ["Writes heavily to memory", "migrations take longer", "writes heavily to memory"],
  guest_network_hog: ["Floods the network", "others share what is left of the link", "floods the network"],
  closed_port: ["Is not reachable", "its port was closed by mistake", "port closed"],
  wrong_vlan: ["Has a wrong VLAN", "it was mistyped", "in a wrong VLAN"],
  blocked_clients: ["Refuses its clients", "by a rule at its port", "refuses clients"],
  full_datastore: ["Is full", "VMs cannot write more there", "filled"],
  uplink_down: ["Fails", "another uplink takes over, if there is one", "down"],
  uplink_flapping: ["Fails again and again", "and works in turns", "fails in turns"],
  slow_uplink: ["Loses bandwidth", "VMs share what is left", "slowed down"],
  switch_down: ["Fails", "with all uplinks that lead there", "down"],
  late_ports: ["Connects VMs late", "those that start or arrive there", "connects VMs late"],
};

/** @param {{ kind: string, effect?: string }} fault @returns {string[]} */
export function wordsOf({ kind, effect = "" }) {
  const plain = kind.replaceAll("_", " ");
  return Object.hasOwn(WORDS, kind) ? WORDS[kind] : [plain[0].toUpperCase() + plain.slice(1), effect, plain];
}

/** What can fail, in words. @type {{ [role: string]: string }} */
export const ROLES = { host: "Host", vm: "VM", rack: "Rack", uplink: "Uplink", physical_switch: "Switch",
  datastore: "Datastore", array: "Storage array", vrm: "VRM", gateway: "Gateway", arbiter: "Arbiter",
  vrm_node: "Node of the VRM", array_node: "Node of an array", site: "Site" };

/** @type {{ [name: string]: string }} */
const OWN = { vrm: "the VRM", gateway: "the gateway of clients", arbiter: "the arbiter" };

/** @param {string} name */
export const called = (name) => (Object.hasOwn(OWN, name) ? OWN[name] : name);

/** Names of what is hit: all of a rack are the rack. @param {string[]} names @param {any} about */
export function whom(names, about) {
  if (names.length > 1) {
    const racks = new Set(names.map((name) => about.rack[about.hosts.indexOf(name)])), [rack] = racks;
    if (racks.size === 1 && rack !== undefined
      && about.rack.filter((/** @type {number} */ r) => r === rack).length === names.length)
      return `rack ${about.racks[rack]}`;
  }
  return names.length > 2 ? `${called(names[0])} and ${names.length - 1} others` : names.map(called).join(" and ");
}
