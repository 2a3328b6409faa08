/**
 * The chosen VRM, array, witness or site: its state, and what can be done with it.
 * @import { Wanted } from "../orders.js"
 * @import { Party as Chosen } from "../parties.js"
 * @import { Pair, Site, SiteGroup } from "../rows.js"
 * @import { Page } from "../types.js"
 * @typedef {{ label: string, title: string, question: string, wanted: Wanted, harm?: boolean }} Offer
 */
import { called } from "../fault_words.js";
import { clock, plural, seconds } from "../format.js";
import { FailureButton } from "../menu.js";
import { isPresent, may, order } from "../orders.js";
import { groupState, partiesAt } from "../parties.js";
import { h } from "../ui.js";
import { Facts, Line, reveal } from "./details.js";

/** The order that waits for a confirmation. It is no part of the address, so that no link prepares one. */
let asked = "";

/** @param {Page} page */
export function Party(page) {
  const { run, state, go } = page, party = partiesAt(page).find(({ id }) => id === state.party);
  if (!party) return null;
  const { pair, site } = party, last = pair?.switchover;
  return [
    h("section", { paint: reveal(party.id) }, h("h2", party.title, h("small", { class: party.level === "error" && "bad" }, pair && party.state !== "powered off" ? party.kind : `${party.kind} · ${party.state}`)),
      Facts(
        ["Nodes", pair?.nodes.map(([node, role, disk]) => Line(`${node} ${role}`, disk && `disk: ${disk}`))],
        ["Standby", !pair && (party.role === "vrm" || party.role === "array") && run.about.host_specs && "none"],
        ["Witness", pair && pair.no_witness.length > 0 && `not responding to ${pair.no_witness.join(", ")}`],
        ["Last switchover", pair && (last ? Line(`${last.from} → ${last.to}`, clock(last.at_s, run.about.starts), last.planned ? "planned" : "unplanned") : "none")],
        ["Datastores", party.stores?.map((store) => Line(h("button.link", { onclick: () => go({ view: "storage", store }) }, store)))],
        ["Injected faults", party.faults.map((fault) => Line(fault))],
      ),
      pair && Offers(page, switchover(pair, party)), Faults(page, party)),
    site && party.groups?.map((group) =>
      h("section", { key: group.name }, h("h2", `Group ${group.name}`, h("small", groupState(group, page))),
        Facts(["State", Line(group.state, group.reason)], ["Served by", group.served_by], ["Copied to", `${group.copied_to}, every ${seconds(group.every)}`],
          ["VMs", group.vms.length > 8 ? plural(group.vms.length, "VM") : group.vms.join(", ")]),
        Offers(page, groupOffers(group, site, run.about.datacenter)))),
  ];
}

/** @param {Page} page @param {Chosen} party */
function Faults(page, { role, target, pair, site }) {
  const here = page.run.about.datacenter, buttons = [FailureButton(page, role, target, site || pair ? `Fault on ${called(target)}…` : undefined),
    site && FailureButton(page, role, here, `Fault on ${here}…`), pair?.nodes.map(([node]) => FailureButton(page, `${role}_node`, node, `Fault on ${node}…`))];
  return buttons[0] && h("div.acts.wrap", buttons);
}

/** @param {Pair} pair @param {Chosen} party @returns {Offer[]} */
const switchover = ({ name, active, standby }, { title }) => !active || !standby ? [] : [{ label: "Switch over", title: `Switch over: ${title}`,
  question: `${standby} will become active and ${active} its standby. No data will be lost.`, wanted: { do: "pair.switch", pair: name, active } }];

/** What the site with the copies of a group would accept. @param {SiteGroup} group @param {Site} sites @param {string} here @returns {Offer[]} */
function groupOffers({ name: group, state, served_by: from, copied_to: site, copied }, { answering, connected }, here) {
  if (!answering.includes(site) || state === "moving") return [];
  /** @type {(label: string, question: string, wanted: Wanted, harm?: boolean) => Offer} */
  const offer = (label, question, wanted, harm) => ({ label, question, harm, title: `${label}: ${group}`, wanted: { ...wanted, group, site } });
  const label = `Fail over to ${site}`, reached = connected && (answering.includes(from) || from !== here);
  if (state === "overtaken" && reached)
    return [offer(`Discard changes at ${site}`, `Changes that exist only at ${site} will be lost, and replication to it will resume.`, { do: "site.discard" }, true)];
  if (copied == null && state !== "overtaken") return [];
  return [
    reached ? offer(label, `${from} will stop the VMs and send their latest changes, so no data is lost. They will then start at ${site}.`, { do: "site.fail-over" })
      : offer(`Force failover to ${site}`, `${site} can't reach ${from}. Any changes not yet copied to ${site} will be lost.`, { do: "site.fail-over", force: true }, true),
    ...(state === "overtaken" ? [] : [offer("Test", `The copies will start at ${site} on an isolated network, and then be removed. Production keeps running.`, { do: "site.test" })]),
  ];
}

/** Buttons for orders, each of which asks first. They also work while the VRM of this site is away. @param {Page} page @param {Offer[]} all */
function Offers(page, all) {
  const offers = isPresent(page) ? all.filter(({ wanted }) => may(wanted.do)) : [], open = offers.find(({ wanted }) => JSON.stringify(wanted) === asked);
  const ask = (/** @type {Wanted | null} */ wanted) => {
    asked = wanted ? JSON.stringify(wanted) : "";
    page.go({});
  };
  if (open)
    return [h("p.hint", open.question), h("div.acts.wrap", h("button.button", { onclick: () => ask(null) }, "Cancel"),
      h("button.button", { class: open.harm ? "harm" : "main", onclick: () => {
        order(open.wanted, open.title);
        ask(null);
      } }, open.label))];
  return offers.length > 0 && h("div.acts.wrap", offers.map(({ label, wanted, harm }) => h("button.button", { class: harm && "harm", onclick: () => ask(wanted) }, `${label}…`)));
}
