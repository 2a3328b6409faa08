/**
 * Hosts that the map draws together: those of one rack, and of one cluster if there are several.
 * @import { About } from "./run.js"
 */

/** By the list of hosts, which is replaced when a host is added. @type {WeakMap<string[], { names: string[], of: number[] }>} */
const known = new WeakMap();

/** Returns the names of the boxes, and the box of each host. @param {About} about */
export function boxesOf(about) {
  const before = known.get(about.hosts);
  if (before) return before;
  const { racks, rack, clusters = [], cluster = [] } = about, names = /** @type {string[]} */ ([]), keys = /** @type {string[]} */ ([]);
  const of = rack.map((row, host) => {
    const where = clusters.length > 1 ? cluster[host] : "", key = `${where}\n${racks[row]}`, at = keys.indexOf(key);
    if (at >= 0) return at;
    names.push([where, racks.length > 1 || !where ? racks[row] : ""].filter(Boolean).join(" · ") || "Hosts");
    return keys.push(key) - 1;
  });
  const found = { names, of };
  known.set(about.hosts, found);
  return found;
}
