/**
 * Sections of the storage view: shared volumes with the VMs that hold them, and load limits.
 * @import { Access, Limited, Share } from "../rows.js"
 * @import { Page } from "../types.js"
 */
import { bytes, number, plural } from "../format.js";
import { isOver } from "../past.js";
import { short } from "../names.js";
import { h } from "../ui.js";

/** Volumes that a section lists. */
const MOST = 8;

/** @template {Access} Row @param {Row[] | undefined} rows @param {number} time */
const present = (rows, time) => (rows ?? []).filter((row) => row.began <= time && !isOver(row.ended, time));

/** @param {Access[]} rows */
const more = (rows) => rows.length > MOST && h("p.quiet", `${number(rows.length - MOST)} more`);

/** @param {string[] | null} holders */
const held = (holders) => (!holders ? "" : holders.length > 1 ? `reserved for ${holders.length} VMs` : holders.length ? `reserved by ${holders[0]}` : "not reserved");

/** @param {Page} page */
export function Shares({ run, time }) {
  /** @type {Share[]} */
  const shares = present(run.about.shares, time);
  return shares.length > 0 && h("section", h("h2", plural(shares.length, "shared volume")),
    h("div.list", shares.slice(0, MOST).map((one) =>
      h("div.item", h("b", short(one.name || one.volume, 22)), h("span.push", held(one.holders)), h("small", `${one.vms.join(", ") || "no VM"} · on ${one.store}`)))),
    more(shares));
}

/** A limit in words, from a name such as `read_iops`. @param {[string, number]} limit */
function limitText([kind, most]) {
  const [way] = kind.split("_");
  if (kind.endsWith("iops")) return `${number(most)} ${way === "total" ? "operations" : `${way}s`}/s`;
  return `${bytes(most)}/s ${{ read: "read", write: "written" }[way] ?? "in total"}`;
}

/** @param {Page} page @param {string} store */
export function Limits({ run, time }, store) {
  /** @type {Limited[]} */
  const all = present(run.about.limits, time), limited = all.filter((one) => one.store === store);
  return limited.length > 0 && h("section", h("h2", `${plural(limited.length, "volume")} with limits`, h("small", `on ${store}`)),
    h("div.list", limited.slice(0, MOST).map((one) =>
      h("div.item", h("b", short(one.name || one.volume, 22)), h("span.push", short(one.vms.join(", "), 22)),
        h("small", `at most ${Object.entries(one.limits).map(limitText).join(", ")}${one.vms.length > 1 ? " per VM" : ""}`)))),
    more(limited));
}
