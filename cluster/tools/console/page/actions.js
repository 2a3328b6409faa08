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
  "vm.resume": { name: "Continue" },
  "vm.migrate": { name: "Move to another host", more: "while it runs", form: "move" },
  "vm.reboot": { name: "Restart", more: "asks its guest" },
  "vm.stop": { name: "Shut down", more: "asks its guest" },
  "vm.pause": { name: "Pause" },
  "vm.hibernate": { name: "Hibernate", more: "keeps its memory on disk" },
  "snapshot.create": { name: "Take a snapshot", form: "snapshot" },
  "vm.protect": { name: "Protect", more: "a second host goes on at once if the first fails", form: "protect" },
  "vm.switch": { name: "Let its standby take over" },
  "vm.unprotect": { name: "End its protection", form: "question", ask: "If its host fails, it will boot anew elsewhere." },
  "vm.force-reboot": { name: "Reset", more: "without asking its guest", form: "question", harm: true,
    ask: "What its guest has not written to disk is lost." },
  "vm.force-stop": { name: "Switch off", more: "without asking its guest", form: "question", harm: true,
    ask: "What its guest has not written to disk is lost." },
  "vm.delete": { name: "Delete", form: "question", harm: true,
    ask: "Its disks and snapshots are deleted, too. Nobody can bring them back." },
  "host.power-on": { name: "Switch on" },
  "host.exit-maintenance": { name: "Put in use again" },
  "host.enter-maintenance": { name: "Move VMs away", more: "and keep the host free for maintenance", form: "empty" },
  "host.reboot": { name: "Restart", form: "empty", harm: true },
  "host.power-off": { name: "Switch off", form: "empty", harm: true },
};

/** What happens to the VMs of a host that is emptied. @type {[vms: string, text: string, more: string][]} */
export const VMS_OF_HOST = [["migrate", "Move them to other hosts first", "they go on without a break"], ["shut-down",
  "Shut them down first", "they stay off"], ["abandon", "Do not wait for them", "they start anew on other hosts"]];
