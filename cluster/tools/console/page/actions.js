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
  "vm.wake": { name: "Wake up", more: "goes on where it was" },
  "vm.resume": { name: "Resume" },
  "vm.migrate": { name: "Migrate", more: "to another host, while it runs", form: "move" },
  "vm.reboot": { name: "Reboot", more: "asks its guest" },
  "vm.stop": { name: "Shut down", more: "asks its guest" },
  "vm.pause": { name: "Pause" },
  "vm.hibernate": { name: "Hibernate", more: "keeps its memory on disk" },
  "snapshot.create": { name: "Take a snapshot", form: "snapshot" },
  "vm.protect": { name: "Protect", more: "a second host goes on at once if the first fails", form: "protect" },
  "vm.switch": { name: "Switch over", more: "its standby takes over" },
  "vm.unprotect": { name: "Unprotect", form: "question", ask: "If its host fails, it will boot anew elsewhere." },
  "vm.force-reboot": { name: "Reset", more: "without asking its guest", form: "question", harm: true,
    ask: "What its guest has not written to disk is lost." },
  "vm.force-stop": { name: "Power off", more: "without asking its guest", form: "question", harm: true,
    ask: "What its guest has not written to disk is lost." },
  "vm.delete": { name: "Delete", form: "question", harm: true,
    ask: "Its disks and snapshots are deleted, too. Nobody can bring them back." },
  "host.power-on": { name: "Power on" },
  "host.exit-maintenance": { name: "Exit maintenance" },
  "host.enter-maintenance": { name: "Enter maintenance", more: "migrates its VMs, and keeps the host free", form: "empty" },
  "host.reboot": { name: "Reboot", form: "empty", harm: true },
  "host.power-off": { name: "Power off", form: "empty", harm: true },
  "host.add": { name: "Add a host", more: "with the hardware, cluster and rack of this one", form: "add" },
  "host.remove": { name: "Remove", form: "question", harm: true, ask: "It is powered off, and leaves the datacenter." },
};

/** What happens to the VMs of a host that is emptied. @type {[vms: string, text: string, more: string][]} */
export const VMS_OF_HOST = [["migrate", "Migrate them to other hosts first", "they go on without a break"], ["shut-down",
  "Shut them down first", "they stay off"], ["abandon", "Do not wait for them", "they start anew on other hosts"]];
