/**
 * Hosts that the map draws together: those of one rack, and of one cluster if there are several. Where these boxes don't
 * fit, it draws one for each cluster.
 * @import { About } from "./run.js"
 * @typedef {{ names: string[], of: number[] }} Boxes their names, and the box of each host
 */

/** By the list of hosts, which is replaced when a host is added. @type {WeakMap<string[], { racks: Boxes, clusters: Boxes }>} */
const known = new WeakMap();

/** Returns a box for each rack of each cluster. @param {About} about */
export const rackBoxes = (about) => bothKinds(about).racks;

/** Returns a box for each cluster. @param {About} about */
export const clusterBoxes = (about) => bothKinds(about).clusters;

/** @param {About} about */
function bothKinds(about) {
  const before = known.get(about.hosts);
  if (before) return before;
  const { racks, rack, clusters = [], cluster = [] } = about;
  const rackNames = rack.map((row, host) => {
    const where = clusters.length > 1 ? cluster[host] : "";
    return [where, racks.length > 1 || !where ? racks[row] : ""].filter(Boolean).join(" · ");
  });
  const found = { racks: grouped(rackNames), clusters: grouped(rack.map((_, host) => cluster[host] ?? "")) };
  known.set(about.hosts, found);
  return found;
}

/** @param {string[]} boxNames of each host @returns {Boxes} */
function grouped(boxNames) {
  const names = [...new Set(boxNames)];
  return { names: names.map((name) => name || "Hosts"), of: boxNames.map((name) => names.indexOf(name)) };
}
