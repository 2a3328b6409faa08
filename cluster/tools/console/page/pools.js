/**
 * Pools and local datastores: those on the disks of hosts.
 * @import { Copies, PoolTrouble } from "./rows.js"
 * @import { Run } from "./run.js"
 */
import { seconds } from "./format.js";
import { isOver } from "./past.js";

/** Conditions, the worst first, with what they mean for VMs. @type {{ [condition: string]: string }} */
export const EFFECTS = {
  lost: "VMs with lost volumes stop and cannot be started.",
  blocked: "Reads and writes are blocked.",
  stalled: "Reads and writes stall for a few seconds.",
  unknown: "It is not responding to the VRM.",
  degraded: "All volumes are available, but with fewer copies.",
};
const ORDER = Object.keys(EFFECTS);

/** Those that are not healthy at an instant, the worst first. @param {Run} run @param {number} time */
export const troublesAt = ({ about }, time) => /** @type {PoolTrouble[]} */ (about.pools ?? [])
  .filter(({ began, ended }) => began <= time + .05 && !isOver(ended, time + .05)).sort((a, b) => ORDER.indexOf(a.condition) - ORDER.indexOf(b.condition));

/** A sentence on the copies of the VMs of a replicated datastore, or nothing. @param {Run} run @param {number} time @param {string} name */
export function copiesNote({ about }, time, name) {
  const row = /** @type {Copies[]} */ (about.copies ?? []).find(({ began, ended, store }) => store === name && began <= time + .05 && !isOver(ended, time + .05));
  if (!row) return "";
  const age = row.copied == null ? "" : `Its copies on other hosts are up to ${seconds(Math.max(1, time - row.copied))} old.`;
  return [age, row.uncopied > 0 && `VMs without a copy: ${row.uncopied}.`].filter(Boolean).join(" ");
}

/** @param {string | undefined} kind of a datastore; one on an array has none */
export const kindOf = (kind) => (!kind ? "Storage array" : kind === "local" ? "Local datastores" : `Pool (like ${kind})`);
