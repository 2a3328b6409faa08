/**
 * Blocked ports and out-of-sync hosts. The VRM decides both; the page only looks them up.
 * @import { Settings } from "./rows.js"
 * @import { Run } from "./run.js"
 */
import { presentAt } from "./inventory.js";
import { knownAt } from "./past.js";

/** Hosts that lack the latest switch configuration. @param {Run} run @param {number} time */
export const outOfSync = ({ about }, time) =>
  presentAt(/** @type {{ host: string, began: number, ended: number | null }[] | undefined} */ (about.out_of_sync), time).map(({ host }) => host);

/** The state of the port with this MAC address, unless it is up. @param {Run} run @param {number} time @param {string} mac */
export const blockedPort = ({ about }, time, mac) =>
  knownAt(/** @type {Settings[] | undefined} */ (about.networks), time)?.closed.find((port) => port[2] === mac)?.[4];
