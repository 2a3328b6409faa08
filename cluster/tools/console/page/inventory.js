/**
 * Configuration of VMs and hosts at a second. A run may have been recorded without it.
 * @import { HostMemory, HostSpec, PlacementRule, VmSpec } from "./rows.js"
 * @import { Run } from "./run.js"
 */
import { isOver, knownAt } from "./past.js";

/** Rows by name, for each state of a table. @type {WeakMap<object, Map<string, any[]>>} */
const indexes = new WeakMap();

/**
 * @template {{ name: string }} Row
 * @param {Row[] | undefined} table
 * @param {string} name
 * @returns {Row[] | undefined}
 */
function named(table, name) {
  if (!table) return undefined;
  let index = indexes.get(table);
  if (!index) indexes.set(table, index = Map.groupBy(table, (row) => row.name));
  return index.get(name);
}

/** The rows of a timeline that hold at a time. @template {{ began: number, ended: number | null }} Row @param {Row[] | undefined} table @param {number} time */
export const presentAt = (table, time) => (table ?? []).filter((row) => row.began <= time && !isOver(row.ended, time));

/** @param {Run} run @param {string} name @param {number} time @returns {VmSpec | undefined} */
export const vmSpec = (run, name, time) => knownAt(/** @type {VmSpec[] | undefined} */ (named(run.about.vm_specs, name)), time);

/** @param {Run} run @param {string} name */
export const hostSpec = (run, name) => /** @type {HostSpec | undefined} */ (named(run.about.host_specs, name)?.[0]);

/** Bytes that the VMs of a host use. @param {Run} run @param {string} name @param {number} time */
export const memoryUsed = (run, name, time) => knownAt(/** @type {HostMemory[] | undefined} */ (named(run.about.host_memory, name)), time)?.used;

/** Whether HA restarts a VM, in a few words. The setting of its cluster comes first. @param {Run} run @param {VmSpec} spec */
export const haOf = ({ about }, { cluster, priority }) => (about.ha_off?.includes(cluster) ? "off in cluster" : priority ? "on" : "off");

/** Returns the numbers of VMs in the networks that their cards name. @param {Run} run @param {number} time */
export function networksOfVms({ about }, time) {
  const specs = presentAt(/** @type {VmSpec[] | undefined} */ (about.vm_specs), time);
  const names = specs.flatMap(({ cards }) => [...new Set(cards.map(([network]) => network))]).filter(Boolean).sort();
  return [...Map.groupBy(names, (name) => name)].map(([name, { length }]) => ({ name, vms: length }));
}

/** @param {VmSpec | undefined} spec */
export const addressesOf = (spec) => spec?.cards.flatMap(([, , addresses]) => addresses) ?? [];

/** Whether a name fits one of the patterns of a rule or group, such as `db-*`. @param {string[]} patterns @param {string} name */
export function fits(patterns, name) {
  return patterns.some((pattern) => {
    if (!/[*?[]/.test(pattern)) return pattern === name;
    const source = pattern.replace(/\[(!?)([^\]]+)\]|[^\w]/g, (sign, not, set) =>
      set ? `[${not && "^"}${set.replace(/[\\^]/g, "\\$&")}]` : sign === "*" ? ".*" : sign === "?" ? "." : `\\${sign}`);
    try {
      return new RegExp(`^${source}$`).test(name);
    } catch { // a range such as [z-a], which nothing fits
      return false;
    }
  });
}

/** Rules that name a VM or a host. @param {Run} run @param {number} time @param {"vms" | "hosts"} kind @param {string} name @param {string} cluster */
export const rulesOf = (run, time, kind, name, cluster) =>
  presentAt(/** @type {PlacementRule[] | undefined} */ (run.about.rules), time).filter((rule) => rule.cluster === cluster && fits(rule[kind], name));
