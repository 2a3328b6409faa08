/**
 * Orders: what people ask the server to do, how far it is, and why it was refused.
 * @import { Page } from "./types.js"
 */
import { h } from "./ui.js";

/** Milliseconds before each repetition. The server recognises a repeated order by its `request`. */
const WAIT = [300, 1000, 2000, 3000, 4000];
/** Milliseconds for which an order that was carried out stays in sight, and how many are at once. */
const SHOWN = 6000, MOST = 4;
/** Milliseconds within which the same order counts as an accidental repetition. */
const REPEATED = 1000;
/** Kind of the task of a rolling maintenance. While it runs, its reason is its present step. */
export const ROLL = "host.roll-maintenance";

/**
 * @typedef {{ do: string, [key: string]: any }} Wanted
 * @typedef {{ id: string, kind: string, status: string, percent: number, reason: string, cancellable: boolean,
 *   unstarted?: boolean, about?: string, started?: number, ended?: number | null }} Task
 * @typedef {{ key: number, title: string, content: string, wanted: Wanted, state: "sent" | "waits" | "goes" | "done" | "warns" | "failed",
 *   text: string, detail?: string, tasks: Task[], ended: number, away: boolean }} Order
 */

/** @type {Order[]} */
let orders = [];
let next = 1, redraw = () => {};
/** @type {Set<string>} */
let allowed = new Set();
/** When to ask for that (`Date.now()`). */
let asks = 0;
/** The latest order, with the time of its click. @type {{ order: Order, at: number } | null} */
let latest = null;

/** The reason of a refusal. `away` if the VRM did not answer, so that a second attempt may succeed. */
export class Refusal extends Error {
  /** @param {string} reason @param {boolean} away */
  constructor(reason, away = false) {
    super(reason);
    this.away = away;
  }
}

/**
 * Asks the server, which answers at once or refuses. Without a connection the question is repeated.
 * @param {Wanted} wanted
 * @param {() => void} waits is called when it has to be repeated
 * @returns {Promise<any>}
 */
export async function ask(wanted, waits = () => {}) {
  for (let failed = 0;; failed++) {
    let answer;
    try {
      answer = await fetch("orders", { method: "POST", headers: { "Content-Type": "application/json" },
        body: JSON.stringify(wanted) });
    } catch {
      if (failed === WAIT.length) throw new Refusal("The server is not responding.", true);
      waits();
      await new Promise((ready) => setTimeout(ready, WAIT[failed]));
      continue;
    }
    const found = await answer.json().catch(() => ({}));
    if (answer.ok) return found;
    throw new Refusal(sentence(withoutOptions(found.problem ?? `The server refused the request (HTTP ${answer.status}).`)), found.away === true);
  }
}

/** Refusals name options of the command line, for which the page has fields. @param {string} text */
export const withoutOptions = (text) =>
  text.replaceAll("add --at-restart", "choose “At the next restart”").replace(/^(--(vcpus|memory|count|percent)|(vm\.)?(name|vcpus|memory|memory_bytes)): /, "");

/** @param {string} text */
export const sentence = (text) => `${text.slice(0, 1).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? "" : "."}`;

/**
 * Shows an order on the page, and follows its task to the end. All buttons come here, so that none sends a request twice.
 * Returns `null` for a repetition, and for the second half of a double click, which may hit a button that has just appeared.
 * @param {Wanted} wanted
 * @param {string} title what it does, for example `Shut down web-01`
 */
export async function order(wanted, title) {
  const content = JSON.stringify(wanted), isSecondClick = window.event instanceof MouseEvent && window.event.detail > 1;
  const isRecent = latest?.order.content === content && latest.order.state !== "failed" && Date.now() - latest.at < REPEATED;
  if (isSecondClick || isRecent || orders.some((one) => one.content === content && isUnanswered(one))) return null;
  const request = crypto.randomUUID?.() ?? `${Date.now()}-${Math.random()}`;
  /** @type {Order} */
  const one = { key: next++, title, content, wanted: { request, ...wanted }, state: "sent", text: "", tasks: [], ended: 0, away: false };
  latest = { order: one, at: Date.now() };
  return send(one);
}

/** @param {Order} one */
const isUnanswered = ({ state }) => state === "sent" || state === "waits";

/** @param {Order} one */
async function send(one) {
  orders = [...orders.filter((other) => other !== one), one];
  Object.assign(one, { state: "sent", text: "" });
  redraw();
  try {
    const { tasks = [], detail = "" } = await ask(one.wanted, () => {
      Object.assign(one, { state: "waits", text: "Waiting for the server" });
      redraw();
    });
    Object.assign(one, { state: tasks.length ? "goes" : "done", tasks, text: detail, detail });
  } catch (error) {
    const refusal = /** @type {Refusal} */ (error);
    Object.assign(one, { state: "failed", text: refusal.message, away: refusal.away === true });
  }
  one.ended = Date.now();
  redraw();
  return one;
}

/** Takes an order off the page. @param {Order} one */
export function dismiss(one) {
  orders = orders.filter((other) => other !== one);
  redraw();
}

/** Whether the present user may do something. Unknown until the server has said it. @param {string} name */
export const may = (name) => allowed.has(name);

let told = false;
/** Whether the server has said that the present user may change nothing. */
export const mayNothing = () => told && !CHANGES.some(may);
/** An order for each right to change something. */
const CHANGES = ["vm.start", "vm.delete", "host.power-on", "alarm.acknowledge"];

/** Whether the page shows the present, which can be changed, also while the VRM is away. @param {Page} page */
export const isPresent = ({ run, state, trouble }) => run.live && state.at == null && !trouble;

/** Asks what the present user may do; again once the page had no access. @param {Page} page */
function learn({ run, trouble }) {
  if (!run.about.orders || trouble) asks = 0;
  else if (Date.now() > asks) {
    asks = Infinity;
    ask({ do: "orders" }).then((found) => {
      allowed = new Set(found.orders);
      told = true;
    }, () => (asks = Date.now() + 5000)).finally(redraw);
  }
}

/** Takes the state of its tasks from the table. @param {Order} one @param {Page} page */
function follow(one, page) {
  if (one.state !== "goes") return;
  one.tasks = one.tasks.map((task) => ({ ...task, ...page.run.tables.tasks?.get(task.id) }));
  const failed = one.tasks.filter(({ status }) => status === "failed"), isCancelled = one.tasks.some(({ status }) => status === "cancelled"),
    open = one.tasks.filter(({ status }) => !["succeeded", "failed", "cancelled"].includes(status));
  if (open.length) {
    const percent = Math.round(
      one.tasks.reduce((sum, task) => sum + (task.status === "succeeded" ? 100 : task.percent ?? 0), 0) / one.tasks.length,
    );
    const reason = open.find((task) => task.status === "pending")?.reason;
    one.text = reason ? `Queued: ${reason}` : percent ? `${percent}\u00a0%` : "In progress";
    if (open[0].kind === ROLL && open[0].reason) one.text = `${percent}\u00a0% · ${open[0].reason}`;
    return;
  }
  one.ended = Date.now();
  if (!failed.length && isCancelled) return void Object.assign(one, { state: "done", text: one.wanted.do === "task.cancel" ? "" : "Cancelled" });
  if (!failed.length && one.wanted.do === "task.cancel") return void Object.assign(one, { state: "warns", text: "The task had already finished." });
  if (one.tasks[0].unstarted) return void Object.assign(one, { state: "warns", text: `Created, not started. ${sentence(failed[0].reason)}` });
  const warnings = one.tasks.filter(({ status, reason }) => status === "succeeded" && reason).map(({ reason }) => reason).join("; ");
  one.state = failed.length ? "failed" : warnings || one.detail ? "warns" : "done";
  one.text = failed.length ? failed.map(({ reason, status }) => sentence(withoutOptions(reason || status))).join(" ") : warnings ? `Done, with a warning: ${warnings}` : one.detail ?? "";
}

/** Orders of this page that go on, were refused, or have just been carried out. @param {Page} page */
export function Orders(page) {
  redraw = () => page.go({});
  learn(page);
  for (const one of orders) follow(one, page);
  orders = orders.filter((one) => one.state !== "done" || Date.now() - one.ended < SHOWN);
  return h("div.orders", { role: "log", "aria-label": "Your requests" },
    orders.slice(-MOST).map((one) =>
      h("div.order", { key: one.key, class: one.state }, h("i"),
        h("div", h("b", one.title), h("small", one.state === "done" ? one.text || "Done" : one.text || "Sent")),
        one.away && h("button.button", { onclick: () => isUnanswered(one) || send(one) }, "Try again"),
        one.state === "goes" && may("task.cancel") && one.tasks.some((task) => task.cancellable)
          && h("button.button", { onclick: () => one.tasks.forEach(({ id, cancellable }) => cancellable && order({ do: "task.cancel", id }, `Cancel “${one.title}”`)) }, "Cancel"),
        (one.state === "failed" || one.state === "warns") && h("button.close", { "aria-label": "Close", onclick: () => dismiss(one) }, "×"))
    ));
}
