/**
 * What people can do with a VM or a host: names of orders, and the questions that some ask first. Which of them would
 * work at the moment comes from the server (`cluster/tools/console/offers.py`).
 */

/**
 * `form` opens before the order is sent; `ask` is its question.
 * @typedef {{ name: string, more?: string, form?: string, ask?: string, harm?: boolean }} Action
 * @type {{ [order: string]: Action }}
 */
export const ACTIONS = {
  "vm.start": { name: "Start" },
  "vm.wake": { name: "Wake up", more: "resumes where it left off" },
  "vm.resume": { name: "Resume" },
  "vm.migrate": { name: "Migrate", more: "live, to another host", form: "move" },
  "vm.reboot": { name: "Reboot", more: "through the guest OS" },
  "vm.stop": { name: "Shut down", more: "through the guest OS" },
  "vm.pause": { name: "Pause" },
  "vm.hibernate": { name: "Hibernate", more: "saves its memory to disk" },
  "vm.resize": { name: "Resize", more: "vCPUs and memory", form: "resize" },
  "vm.set-port-group": { name: "Change port group", form: "port" },
  "vm.clone": { name: "Clone", form: "clone" },
  "snapshot.create": { name: "Take a snapshot", form: "snapshot" },
  "vm.protect": { name: "Protect", more: "fault tolerance: a standby takes over immediately if the host dies", form: "protect" },
  "vm.switch": { name: "Switch over", more: "its standby takes over" },
  "vm.unprotect": { name: "Unprotect", form: "question", ask: "If its host dies, it will be restarted on another host." },
  "vm.force-reboot": { name: "Reset", more: "without shutting down the guest OS", form: "question", harm: true,
    ask: "Any data the guest hasn't written to disk will be lost." },
  "vm.force-stop": { name: "Power off", more: "without shutting down the guest OS", form: "question", harm: true,
    ask: "Any data the guest hasn't written to disk will be lost." },
  "vm.delete": { name: "Delete", form: "question", harm: true,
    ask: "Its disks and snapshots will also be deleted. This cannot be undone." },
  "host.power-on": { name: "Power on" },
  "host.exit-maintenance": { name: "Exit maintenance" },
  "host.enter-maintenance": { name: "Enter maintenance", more: "evacuates the host and keeps VMs off it", form: "empty" },
  "host.roll-maintenance": { name: "Patch the cluster", more: "rolling maintenance: evacuates and reboots each host in turn", form: "roll" },
  "host.reboot": { name: "Reboot", form: "empty", harm: true },
  "host.power-off": { name: "Power off", form: "empty", harm: true },
  "host.add": { name: "Add a host", more: "same hardware, cluster and rack as this one", form: "add" },
  "host.remove": { name: "Remove", form: "question", harm: true, ask: "The host will be powered off and removed from the datacenter." },
};

/** What happens to the VMs of a host that is emptied. @type {[vms: string, text: string, more: string][]} */
export const VMS_OF_HOST = [["migrate", "Migrate them to other hosts first", "they keep running"], ["shut-down",
  "Shut them down first", "they stay off"], ["abandon", "Don't wait for them", "HA restarts them where possible"]];
