/**
 * The datacenter beside its hosts: VRM, arrays, witness and the other site, each with its state at a second.
 * @import { Datastore, Pair, Site, SiteGroup, Space } from "./rows.js"
 * @import { Page } from "./types.js"
 *
 * `role` and `target` are what a fault targets, and `faults` those that affect it or one of its nodes.
 * @typedef {{ id: string, kind: string, title: string, state: string, level: "good" | "warn" | "error" | "unknown", role: string,
 *   target: string, faults: string[], pair?: Pair, site?: Site, groups?: SiteGroup[], stores?: string[] }} Party
 */
import { stopsSite, wordsOf } from "./fault_words.js";
import { seconds } from "./format.js";
import { alarmed } from "./health.js";
import { kindOf, troublesAt } from "./pools.js";
import { presentAt } from "./inventory.js";
import { h } from "./ui.js";

/** @param {Pair} pair @returns {Pick<Party, "state" | "level">} */
const pairState = ({ nodes, active, standby }) => ({ state: nodes.map(([node, role]) => `${node} ${role}`).join(" · "),
  level: !active || nodes.some(([, role]) => role.endsWith("waiting")) ? "error" : standby ? "good" : "warn" });

/** State of a group in a few words. @param {SiteGroup} group @param {Page} page */
export function groupState({ state, served_by, copied }, { run, time }) {
  if (state === "moving") return "failing over";
  const age = copied == null ? "no copy yet" : `copy ${seconds(Math.max(1, time - copied))} old`;
  return [served_by !== run.about.datacenter && `served by ${served_by}`, state === "overtaken" ? "not copied" : age, state === "late" && "late"].filter(Boolean).join(", ");
}

/** @param {Page} page @returns {Party[]} */
export function partiesAt(page) {
  const { run: { about }, frame, time } = page, faults = presentAt(/** @type {any[]} */ (about.faults), time);
  const pairs = presentAt(/** @type {Pair[]} */ (about.nodes), time), space = presentAt(/** @type {Space[]} */ (about.space), time),
    lost = (/** @type {string} */ site) => faults.some((fault) => stopsSite(fault) && fault.targets.includes(site));
  /** @type {Party[]} */
  const found = [];
  /** @param {Omit<Party, "faults">} party */
  const add = (party) => {
    const names = [party.target, ...party.pair?.nodes.map(([node]) => node) ?? []];
    const own = faults.flatMap((fault) => names.filter((name) => fault.targets.includes(name)).map((name) => `${name} ${wordsOf(fault).state}`));
    const dark = lost(party.site ? party.target : about.datacenter);
    found.push({ ...party, faults: own, ...(dark ? { state: "powered off", level: "error" } : own.length && party.level === "good" ? { level: "warn" } : {}) });
  };
  /** @type {(answers: boolean | undefined) => Pick<Party, "state" | "level">} */
  const single = (answers) => answers === undefined ? { state: "unknown", level: "unknown" } : answers ? { state: "responding", level: "good" } : { state: "not responding", level: "error" };

  const vrm = pairs.find(({ name }) => name === "vrm");
  add({ id: "vrm", kind: "Virtual resource manager", title: "VRM", role: "vrm", target: "vrm", pair: vrm, ...(vrm ? pairState(vrm) : single(!frame.gap)),
    ...(!frame.gap && alarmed(page.run, "vrm.management-down", time).length ? { state: "management is down", level: "error" } : {}) });

  const stores = Map.groupBy(/** @type {Datastore[]} */ (about.datastores ?? []), ({ array }) => array);
  for (const array of new Set([...stores.keys(), ...pairs.map(({ name }) => name).filter((name) => name !== "vrm")])) {
    const names = stores.get(array)?.map(({ name }) => name) ?? [], own = space.filter(({ store }) => names.includes(store)), pair = pairs.find(({ name }) => name === array);
    const answers = frame.gap || !own.length ? undefined : own.some(({ reachable }) => reachable); // only the VRM says so
    const kind = stores.get(array)?.[0].kind, trouble = troublesAt(page.run, time).find(({ store }) => names.includes(store));
    /** @type {Partial<Party>} */
    const condition = !(kind && answers) ? {} : !trouble ? { state: kind === "local" ? "no VMs waiting" : "healthy" }
      : { state: `${kind === "local" ? `${trouble.store}: ` : ""}${trouble.phrase}`, level: trouble.condition === "degraded" ? "warn" : "error" };
    add({ id: `array:${array}`, kind: kindOf(kind), title: array, role: "array", target: array, pair, stores: own.map(({ store }) => store),
      ...(pair ? pairState(pair) : single(answers)), ...(pair && answers === false ? { level: "error" } : {}), ...condition });
  }

  const hasPool = /** @type {Datastore[]} */ (about.datastores ?? []).some(({ witness }) => witness);
  if (pairs.length || hasPool) {
    const pools = troublesAt(page.run, time).filter(({ witness }) => witness === "missing").map(({ store }) => store);
    const cut = [...pairs.flatMap((pair) => pair.no_witness), ...pools];
    const heard = pairs.some((pair) => pair.nodes.some(([, role]) => role !== "down")) || (hasPool && !frame.gap);
    add({ id: "witness", kind: hasPool ? "Witness for pairs and pools" : "Witness for all pairs", title: "Witness", role: "arbiter", target: "arbiter",
      ...(cut.length ? { state: `not responding to ${cut.join(", ")}`, level: "warn" } : single(heard || undefined)) });
  }

  for (const site of presentAt(/** @type {Site[]} */ (about.sites), time)) {
    const groups = presentAt(/** @type {SiteGroup[]} */ (about.site_groups), time), runs = site.answering.includes(site.name) || site.connected,
      trouble = !runs ? "not responding" : !site.connected && site.answering.length > 1 ? "site link down" : "";
    const worst = groups.toSorted((a, b) => Number(a.state === "protected") - Number(b.state === "protected"));
    const said = [trouble, ...worst.slice(0, 2).map((group) => `${group.name}: ${groupState(group, page)}`), groups.length > 2 && `${groups.length - 2} more`];
    add({ id: "site", kind: "Other site", title: site.name, role: "site", target: site.name, site, groups, state: said.filter(Boolean).join(" · ") || "responding",
      level: trouble ? "error" : groups.some(({ state }) => state !== "protected") ? "warn" : "good" });
  }
  return found;
}

/** The strip below the racks. @param {Page} page */
export function Parties(page) {
  const { state, go } = page;
  return h("div.parties", { role: "group", "aria-label": "VRM, arrays and sites" },
    partiesAt(page).map(({ id, kind, title, level, state: said, faults }) =>
      h("button.party", { key: id, class: `${level}${id === state.party ? " on" : ""}`, title: `${kind}: ${said}`, "aria-pressed": String(id === state.party),
        style: `flex-grow:${said.length + 8}`, onclick: () => go({ party: id === state.party ? null : id, host: null, vm: null, menu: null }) },
        h("i"), h("b", title), h("small", level === "error" || !faults.length ? said : `${said} · injected fault`))));
}
