/**
 * Events for the timeline and the panel. Frequent kinds have short words; all others keep their own message.
 * @import { Run } from "./run.js"
 * @typedef {[time: number, level: "info" | "warn" | "error", who: string, text: string]} Line
 */

/**
 * `one` and `many` follow a name or a number; `good` replaces them if the event says that it is over. Events of orders are
 * told only if they failed, with `bad`.
 * @typedef {{ what: string, one?: string, many?: string, good?: [one: string, many: string], bad?: string, level?: "info" | "warn" | "error" }} Word
 */

/** @type {{ [kind: string]: Word }} */
const WORDS = {
  "host.disconnected": { what: "host", one: "stopped responding", many: "stopped responding", level: "warn" },
  "host.dead": { what: "host", one: "is dead: its storage heartbeats have also stopped", many: "are dead: their storage heartbeats have also stopped", level: "error" },
  "host.faulty": { what: "host", one: "is dead", many: "are dead", level: "error" },
  "host.no-quorum": { what: "host", one: "has no quorum", many: "have no quorum", level: "error" },
  "host.watchdog-reset": { what: "host", one: "was reset by its watchdog", many: "were reset by their watchdogs", level: "error" },
  "host.reconnected": { what: "host", one: "is back", many: "are back" },
  "host.storage-less": { what: "host", one: "lost its storage", many: "lost their storage", level: "error" },
  "host.storage-back": { what: "host", one: "regained storage access", many: "regained storage access" },
  "host.uplink": { what: "host", one: "lost an uplink", many: "lost uplinks", good: ["regained all uplinks", "regained all uplinks"], level: "warn" },
  "host.power-off": { what: "host", one: "was powered off", many: "were powered off", bad: "could not be powered off" },
  "host.power-on": { what: "host", one: "was powered on", many: "were powered on", bad: "could not be powered on" },
  "host.add": { what: "host", one: "was added", many: "were added", bad: "failed to power on after being added" },
  "host.remove": { what: "host", one: "was removed", many: "were removed", bad: "could not be removed" },
  "host.enter-maintenance": { what: "host", one: "entered maintenance", many: "entered maintenance", bad: "could not enter maintenance" },
  "host.exit-maintenance": { what: "host", one: "exited maintenance", many: "exited maintenance", bad: "could not exit maintenance" },
  "host.roll-maintenance.host": { what: "host", one: "was patched", many: "were patched" },
  "vm.failover.fenced": { what: "VM", one: "was fenced off from its old host", many: "were fenced off from their old hosts" },
  "vm.void": { what: "VM", one: "left a stale copy on its old host", many: "left stale copies on their old hosts" },
  "vm.discarded": { what: "VM", one: "had a stale copy discarded on its old host", many: "had stale copies discarded on their old hosts", level: "warn" },
  "vm.failover.placed": { what: "VM", one: "was placed on a new host", many: "were placed on new hosts" },
  "vm.failover.running": { what: "VM", one: "is running again", many: "are running again" },
  "vm.failover.waits": { what: "VM", one: "cannot restart yet", many: "cannot restart yet", level: "warn" },
  "vm.failover.gave-up": { what: "VM", one: "will not be restarted", many: "will not be restarted", level: "error" },
  "vm.guest-fault": { what: "VM", one: "hung or crashed", many: "hung or crashed", level: "warn" },
  "vm.halted": { what: "VM", one: "stopped unexpectedly", many: "stopped unexpectedly", level: "warn" },
  "vm.taken-over": { what: "VM", one: "failed over to its standby", many: "failed over to their standbys", level: "warn" },
  "vm.unprotected": { what: "VM", one: "lost its standby", many: "lost their standbys", level: "warn" },
  "vm.protected": { what: "VM", one: "is now protected", many: "are now protected" },
  "vm.migrate": { what: "VM", one: "was migrated", many: "were migrated", bad: "could not be migrated" },
  "vm.start": { what: "VM", one: "was started", many: "were started", bad: "could not be started" },
  "vm.stop": { what: "VM", one: "was stopped", many: "were stopped", bad: "could not be stopped" },
  "vm.pause": { what: "VM", one: "was paused", many: "were paused", bad: "could not be paused" },
  "vm.resume": { what: "VM", one: "was resumed", many: "were resumed", bad: "could not be resumed" },
  "vm.hibernate": { what: "VM", one: "was hibernated", many: "were hibernated", bad: "could not hibernate" },
  "vm.create": { what: "VM", one: "was created", many: "were created", bad: "could not be created" },
  "vm.delete": { what: "VM", one: "was deleted", many: "were deleted", bad: "could not be deleted" },
  "program.started": { what: "VM", one: "started its program", many: "started their programs" },
  "program.ready": { what: "VM", one: "has its program ready", many: "have their programs ready" },
  "service.down": { what: "service", one: "is down", many: "are down", good: ["is back up", "are back up"], level: "error" },
  "service.degraded": { what: "service", one: "is degraded", many: "are degraded", good: ["is no longer degraded", "are no longer degraded"], level: "warn" },
  "datastore.space": { what: "datastore", one: "is nearly full", many: "are nearly full", good: ["has enough free space again", "have enough free space again"], level: "warn" },
  "datastore.healthy": { what: "datastore", one: "is healthy again", many: "are healthy again" },
  "datastore.degraded": { what: "datastore", one: "is degraded", many: "are degraded", good: ["is no longer degraded", "are no longer degraded"], level: "warn" },
  "datastore.blocked": { what: "datastore", one: "is blocked", many: "are blocked", good: ["is no longer blocked", "are no longer blocked"], level: "error" },
  "datastore.lost": { what: "datastore", one: "has lost volumes", many: "have lost volumes", good: ["no longer has lost volumes", "no longer have lost volumes"], level: "error" },
  "datastore.create": { what: "datastore", one: "was created", many: "were created", bad: "could not be created" },
  "datastore.expand": { what: "datastore", one: "was expanded", many: "were expanded", bad: "could not be expanded" },
  "datastore.delete": { what: "datastore", one: "was deleted", many: "were deleted", bad: "could not be deleted" },
  "vm.held": { what: "VM", one: "was frozen by its host", many: "were frozen by their hosts", level: "error" },
  "host.connected": { what: "host", one: "connected to the VRM", many: "connected to the VRM" },
  "host.registered": { what: "host", one: "registered", many: "registered" },
  "vrm.restarted": { what: "VRM", one: "was restarted", many: "was restarted", level: "warn" },
};

/** A standby VRM starts when it takes over: within these seconds, that is no restart. */
export const TAKEOVER_S = 5;

/** Lines of each run, with its last event. @type {WeakMap<Run, { events: unknown, lines: Line[] }>} */
const known = new WeakMap();

/** Events of one kind that came together are one line. @param {Run} run @returns {Line[]} */
export function news(run) {
  const before = known.get(run), events = run.about.events?.at(-1);
  if (before && before.events === events) return before.lines;
  const lines = inWords(run);
  known.set(run, { events, lines });
  return lines;
}

/** @param {Run} run @returns {Line[]} */
function inWords({ about }) {
  /** @type {Map<string, any[][]>} */
  const groups = new Map();
  /** @type {any[][]} */
  const events = about.events ?? [];
  const takeovers = events.filter(([, , kind]) => kind === "vrm.takeover" || kind === "vrm.switchover"), missed = new Set();
  for (const [time, severity, given, who, message] of events) {
    if (given === "vrm.restarted" && takeovers.some(([at]) => Math.abs(at - time) <= TAKEOVER_S)) continue;
    if (given.startsWith("host.") && severity !== "info") missed.add(who);
    // A VRM that has just started counts all hosts as disconnected. They have never left.
    const kind = given === "host.reconnected" && !missed.delete(who) ? "host.connected" : given;
    const key = `${Math.round(time / 2)} ${kind} ${severity === "info"}`, group = groups.get(key), event = [time, severity, kind, who, message];
    group ? group.push(event) : groups.set(key, [event]);
  }
  return [...groups.values()].map((all) => {
    // With a warning, the host has left maintenance, and only the message says which VMs have not returned.
    const partly = all[0][2] === "host.exit-maintenance" && all[0][1] === "warning";
    if (partly || !Object.hasOwn(WORDS, all[0][2])) return asWritten(all);
    const [time, severity, kind, who] = all[0], { what, one = "", many = "", good, bad, level = "info" } = WORDS[kind], over = severity === "info",
      names = new Set(all.map(([, , , name]) => name)), several = names.size > 1;
    const text = over && good ? good[Number(several)] : !over && bad ? bad : several ? many : one;
    return [time, over && good ? "info" : !over && bad ? "warn" : level, several ? `${names.size.toLocaleString("en")} ${what}s` : who || `The ${what}`, text];
  });
}

/** Events without words of the page: the message of the first. @param {any[][]} all @returns {Line} */
function asWritten([[time, severity, kind, , message], ...others]) {
  return [time, severity === "info" || severity === "error" ? severity : "warn", message || kind, others.length ? `and ${others.length.toLocaleString("en")} more like it` : ""];
}
