/**
 * Search for everything that has a name or an address.
 * @import { Settings, VmSpec } from "../rows.js"
 * @import { Run } from "../run.js"
 * @import { Page } from "../types.js"
 */
import { clock, number } from "../format.js";
import { networksOfVms, vmSpec } from "../inventory.js";
import { rowOf } from "../panels/host.js";
import { partiesAt } from "../parties.js";
import { knownAt } from "../past.js";
import { h } from "../ui.js";

const SHOWN = 9;

/**
 * `changes` of the state show it; a `vm` is looked for on the host that it has at the time. `row` limits it to a time.
 * @typedef {{ name: string, kind: string, lower: string, changes?: { [choice: string]: any }, vm?: string,
 *   row?: { began: number, ended: number | null } }} Entry
 */

/** @param {string} name @param {string} kind @param {Partial<Entry>} more @returns {Entry} */
const entry = (name, kind, more) => ({ name, kind, lower: name.toLowerCase(), ...more });

/** Identities and addresses, for each state of the table of VMs. @type {WeakMap<VmSpec[], Entry[]>} */
const ofSpecs = new WeakMap();

/** @param {VmSpec[]} specs */
function specEntries(specs) {
  let found = ofSpecs.get(specs);
  if (found) return found;
  ofSpecs.set(specs, found = []);
  for (const row of specs) {
    const more = { vm: row.name, row };
    found.push(entry(row.id, `ID of ${row.name}`, more));
    for (const [, mac, addresses] of row.cards) for (const address of [...addresses, mac]) found.push(entry(address, `address of ${row.name}`, more));
  }
  return found;
}

/** Names of hosts and VMs, read again only if tables have changed. @type {{ run: Run | null, revision: number, entries: Entry[] }} */
const known = { run: null, revision: -1, entries: [] };

/** @param {Run} run */
function machines(run) {
  if (known.run === run && known.revision === run.revision) return known.entries;
  const { hosts, vms } = run.about, entries = [...hosts.map((host) => entry(host, "host", { changes: { view: "map", host, vm: null } })),
    ...[...new Set(vms)].map((vm) => entry(vm ?? "", "VM", { vm }))];
  return Object.assign(known, { run, revision: run.revision, entries }).entries;
}

/** Everything else, at the second that is shown. @param {Page} page */
function others(page) {
  const { about } = page.run, { hosts, racks, rack, clusters = [], datastores = [], tasks = [], starts } = about;
  /** @type {Entry[]} */
  const found = [];
  /** @param {string} name @param {string} kind @param {{ [choice: string]: any }} changes */
  const add = (name, kind, changes) => found.push(entry(name, kind, { changes }));
  const list = (/** @type {string} */ list, /** @type {string} */ filter) => ({ view: "inventory", list, filter, sort: null, page: null });
  racks.forEach((name, row) => add(name, "rack", { view: "map", host: hosts[rack.indexOf(row)], vm: null }));
  for (const name of clusters) add(name, "cluster", list("hosts", name));
  for (const { id, title, kind, pair, groups } of partiesAt(page)) {
    const changes = { view: "map", party: id, host: null, vm: null };
    add(title, kind.toLowerCase(), changes);
    for (const [node] of pair?.nodes ?? []) add(node, `node of ${title}`, changes);
    for (const { name } of groups ?? []) add(name, "site group", changes);
  }
  for (const { name } of datastores) add(name, "datastore", { view: "storage", store: name });
  const settings = knownAt(/** @type {Settings[] | undefined} */ (about.networks), page.time);
  for (const { name } of settings ? [] : networksOfVms(page.run, page.time)) add(name, "network", { view: "network" });
  for (const { name } of settings?.groups ?? []) add(name, "port group", { view: "network" });
  for (const { name } of settings?.security ?? []) add(name, "security group", { view: "network" });
  for (const { name, network } of settings?.subnets ?? []) add(network, `subnet ${name}`, { view: "network" });
  for (const { name, address } of about.host_specs ?? []) if (address !== name) add(address, `address of ${name}`, { view: "map", host: name, vm: null });
  for (const task of tasks.slice(-500).reverse())
    add(`${task.about} ${task.kind.replace(/^\w+\./, "")}`, `task, ${clock(task.started, starts)}`, { tasks: "open" });
  return found;
}

/** Names that begin with the text come first. @param {Page} page @param {string} text */
function search(page, text) {
  const { run, time } = page;
  /** @type {Entry[][]} */
  const ranks = [[], [], []];
  for (const entries of [machines(run), others(page), specEntries(run.about.vm_specs ?? [])])
    for (const each of entries) {
      const at = each.lower.indexOf(text);
      if (at >= 0 && (!each.row || each.row === vmSpec(run, each.vm ?? "", time))) ranks[each.lower === text ? 0 : at ? 2 : 1].push(each);
    }
  return ranks.flat();
}

/** The text of the field, in the form of names. @param {Page["state"]} state */
const typedIn = ({ find = "" }) => find.trim().normalize().toLowerCase();

/** Empties the field at once, since the next key may come before the page is drawn. */
function leave() {
  const field = /** @type {HTMLInputElement} */ (document.getElementById("find"));
  field.value = "";
  field.blur();
}

/** @param {Page} page */
export function Find(page) {
  const { run, frame, state, go } = page, text = typedIn(state), found = text ? search(page, text) : [],
    shown = found.slice(0, SHOWN), chosen = Math.min(state.found ?? 0, shown.length - 1);
  /** @param {Entry} entry */
  const show = ({ vm, changes }) => {
    go({ menu: null, find: null, found: null, party: null, ...(vm ? { view: "map", vm, host: run.about.hosts[frame.vmHost[rowOf(page, vm)]] ?? null } : changes) });
    leave();
  };
  /** @param {KeyboardEvent} event */
  const press = (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step && shown.length) go({ found: (chosen + step + shown.length) % shown.length });
    else if (event.key === "Enter") {
      const typed = typedIn(state), // keys can come faster than the page is drawn
        wanted = typed === text ? shown[chosen] : typed && search(page, typed)[0];
      if (wanted) show(wanted);
    } else if (event.key === "Escape") {
      go({ find: null, found: null });
      leave();
    } else return;
    event.preventDefault();
  };
  return h("div.find", { role: "search" },
    h("input", { id: "find", placeholder: "Find a name or address", "aria-label": "Find hosts, VMs, addresses, arrays, networks and tasks",
      autocomplete: "off", spellcheck: "false", role: "combobox", "aria-expanded": String(text !== ""),
      "aria-controls": "found", "aria-activedescendant": shown.length > 0 && `found-${chosen}`, value: state.find ?? "",
      onkeydown: press, oninput: (/** @type {any} */ event) => go({ find: event.target.value || null, found: null }) }),
    h("kbd", { "aria-hidden": "true" }, "/"),
    text
      && h("div.found", { id: "found", role: "listbox", "aria-label": "Search results" },
        shown.map((entry, i) =>
          h("button", { id: `found-${i}`, role: "option", tabindex: -1, class: i === chosen && "on",
            "aria-selected": String(i === chosen), onclick: () => show(entry) }, h("span", entry.name),
            h("span.quiet", entry.kind))
        ),
        found.length > SHOWN && h("p.quiet", `${number(found.length - SHOWN)} more; keep typing`),
        !found.length && h("p.quiet", "No matching name or address.")));
}
