/**
 * Search for everything that has a name.
 * @import { Run } from "../run.js"
 * @import { Page } from "../types.js"
 */
import { clock, number } from "../format.js";
import { h } from "../ui.js";

const SHOWN = 9;

/**
 * @typedef {{ name: string, kind: string, row: number, lower: string, changes: { [choice: string]: any } }} Entry
 * `changes` of the state show it; VMs are looked for on the host that they have at the time.
 */

/** @type {{ run: Run | null, revision: number, entries: Entry[] }} */
const known = { run: null, revision: -1, entries: [] };

/** All names, read again only if tables have changed. @param {Run} run */
function entries(run) {
  if (known.run === run && known.revision === run.revision) return known.entries;
  const { hosts, vms, racks, rack, datastores = [], tasks = [], starts } = run.about;
  /** @type {Entry[]} */
  const found = [];
  /** @param {string} name @param {string} kind @param {number} row @param {{ [choice: string]: any }} changes */
  const add = (name, kind, row, changes) => {
    if (name) found.push({ name, kind, row, lower: name.toLowerCase(), changes });
  };
  hosts.forEach((name, row) => add(name, "host", row, { view: "map", host: name, vm: null }));
  vms.forEach((name, row) => add(name, "VM", row, { view: "map", vm: name }));
  racks.forEach((name, row) => add(name, "rack", row, { view: "map", host: hosts[rack.indexOf(row)], vm: null }));
  for (const { name } of datastores) add(name, "datastore", 0, { view: "storage", store: name });
  for (const task of tasks.slice(-500).reverse())
    add(`${task.about} ${task.kind.replace(/^\w+\./, "")}`, `task, ${clock(task.started, starts)}`, 0, { view: "alarms" });
  Object.assign(known, { run, revision: run.revision, entries: found });
  return found;
}

/** Names that begin with the text come first. @param {Run} run @param {string} text */
function search(run, text) {
  /** @type {Entry[][]} */
  const ranks = [[], [], []];
  for (const entry of entries(run)) {
    const at = entry.lower.indexOf(text);
    if (at >= 0) ranks[entry.lower === text ? 0 : at ? 2 : 1].push(entry);
  }
  return ranks.flat();
}

/** @param {Page} page */
export function Find({ run, frame, state, go }) {
  const text = (state.find ?? "").trim().toLowerCase(), found = text ? search(run, text) : [],
    shown = found.slice(0, SHOWN), chosen = Math.min(state.found ?? 0, shown.length - 1);
  /** @param {Entry} entry */
  const show = ({ kind, row, changes }) => {
    const host = kind === "VM" ? { host: run.about.hosts[frame.vmHost[row]] ?? null } : {};
    go({ menu: null, find: null, found: null, ...host, ...changes });
    document.getElementById("find")?.blur();
  };
  /** @param {KeyboardEvent} event */
  const press = (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step && shown.length) go({ found: (chosen + step + shown.length) % shown.length });
    else if (event.key === "Enter" && shown[chosen]) show(shown[chosen]);
    else if (event.key === "Escape") {
      go({ find: null, found: null });
      /** @type {HTMLElement} */ (event.target).blur();
    } else return;
    event.preventDefault();
  };
  return h("div.find", { role: "search" },
    h("input", { id: "find", placeholder: "Find a host, VM, …", "aria-label": "Find hosts, VMs, racks, datastores and tasks",
      autocomplete: "off", spellcheck: "false", role: "combobox", "aria-expanded": String(text !== ""),
      "aria-controls": "found", "aria-activedescendant": shown.length > 0 && `found-${chosen}`, value: state.find ?? "",
      onkeydown: press, oninput: (/** @type {any} */ event) => go({ find: event.target.value || null, found: null }) }),
    h("kbd", { "aria-hidden": "true" }, "/"),
    text
      && h("div.found", { id: "found", role: "listbox", "aria-label": "Found" },
        shown.map((entry, i) =>
          h("button", { id: `found-${i}`, role: "option", tabindex: -1, class: i === chosen && "on",
            "aria-selected": String(i === chosen), onclick: () => show(entry) }, h("span", entry.name),
            h("span.quiet", entry.kind))
        ),
        found.length > SHOWN && h("p.quiet", `${number(found.length - SHOWN)} more; go on typing`),
        !found.length && h("p.quiet", "Nothing has that name.")));
}
