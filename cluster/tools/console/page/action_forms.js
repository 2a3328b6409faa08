/**
 * Actions on a VM or a host, as a list and as forms that ask what an order needs.
 * @import { Page } from "./types.js"
 * @import { Child } from "./ui.js"
 * @typedef {{ role: string, name: string }} Thing
 */
import { ACTIONS, VMS_OF_HOST } from "./actions.js";
import { Answers } from "./answers.js";
import { select } from "./fields.js";
import { bytes, clock, percent, plural, seconds } from "./format.js";
import { dismiss, may, order, withoutOptions } from "./orders.js";
import { knownAt } from "./past.js";
import { RollPlan } from "./rolls.js";
import { h } from "./ui.js";

const answers = new Answers();

/** A menu opens: what its thing was before may be over. */
export function forgetAnswers() {
  answers.forget();
  draft = { of: "" };
}

/** What the server knows of a thing: its exact state, and what would work. @param {Page} page @param {Thing} thing */
const describe = (page, { role, name }) => answers.get(page, { do: `${role}.look`, [role]: name }, 2000);

/** @param {string} title @param {Child} more @param {() => void} close */
const Head = (title, more, close) =>
  h("div.head", h("h2", title, more && h("small", more)), h("button.close", { "aria-label": "Close", onclick: close }, "×"));

/** @param {Page} page @param {Thing} thing @param {() => void} close */
export function ActionList(page, thing, close) {
  const { found, refusal } = describe(page, thing), { go } = page;
  if (!found) return [Head(thing.name, null, close), h("p", refusal ?? "Loading …")];
  const offers = Object.keys(ACTIONS).filter((name) => found.offers.includes(name) && may(name)),
    first = found.snapshots?.length > 0;
  const act = (/** @type {string} */ name) => () => {
    if (ACTIONS[name].form) return go({ form: name });
    order({ do: name, [thing.role]: found.id ?? thing.name }, `${ACTIONS[name].name}: ${found.name}`);
    close();
  };
  return [Head(found.name, stateOf(thing, found), close),
    h("div.faults.actions",
      offers.map((name) =>
        h("button", { key: name, class: ACTIONS[name].harm && "harm", onclick: act(name) },
          h("b", `${ACTIONS[name].name}${ACTIONS[name].form ? "…" : ""}`), ACTIONS[name].more && h("small", ACTIONS[name].more))
      )),
    !offers.length
    && h("p", found.offers.length ? "You have read-only access." : "No actions are available until the current operation finishes."),
    first && Snapshots(page, found, close)];
}

/** @param {Thing} thing @param {any} found */
const stateOf = ({ role }, found) =>
  role === "vm"
    ? [found.state, found.host && `on ${found.host}`, found.standby && `standby on ${found.standby}`].filter(Boolean).join(
      " · ",
    )
    : `${found.state} · ${plural(found.vms, "VM")}`;

/** @param {Page} page @param {any} vm @param {() => void} close */
function Snapshots({ run, go }, vm, close) {
  return h("div.snapshots", h("h3", "Snapshots"),
    vm.snapshots.map((/** @type {any} */ one) =>
      h("div", { key: one.name },
        h("span", h("b", one.name), h("small", `${clock(one.taken, run.about.starts)}${one.memory ? " · with memory" : ""}`)),
        one.returns && may("snapshot.restore")
          && h("button.button", { onclick: () => go({ form: `snapshot.restore ${one.name}` }) }, "Restore"),
        one.ready && may("snapshot.delete") && h("button.button.harm", { onclick: () => go({ form: `snapshot.delete ${one.name}` }) }, "Delete"))
    ));
}

/** What people have entered; a new form begins anew. */
let draft = /** @type {{ of: string, [field: string]: any }} */ ({ of: "" });

/** @param {Page} page */
const formKey = ({ state }) => `${state.menu} ${state.form}`;

/** @param {Page} page @returns {Form["set"]} */
const setter = ({ go }) => (values) => {
  Object.assign(draft, { refusal: "" }, values);
  go({});
};

/**
 * Sends the order of a form, which stays open until the VRM accepts it, so that you can correct what it refuses.
 * @param {Page} page @param {import("./orders.js").Wanted} wanted @param {string} title @param {() => void} close
 */
async function submit(page, wanted, title, close) {
  const { of } = draft, sent = await order(wanted, title);
  if (!sent || formKey(page) !== of) return; // the form was closed meanwhile
  if (sent.state !== "failed" || sent.away) return close();
  dismiss(sent);
  setter(page)({ refusal: sent.text });
}

/** Puts the refusal of a form above its buttons. @param {Child[]} parts */
const withRefusal = (parts) => parts.toSpliced(-1, 0, draft.refusal && h("p.bad", { role: "alert" }, draft.refusal));

/** @param {Page} page @param {Thing} thing @param {() => void} close */
export function ActionForm(page, thing, close) {
  const { state, go } = page, [name, ...rest] = (state.form ?? "").split(" "), of = formKey(page);
  const { found, refusal } = describe(page, thing), action = ACTIONS[name], ofSnapshot = SNAPSHOT_FORMS[name];
  if (draft.of !== of) draft = { of };
  if (!found) return [Head(thing.name, null, close), h("p", refusal ?? "Loading …")];
  const title = ofSnapshot ? `${ofSnapshot.verb} a snapshot` : action?.name ?? name;
  /** @type {Form["send"]} */
  const send = (more, said = `${title}: ${found.name}`, view) => () =>
    submit(page, { do: name, [thing.role]: found.id ?? thing.name, ...more }, said, () => {
      close();
      if (view) go({ view });
    });
  const back = h("button.button", { onclick: () => go({ form: null }) }, "Back"), head = Head(title, found.name, close);
  if (ofSnapshot) {
    const { verb, effect } = ofSnapshot, snapshot = rest.join(" ");
    return withRefusal([head, h("p", effect(found.name, snapshot)),
      h("div.acts", back, h("button.button.harm", { onclick: send({ name: snapshot }, `${verb} snapshot ${snapshot} of ${found.name}`) }, verb))]);
  }
  if (!action || !found.offers.includes(name)) return [head, h("p", `This is no longer possible: ${found.name} is ${found.state}.`), h("div.acts", back)];
  return withRefusal(FORMS[action.form ?? "question"]({ head, back, send, set: setter(page), found, page }, name));
}

/** @type {{ [order: string]: { verb: string, effect: (vm: string, snapshot: string) => string } }} */
const SNAPSHOT_FORMS = {
  "snapshot.restore": { verb: "Restore", effect: (vm, snapshot) => `${vm} will revert to snapshot “${snapshot}”. Any changes since then will be lost.` },
  "snapshot.delete": { verb: "Delete", effect: (vm, snapshot) => `You will no longer be able to restore ${vm} to snapshot “${snapshot}”. This cannot be undone.` },
};

/** @typedef {{ head: Child, back: Child, send: (more: object, said?: string, nextView?: string) => () => void, set: (values: object) => void, found: any, page: Page }} Form */

/** @param {Form} form @param {string} name */
const Question = ({ head, back, send },
  name) => [head, h("p", ACTIONS[name].ask),
  h("div.acts", back,
    h("button.button", { class: ACTIONS[name].harm ? "harm" : "main", onclick: send({}) }, ACTIONS[name].name))];

/** A checkbox for a key of the draft. @param {Form["set"]} set @param {string} key @param {string} text */
const Check = (set, key, text) =>
  h("label.check", { key }, h("input", { type: "checkbox", name: key, checked: Boolean(draft[key]),
    onchange: (/** @type {any} */ event) => set({ [key]: event.target.checked }) }), text);

/** A text field for a key of the draft. @param {Form["set"]} set @param {string} key @param {string} text @param {object} props */
const Field = (set, key, text, props) =>
  h("label.field", text, h("input", { ...props, name: key, value: draft[key] ?? "", oninput: (/** @type {any} */ event) => set({ [key]: event.target.value }) }));

/** @param {string} text */
const isCount = (text) => /^\s*[1-9]\d*\s*$/.test(text);

const WITH_DISKS = "Also copy local disks to the destination";
/** @param {Page} page */
const hasLocalDatastores = ({ run }) => run.about.datastores?.some((/** @type {{ kind?: string }} */ { kind }) => kind === "local");

/** Other hosts of the cluster, or of all clusters, with their load. @param {Form} form @param {string} label */
function Hosts({ page: { run, frame }, found, set }, label, anyCluster = false) {
  const { about } = run, here = about.hosts.indexOf(found.host);
  const hosts = about.hosts.flatMap((/** @type {string} */ name, /** @type {number} */ i) =>
    i !== here && (anyCluster || about.cluster?.[i] === found.cluster) && frame.hostState[i] === 0
      ? [[name, Math.round(frame.hostLoad[i] / 2.55), about.cluster[i] === found.cluster ? "" : ` in cluster ${about.cluster[i]}`]]
      : []
  );
  return h("label.field", label,
    select(draft.host ?? "", (host) => set({ host: host || undefined }), {},
      h("option", { value: "" }, "Best host (automatic)"),
      hosts.map(([name, load, where]) => h("option", { key: name, value: name }, `${name}${where}, ${load}\u00a0% busy`))));
}

/** Reasons why a plan would be refused. @param {any} plan */
const Problems = (plan) =>
  h("ul.problems",
    plan.checks.filter((/** @type {any} */ check) => !check.passed).map((/** @type {any} */ check) => h("li", withoutOptions(check.reason))));

/** @param {Form} form */
function Move(form) {
  const { head, back, send, set, found, page } = form, options = { host: draft.host, with_disks: draft.with_disks ??= found.has_local_disks };
  const { found: plan, refusal } = answers.get(page, { do: "vm.plan-migration", vm: found.id, ...options }, 5000);
  const well = plan?.destination && plan.checks.every((/** @type {any} */ check) => check.passed), cast = plan?.forecast;
  return [head, Hosts(form, "Destination host", true), found.has_local_disks && Check(set, "with_disks", WITH_DISKS),
    !plan
      ? h("p", refusal ?? "Running checks …")
      : well
      ? h("p",
        `${found.name} will migrate to ${plan.destination}${
          cast
            ? ` in about ${seconds(cast.duration_s)}, sending ${bytes(cast.wire_bytes)} over the network. Expected downtime: ${
              seconds(cast.downtime_s)
            }.`
            : "."
        }`, cast?.memory_bytes && ` It is using ${bytes(cast.used_bytes)} of its ${bytes(cast.memory_bytes)} of memory.`,
        cast?.disk_bytes > 0 && ` Its local disks hold ${bytes(cast.disk_bytes)}.`,
        cast?.throttle_share > 0 && ` It will be throttled by up to ${percent(cast.throttle_share)}.`,
        cast && !cast.converges && " Its memory is changing faster than it can be copied, so this may take longer.",
        plan.checks.map((/** @type {any} */ check) => check.reason ? ` ${check.reason}.` : "").join(""))
      : Problems(plan),
    h("div.acts", back,
      well && h("button.button.main", { onclick: send(options, `Migrate ${found.name} to ${plan.destination}`) }, "Migrate"))];
}

/** @param {Form} form */
function Clone({ head, back, send, set, found }) {
  draft = { name: `${found.name}-clone`, count: "1", ...draft };
  const { count, linked, start } = draft, name = draft.name.trim();
  return [head, Field(set, "name", "Name", { maxlength: 63 }), Field(set, "count", "Number of clones", { inputmode: "numeric" }),
    Check(set, "linked", "Linked clones (share disks, store only changes)"), Check(set, "start", "Start after cloning"),
    isCount(count) ? Number(count) > 1 && h("p", "A number is appended to each clone's name.") : h("p.bad", "Enter the number of clones, such as 2."),
    h("div.acts", back, name && isCount(count)
      && h("button.button.main", { onclick: send({ name, count: Number(count), linked, start }, `Clone ${found.name} as ${name}`) }, "Clone"))];
}

/** Returns the memory of the draft, and what is wrong with its vCPUs or memory, if anything. */
function draftSize() {
  const mebibytes = Math.round(Number(draft.memory) * 1024);
  return { mebibytes,
    mistake: !isCount(draft.vcpus) ? "Enter the number of vCPUs, such as 4." : !(mebibytes > 0) && "Enter the memory in GiB, such as 8 or 0.5." };
}

/** A list for a key of the draft. @param {Form["set"]} set @param {string} key @param {string} label @param {string[]} values */
const Choice = (set, key, label, values) =>
  h("label.field", label, select(draft[key], (value) => set({ [key]: value }), { name: key }, values.map((value) => h("option", { key: value, value }, value))));

/** @param {Page} page @returns {import("./rows.js").PortGroup[]} */
const portGroupsOf = ({ run, time }) => knownAt(/** @type {any[] | undefined} */ (run.about.networks), time)?.groups ?? [];

/** The choice of a port group, with a warning about one that gives no address. @param {Page} page */
function PortGroups(page) {
  const groups = portGroupsOf(page), chosen = groups.find(({ name }) => name === draft.port_group);
  return chosen && [Choice(setter(page), "port_group", "Port group", groups.map(({ name }) => name)),
    !chosen.subnet && h("p.bad", `Port group ${chosen.name} has no subnet, so the VM gets no IP address and can't reach VMs in other subnets.`)];
}

/** @param {Form} form */
function ChangePortGroup({ head, back, send, set, found, page }) {
  const ports = Object.keys(found.ports), port = draft.port ??= ports[0], port_group = draft.port_group ??= found.ports[port];
  return [head, ports.length > 1 && Choice((values) => set({ ...values, port_group: null }), "port", "NIC", ports), PortGroups(page),
    h("div.acts", back, port_group !== found.ports[port]
      && h("button.button.main", { onclick: send({ port, port_group }, `Connect ${found.name} to ${port_group}`) }, "Change"))];
}

/** @param {Page} page @param {() => void} close */
export function NewVmForm(page, close) {
  const head = Head("New VM", null, close), set = setter(page), { clusters } = page.run.about;
  if (!may("vm.create")) return [head, h("p", "You don't have permission to create VMs.")];
  const { found: usual, refusal } = answers.get(page, { do: "vm.defaults" }, 3_600_000);
  if (!usual) return [head, h("p", refusal ?? "Loading …")];
  if (draft.of !== formKey(page))
    draft = { of: formKey(page), name: "", cluster: clusters[0], vcpus: String(usual.vcpus), memory: String(usual.memory / 2 ** 30),
      percent: String(usual.percent), start: true };
  // Start with the most used port group that gives the VM an address.
  draft.port_group ??= portGroupsOf(page).toSorted((a, b) => Number(!a.subnet) - Number(!b.subnet) || b.ports - a.ports)[0]?.name;
  const { mebibytes, mistake } = draftSize(), { cluster, port_group, start } = draft, name = draft.name.trim();
  const wanted = { do: "vm.create", name, cluster, vcpus: Number(draft.vcpus), memory: `${mebibytes}MiB`, percent: draft.percent.trim() || null, port_group, start };
  const create = () => name ? submit(page, wanted, `Create VM ${name}`, close) : set({ refusal: "Enter a name for the VM." });
  return withRefusal([head, Field(set, "name", "Name", { maxlength: 63, autocomplete: "off" }), clusters.length > 1 && Choice(set, "cluster", "Cluster", clusters),
    Field(set, "vcpus", "vCPUs", { inputmode: "numeric" }), Field(set, "memory", "Memory (GiB)", { inputmode: "decimal" }),
    Field(set, "percent", "Guest CPU load (%)", { inputmode: "decimal" }), PortGroups(page), Check(set, "start", "Start it on the best host"),
    mistake && h("p.bad", mistake), h("div.acts", !mistake && h("button.button.main", { onclick: create }, "Create"))]);
}

/** @param {Form} form */
function Resize({ head, back, send, set, found }) {
  const planned = { ...found.size, ...found.size_at_restart }, runs = found.state === "running",
    inWords = (/** @type {{ vcpus: number, memory: number }} */ size) => `${plural(size.vcpus, "vCPU")} and ${bytes(size.memory)}`,
    usual = { vcpus: String(planned.vcpus), memory: String(Number((planned.memory / 2 ** 30).toFixed(3))) };
  draft = { ...usual, usual, ...draft };
  const { mebibytes, mistake } = draftSize();
  // An unchanged field is not sent: its value is rounded, and somebody else may have changed it.
  const changes = { ...draft.vcpus !== draft.usual.vcpus && { vcpus: Number(draft.vcpus) }, ...draft.memory !== draft.usual.memory && { memory: `${mebibytes}MiB` } };
  return [head, h("p", `It has ${inWords(found.size)}.`, Object.keys(found.size_at_restart).length > 0 && ` After its next restart, it will have ${inWords(planned)}.`),
    Field(set, "vcpus", "vCPUs", { inputmode: "numeric" }), Field(set, "memory", "Memory (GiB)", { inputmode: "decimal" }),
    runs && Check(set, "at_restart", "At the next restart"), mistake && h("p.bad", mistake),
    h("div.acts", back, !mistake && Object.keys(changes).length > 0
      && h("button.button.main", { onclick: send({ ...changes, at_restart: runs && draft.at_restart }) }, "Resize"))];
}

/** @param {Form} form */
function Protect(form) {
  const { head, back, send, found, page } = form, host = draft.host;
  const { found: plan, refusal } = answers.get(page, { do: "vm.plan-protection", vm: found.id, host }, 5000);
  const well = plan?.standby && plan.checks.every((/** @type {any} */ check) => check.passed), cast = plan?.forecast;
  return [head, Hosts(form, "Standby host"),
    !plan
      ? h("p", refusal ?? "Running checks …")
      : well
      ? h("p",
        `If ${plan.primary} dies, ${found.name} will continue on ${plan.standby} without a restart.${
          cast
            ? ` FT adds ${seconds(cast.latency_s)} to each response. Protection will start in about ${seconds(cast.copy_s)}.`
            : ""
        }`)
      : Problems(plan),
    h("div.acts", back, well && h("button.button.main", { onclick: send({ host }, `Protect ${found.name}`) }, "Protect"))];
}

/** @param {Form} form */
function Snapshot({ head, back, send, set, found, page: { run } }) {
  const usual = `at ${clock(run.last, run.about.starts)}`, name = draft.name ?? (draft.usual ??= usual),
    runs = found.state === "running";
  const taken = found.snapshots.some((/** @type {any} */ one) => one.name === name);
  return [head,
    h("label.field", "Name",
      h("input", { value: name, maxlength: 64, oninput: (/** @type {any} */ event) => set({ name: event.target.value }) })),
    runs && Check(set, "memory", "Include memory, so the VM can resume from the snapshot"), taken && h("p.bad", "A snapshot with this name already exists."),
    h("div.acts", back,
      name.trim() && !taken
        && h("button.button.main", {
          onclick: send({ name: name.trim(), memory: Boolean(runs && draft.memory) }, `Snapshot of ${found.name}`),
        }, "Take snapshot"))];
}

/** @param {Form} form @param {string} name */
function Empty({ head, back, send, set, found, page }, name) {
  const choices = VMS_OF_HOST.filter(([vms]) => vms !== "abandon" || name !== "host.enter-maintenance"),
    vms = draft.vms ?? "migrate", offersDisks = name === "host.enter-maintenance" && vms === "migrate" && hasLocalDatastores(page);
  return [head,
    found.vms
      ? [h("p", `${plural(found.vms, "VM")} ${found.vms === 1 ? "is" : "are"} running on this host.`),
        h("div.faults",
          choices.map(([value, text, more]) =>
            h("button", { key: value, class: value === vms && "on", "aria-pressed": String(value === vms),
              onclick: () => set({ vms: value }) }, h("b", text), h("small", more))
          )), offersDisks && Check(set, "with_disks", WITH_DISKS)]
      : h("p", "No VMs are running on this host."),
    h("div.acts", back,
      h("button.button", { class: ACTIONS[name].harm ? "harm" : "main", onclick: send({ vms, with_disks: offersDisks ? draft.with_disks : null }) }, ACTIONS[name].name))];
}

/** Times of the work on each host. */
const WORK = [["0s", "None (reboot only)"], ["1m", "1 minute"], ["5m", "5 minutes"], ["10m", "10 minutes"], ["30m", "30 minutes"], ["1h", "1 hour"]];

/** @param {Form} form */
function Roll({ head, back, send, set, found, page }) {
  const options = { work: draft.work ?? "0s", bring_back: Boolean(draft.bring_back), use_reserve: Boolean(draft.use_reserve), with_disks: Boolean(draft.with_disks) };
  // A plan forecasts every migration, so it is renewed rarely. The start checks it again.
  const { found: plan, refusal } = answers.get(page, { do: "host.plan-roll", host: found.name, ...options }, 300000);
  const start = send(options, `Patch cluster ${found.cluster}`, "moves");
  return [head,
    h("label.field", "Patch time per host",
      select(options.work, (work) => set({ work }), {}, WORK.map(([value, text]) => h("option", { key: value, value }, text)))),
    Check(set, "bring_back", "Migrate the VMs back to each host"), Check(set, "use_reserve", "Use the admission control reserve"),
    hasLocalDatastores(page) && Check(set, "with_disks", WITH_DISKS),
    plan ? RollPlan(plan, found.cluster) : h("p", refusal ?? "Running checks …"),
    h("div.acts", back, plan?.passed && h("button.button.main", { onclick: start }, "Start patching"))];
}

/** @param {Form} form */
function Add({ head, back, send, set, found }) {
  const name = (draft.name ?? "").trim();
  return [head, h("p", `The new host gets the same hardware, cluster and rack as ${found.name}.`),
    Field(set, "name", "Name", { maxlength: 63 }),
    h("div.acts", back, name && h("button.button.main", { onclick: send({ name }, `Add host ${name}`) }, "Add host"))];
}

/** @type {{ [form: string]: (form: Form, name: string) => Child[] }} */
const FORMS = { add: Add, port: ChangePortGroup, clone: Clone, resize: Resize, move: Move, protect: Protect, roll: Roll, snapshot: Snapshot, empty: Empty, question: Question };
