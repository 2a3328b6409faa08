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
  "host.disconnected": { what: "host", one: "is silent", many: "are silent", level: "warn" },
  "host.dead": { what: "host", one: "is dead: not even storage gets its heartbeats", many: "are dead: not even storage gets their heartbeats", level: "error" },
  "host.faulty": { what: "host", one: "is dead", many: "are dead", level: "error" },
  "host.no-quorum": { what: "host", one: "has no quorum", many: "have no quorum", level: "error" },
  "host.watchdog-reset": { what: "host", one: "was reset by its watchdog", many: "were reset by their watchdogs", level: "error" },
  "host.reconnected": { what: "host", one: "is back", many: "are back" },
  "host.storage-less": { what: "host", one: "lost its storage", many: "lost their storage", level: "error" },
  "host.storage-back": { what: "host", one: "reaches its storage again", many: "reach their storage again" },
  "host.uplink": { what: "host", one: "lost an uplink", many: "lost uplinks", good: ["has all uplinks again", "have all uplinks again"], level: "warn" },
  "host.power-off": { what: "host", one: "was powered off", many: "were powered off", bad: "could not be powered off" },
  "host.power-on": { what: "host", one: "was powered on", many: "were powered on", bad: "could not be powered on" },
  "host.add": { what: "host", one: "was added", many: "were added", bad: "did not come on after being added" },
  "host.remove": { what: "host", one: "was removed", many: "were removed", bad: "could not be removed" },
  "host.enter-maintenance": { what: "host", one: "entered maintenance", many: "entered maintenance", bad: "could not enter maintenance" },
  "host.exit-maintenance": { what: "host", one: "exited maintenance", many: "exited maintenance", bad: "could not exit maintenance" },
  "host.roll-maintenance.host": { what: "host", one: "was patched", many: "were patched" },
  "vm.failover.fenced": { what: "VM", one: "cannot write from its old host any more", many: "cannot write from their old hosts any more" },
  "vm.void": { what: "VM", one: "left an outdated copy on its old host", many: "left outdated copies on their old hosts" },
  "vm.discarded": { what: "VM", one: "lost an outdated copy on its old host", many: "lost outdated copies on their old hosts", level: "warn" },
  "vm.failover.placed": { what: "VM", one: "got a new host", many: "got new hosts" },
  "vm.failover.running": { what: "VM", one: "runs again", many: "run again" },
  "vm.failover.waits": { what: "VM", one: "cannot restart yet", many: "cannot restart yet", level: "warn" },
  "vm.failover.gave-up": { what: "VM", one: "is not started again", many: "are not started again", level: "error" },
  "vm.guest-fault": { what: "VM", one: "hangs or has crashed", many: "hang or have crashed", level: "warn" },
  "vm.halted": { what: "VM", one: "ended without a request", many: "ended without a request", level: "warn" },
  "vm.taken-over": { what: "VM", one: "failed over to its standby", many: "failed over to their standbys", level: "warn" },
  "vm.unprotected": { what: "VM", one: "lost its standby", many: "lost their standbys", level: "warn" },
  "vm.protected": { what: "VM", one: "has a standby", many: "have standbys" },
  "vm.migrate": { what: "VM", one: "was migrated", many: "were migrated", bad: "could not be migrated" },
  "vm.start": { what: "VM", one: "was started", many: "were started", bad: "could not be started" },
  "vm.stop": { what: "VM", one: "was stopped", many: "were stopped", bad: "could not be stopped" },
  "vm.pause": { what: "VM", one: "was paused", many: "were paused", bad: "could not be paused" },
  "vm.resume": { what: "VM", one: "was resumed", many: "were resumed", bad: "could not be resumed" },
  "vm.hibernate": { what: "VM", one: "hibernates", many: "hibernate", bad: "could not hibernate" },
  "vm.create": { what: "VM", one: "was created", many: "were created", bad: "could not be created" },
  "vm.delete": { what: "VM", one: "was deleted", many: "were deleted", bad: "could not be deleted" },
  "program.started": { what: "VM", one: "has started its program", many: "have started their programs" },
  "program.ready": { what: "VM", one: "has a program that is ready", many: "have programs that are ready" },
  "service.down": { what: "service", one: "is down", many: "are down", good: ["answers all users again", "answer all users again"], level: "error" },
  "service.degraded": { what: "service", one: "is degraded", many: "are degraded", good: ["is not degraded any more", "are not degraded any more"], level: "warn" },
  "datastore.space": { what: "datastore", one: "is nearly full", many: "are nearly full", good: ["has room again", "have room again"], level: "warn" },
  "datastore.healthy": { what: "datastore", one: "is healthy again", many: "are healthy again" },
  "datastore.degraded": { what: "datastore", one: "is degraded", many: "are degraded", good: ["is not degraded any more", "are not degraded any more"], level: "warn" },
  "datastore.blocked": { what: "datastore", one: "is blocked", many: "are blocked", good: ["is not blocked any more", "are not blocked any more"], level: "error" },
  "datastore.lost": { what: "datastore", one: "has lost volumes", many: "have lost volumes", good: ["has no lost volumes any more", "have no lost volumes any more"], level: "error" },
  "datastore.create": { what: "datastore", one: "was created", many: "were created", bad: "could not be created" },
  "datastore.expand": { what: "datastore", one: "has grown", many: "have grown", bad: "could not grow" },
  "datastore.delete": { what: "datastore", one: "was deleted", many: "were deleted", bad: "could not be deleted" },
  "vm.held": { what: "VM", one: "was frozen by its host", many: "were frozen by their hosts", level: "error" },
  "host.connected": { what: "host", one: "reports to the VRM", many: "report to the VRM" },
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
