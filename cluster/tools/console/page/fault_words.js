/** Faults and their targets in words. */
import { KINDS } from "./fault_kinds.js";

/**
 * Words for a fault. A kind that has none is shown by its name.
 * @param {{ kind: string, effect?: string }} fault
 * @returns {{ choice: string, consequence: string, state: string, event: string }}
 */
export function wordsOf({ kind, effect = "" }) {
  if (Object.hasOwn(KINDS, kind)) return KINDS[kind];
  const plain = kind.replaceAll("_", " ");
  return { choice: plain[0].toUpperCase() + plain.slice(1), consequence: effect, state: plain, event: "" };
}

/** Whether a fault stops all hosts, arrays and the VRM of the sites that it targets. @param {{ kind: string }} fault */
export const stopsSite = ({ kind }) => Object.hasOwn(KINDS, kind) && KINDS[kind].extent === "site";

/** What can fail, in words. @type {{ [role: string]: string }} */
export const ROLES = { host: "Host", vm: "VM", rack: "Rack", uplink: "Uplink", physical_switch: "Switch",
  datastore: "Datastore", array: "Storage array", vrm: "VRM", gateway: "Gateway", arbiter: "Witness",
  vrm_node: "VRM node", array_node: "Array node", site: "Site" };

/** @type {{ [name: string]: string }} */
const OWN = { vrm: "the VRM", gateway: "the client gateway", arbiter: "the witness" };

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
