/**
 * How a thing can fail, for how long, and whom that hits. Kinds and their parameters come from the server.
 * @import { Page } from "./types.js"
 * @import { Child } from "./ui.js"
 * @typedef {{ role: string, name: string }} Thing
 * @typedef {{ name: string, allowed: string, example: string, required: boolean, usual: string | null, first: boolean }} Key
 * @typedef {{ kind: string, effect: string, targets: string[], lasts: boolean, can_be_timed: boolean, links: boolean, keys: Key[] }} Kind
 */
import { Answers } from "./answers.js";
import { called, ROLES, wordsOf } from "./fault_words.js";
import { select } from "./fields.js";
import { plural } from "./format.js";
import { short } from "./names.js";
import { order } from "./orders.js";
import { byHost } from "./run.js";
import { h } from "./ui.js";

const DURATIONS = [["10s", "10 s"], ["1m", "1 min"], ["10m", "10 min"], ["", "until healed"]];
const PLANES = { management: "heartbeats and commands", storage: "disks", migration: "migrations", service: "clients" };
const WAYS = { both: "both ways", out: "outgoing", in: "incoming" };
/** Kinds that are in sight at first. */
const FIRST = 5;

const answers = new Answers();
/** What people have entered; another thing or kind begins anew. */
let draft = /** @type {{ of: string, values: { [key: string]: string }, [field: string]: any }} */ ({ of: "", values: {} });

/** @param {Page} page @param {Thing} thing @param {() => void} close @returns {Child} */
export function FaultForm(page, { role: kindOfThing, name: chosen }, close) {
  const { run, state, go } = page, { found: offer, refusal } = answers.get(page, { do: "fault.kinds" }, 600_000);
  if (!offer)
    return [h("p", refusal ?? "Loading faults …"), h("div.acts", h("button.button", { onclick: close }, "Close"))];
  const thing = chosen === "*" ? firstOf(offer.names, kindOfThing) : { role: kindOfThing, name: chosen };
  const rack = thing.role === "rack", role = rack ? "host" : thing.role;
  const targets = rack ? hostsOf(run.about, thing.name) : [thing.name];
  const kinds = offer.kinds.filter((/** @type {Kind} */ kind) => kind.targets.includes(role));
  // Link faults can target every party; those of a node or an array itself come first.
  if (role !== "host") kinds.sort((/** @type {Kind} */ a, /** @type {Kind} */ b) => Number(a.links) - Number(b.links));
  const kind = kinds.find((/** @type {Kind} */ one) => one.kind === state.fault) ?? kinds[0];
  const near = Near(page, thing, offer.names);
  if (!kind)
    return [near, h("p", "No faults are available for this component."),
      h("div.acts", h("button.button", { onclick: close }, "Close"))];
  const of = `${state.menu} ${kind.kind}`;
  if (draft.of !== of)
    draft = { of, lasts: draft.lasts ?? "1m",
      values: Object.fromEntries(
        kind.keys.filter((/** @type {Key} */ key) => key.first).map((/** @type {Key} */ key) => [key.name, key.example]),
      ) };
  const set = (/** @type {object} */ values) => {
    Object.assign(draft, values);
    go({});
  };
  // An optional duration has a field of its own, so that it is not taken over from another kind.
  const durationField = kind.can_be_timed ? "timed" : "lasts";
  const takesDuration = kind.lasts || kind.can_be_timed;
  const duration = takesDuration ? draft[durationField] ?? "" : "";
  /** @type {{ [key: string]: any }} */
  const wanted = { kind: kind.kind, targets, ...draft.values, lasts: duration, ...(kind.links ? links() : {}) };
  if (rack) wanted.whole_rack = true;
  for (const [key, value] of Object.entries(wanted)) if (value === "") delete wanted[key];
  const { found: reach, refusal: wrong } = answers.get(page, { do: "fault.reach", ...wanted }, 15_000),
    does = wordsOf(kind).choice.replace(/^./, (/** @type {string} */ first) => first.toLowerCase()),
    name = rack ? `rack ${thing.name}` : called(thing.name);
  const start = () => {
    order({ do: "fault.start", ...wanted }, `${name} ${does}`);
    close();
  };
  return [near, Kinds(page, kinds, kind), kind.keys.length > 0 && Values(kind, set),
    kind.links && Links(page, offer, targets, set),
    takesDuration
    && h("div.choice.long",
      DURATIONS.map(([lasts, text]) =>
        h("button", { key: lasts, class: lasts === duration && "on", "aria-pressed": String(lasts === duration),
          onclick: () => set({ [durationField]: lasts }) }, kind.can_be_timed && !lasts ? "until rebooted" : text)
      )),
    h("p", { role: "status", class: wrong && "bad" },
      wrong
        ?? said(reach,
          `${
            name.replace(/^(the|rack) /, (/** @type {string} */ word) => word[0].toUpperCase() + word.slice(1))
          } ${does}.`)),
    h("div.acts", h("button.button", { onclick: close }, "Cancel"),
      !wrong && h("button.button.harm", { onclick: start }, "Inject fault"))];
}

/** The first thing of its kind. Without any, the VRM, which is everywhere. @param {{ [role: string]: string[] }} names @param {string} role */
const firstOf = (names, role) => names[role]?.length ? { role, name: names[role][0] } : { role: "vrm", name: names.vrm[0] };

/** @param {any} about @param {string} rack @returns {string[]} */
const hostsOf = (about, rack) =>
  about.hosts.filter((/** @type {string} */ _, /** @type {number} */ i) => about.racks[about.rack[i]] === rack);

/** Whom it hits, and who would stay down. @param {any} reach @param {string} does */
function said(reach, does) {
  if (!reach) return does;
  if (reach.vms === undefined) return `${does} The affected VMs are unknown while the VRM is not responding.`;
  const hit = [reach.hosts > 1 && plural(reach.hosts, "host"), reach.vms > 0 && plural(reach.vms, "VM")].filter(Boolean).join(
    " and ",
  );
  const forecast = reach.forecast ? ` ${reach.forecast}` : "";
  if (!hit) return `${does} No VMs are directly affected.${forecast}`;
  const clients = reach.watched
    ? (reach.watched === reach.vms
      ? (reach.vms === 1 ? "with clients" : "all with clients")
      : `${reach.watched} of them with clients`)
    : "without clients";
  return `${does} This affects ${hit}, ${clients}.${forecast}`;
}

/** The thing, what is near it, and everything else that can fail. @param {Page} page @param {Thing} thing @param {{ [role: string]: string[] }} names */
function Near({ run, frame, state, go }, thing, names) {
  const { about } = run, vm = about.vms.indexOf(thing.role === "vm" ? thing.name : state.vm ?? "");
  const host = about.hosts.indexOf(
    thing.role === "host"
      ? thing.name
      : thing.role === "uplink"
      ? thing.name.slice(0, thing.name.lastIndexOf("."))
      : vm >= 0
      ? about.hosts[frame.vmHost[vm]]
      : state.host ?? "",
  );
  const { start, rows } = byHost(frame, about.hosts.length),
    here = host < 0 ? [] : [...rows.subarray(start[host], start[host + 1])];
  const near = host < 0
    ? []
    : [["host", about.hosts[host]], ["vm", about.vms[vm >= 0 ? vm : here[0]]], ["rack", about.racks[about.rack[host]]]];
  const first = near.filter(([, name]) => name),
    there = first.some(([role, name]) => role === thing.role && name === thing.name);
  const others = Object.entries(names).map((
    [role, all],
  ) => [role, role === "uplink" && host >= 0 ? all.filter((name) => name.startsWith(`${about.hosts[host]}.`)) : all]);
  if (here.length > 1) others.unshift(["vm", here.map((row) => about.vms[row])]);
  const choose = (/** @type {string} */ menu) => go({ menu, fault: null });
  return [
    first.length > 0
    && h("div.choice",
      first.map(([role, name]) =>
        h("button", { key: role, class: role === thing.role && name === thing.name && "on", title: name,
          onclick: () => choose(`${role}:${name}`) }, role === "rack" ? `rack ${short(name, 8)}` : short(name, 12))
      )),
    select(there ? "" : `${thing.role}:${thing.name}`, (menu) => menu && choose(menu), { class: "other",
      "aria-label": "Fault target" }, h("option", { value: "" }, "Other target …"),
      others.filter(([, all]) => all.length).map(([role, all]) =>
        h("optgroup", { key: role, label: ROLES[/** @type {string} */ (role)] ?? role },
          /** @type {string[]} */ (all).map((name) => h("option", { key: name, value: `${role}:${name}` }, called(name))))
      )),
  ];
}

/** @param {Page} page @param {Kind[]} kinds @param {Kind} chosen */
function Kinds({ go, state }, kinds, chosen) {
  const at = kinds.indexOf(chosen), all = state.all || kinds.length <= FIRST + 1 || at >= FIRST,
    shown = all ? kinds : kinds.slice(0, FIRST);
  return h("div.faults.kinds", { paint: (/** @type {HTMLElement} */ list) => {
    if (list.dataset.at === chosen.kind) return;
    list.dataset.at = chosen.kind;
    list.querySelector(".on")?.scrollIntoView({ block: "nearest" });
  } }, shown.map((kind) => {
    const { choice, consequence } = wordsOf(kind);
    return h("button", { key: kind.kind, class: kind === chosen && "on", "aria-pressed": String(kind === chosen),
      title: kind.effect, onclick: () => go({ fault: kind.kind }) }, h("b", choice), h("small", consequence));
  }), !all && h("button.more", { onclick: () => go({ all: "yes" }) }, `${kinds.length - FIRST} more faults`));
}

/** Parameters; those that say the most come first. @param {Kind} kind @param {(values: object) => void} set */
const Values = (kind, set) =>
  h("div.values",
    [...kind.keys].sort((a, b) => Number(b.first) - Number(a.first)).map((key) =>
      h("label", { key: key.name, title: key.allowed }, key.name,
        h("input", { value: draft.values[key.name] ?? "", placeholder: key.usual ?? key.example,
          oninput: (/** @type {any} */ event) => set({ values: { ...draft.values, [key.name]: event.target.value.trim() } }) }))
    ));

/** What the server gets about links. */
const links = () => ({ ...(draft.peer ? { peers: [draft.peer] } : {}), ...(draft.plane ? { planes: [draft.plane] } : {}),
  ...(draft.way ? { direction: draft.way } : {}) });

/** Between whom, what, and which way. @param {Page} page @param {any} offer @param {string[]} targets @param {(values: object) => void} set */
function Links({ run }, offer, targets, set) {
  const peers = offer.ends.flatMap((/** @type {string} */ role) => role === "host" ? run.about.hosts : offer.names[role] ?? [])
    .filter((/** @type {string} */ name) => !targets.includes(name));
  const choice = (/** @type {string} */ field, /** @type {string} */ label, /** @type {string} */ usual,
    /** @type {string[][]} */ options) =>
    h("label", { key: field }, label,
      select(draft[field] ?? "", (value) => set({ [field]: value }), {}, h("option", { value: "" }, usual),
        options.map(([value, text]) => h("option", { key: value, value }, text))));
  return h("div.values",
    choice("peer", "peer", "all peers", peers.map((/** @type {string} */ name) => [name, called(name)])),
    choice("plane", "traffic", "all traffic",
      offer.planes.map((/** @type {string} */ plane) => [plane, PLANES[/** @type {keyof typeof PLANES} */ (plane)] ?? plane])),
    choice("way", "direction", WAYS.both,
      offer.directions.filter((/** @type {string} */ way) => way !== "both").map((
        /** @type {string} */ way,
      ) => [way, WAYS[/** @type {keyof typeof WAYS} */ (way)] ?? way])));
}
