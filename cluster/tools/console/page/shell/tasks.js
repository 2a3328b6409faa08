/**
 * Recent tasks: a pane below every view, with the tasks as they were at the second that is shown.
 * @import { Task } from "../rows.js"
 * @import { Page } from "../types.js"
 */
import { clock, number, percent, plural, seconds } from "../format.js";
import { shareAt } from "../migrations.js";
import { short } from "../names.js";
import { may, order, ROLL } from "../orders.js";
import { isOver } from "../past.js";
import { h } from "../ui.js";

/** Rows in the pane, and targets and reasons in a row. */
const MOST_ROWS = 50, MOST_TARGETS = 2, MOST_REASONS = 2;
/** Tasks of one kind share a row if they start within the same period of this many seconds. */
const TOGETHER_S = 3;
/** In smaller windows the pane starts collapsed. */
const ROOMY = matchMedia("(min-width: 761px) and (min-height: 880px)");

/** Kinds that aren't listed here are shown by their own name. @type {{ [kind: string]: string }} */
const NAMES = {
  "vm.deploy": "Deploy VMs", "vm.create": "Create VM", "vm.clone": "Clone VM", "vm.delete": "Delete VM",
  "vm.start": "Start VM", "vm.stop": "Stop VM", "vm.reboot": "Reboot VM", "vm.pause": "Pause VM", "vm.resume": "Resume VM",
  "vm.hibernate": "Hibernate VM", "vm.wake": "Wake VM", "vm.migrate": "Migrate VM", "vm.failover": "HA restart",
  "vm.protect": "Turn on FT", "vm.unprotect": "Turn off FT", "vm.switch": "FT switchover",
  "vm.snapshot-create": "Take snapshot", "vm.snapshot-restore": "Restore snapshot", "vm.snapshot-delete": "Delete snapshot",
  "vm.reconfigure": "Reconfigure VM", "vm.set-cpu": "Reconfigure VM", "datacenter.resume": "Resume datacenter",
  "host.power-on": "Power on host", "host.power-off": "Power off host", "host.reboot": "Reboot host",
  "host.add": "Add host", "host.remove": "Remove host", [ROLL]: "Rolling maintenance",
  "host.enter-maintenance": "Enter maintenance", "host.exit-maintenance": "Exit maintenance",
  "volume.create": "Create volume", "volume.remove": "Delete volume", "volume.attach": "Attach volume", "volume.detach": "Detach volume",
  "volume.resize": "Resize volume", "volume.migrate": "Move volume", "volume.copy": "Copy volume",
};
/** @type {{ [status: string]: string }} */
const STATUSES = { running: "Running", pending: "Queued", succeeded: "Completed", failed: "Failed", cancelled: "Cancelled",
  unstarted: "Created, not started" };
const COLUMNS = ["Task", "Target", "Status", "Started", "Duration", "Details"];

/** @param {Task} task */
const nameOf = ({ kind }) => NAMES[kind] ?? kind;

/** The table has only the latest status, percentage and reason of a task. @param {Page} page */
const showsLatest = ({ run, state }) => run.live && state.at == null;

/** @param {Task} task @param {Page} page */
function statusOf(task, page) {
  if (isOver(task.ended, page.time) || (showsLatest(page) && task.ended == null)) return task.unstarted ? "unstarted" : task.status;
  return "running";
}

/** Returns a task's progress from 0 to 1, or `null` if it isn't known. @param {Task} task @param {Page} page */
function progressOf(task, page) {
  /** @type {import("../migrations.js").Move[]} */
  const moves = task.kind === "vm.migrate" ? page.run.about.moves ?? [] : [], move = moves.find((one) => one.task === task.id);
  if (move) return shareAt(move, page.time);
  return showsLatest(page) && task.percent ? task.percent / 100 : null;
}

/** @param {Page} page */
export function Tasks(page) {
  const { run, time, state, go } = page, isOpen = state.tasks ? state.tasks === "open" : ROOMY.matches;
  /** @type {Task[]} */
  const all = [];
  for (const [id, task] of run.tables.tasks ?? []) if (task.started <= time) all.push({ ...task, id });
  const active = all.filter((task) => !isOver(task.ended, time)).length, failed = all.filter((task) => statusOf(task, page) === "failed").length;
  return h("section.tasks", { class: isOpen && "open", "aria-label": "Recent tasks" },
    h("button.bar", { "aria-expanded": String(isOpen), onclick: () => go({ tasks: isOpen ? "closed" : "open" }) }, h("b", "Recent tasks"),
      h("span.quiet", active ? `${number(active)} in progress` : "None in progress"), failed > 0 && h("span.bad", `${number(failed)} failed`)),
    isOpen && h("div.scroll", { tabindex: 0 }, all.length ? TaskTable(all, page) : h("p.quiet", "No recent tasks.")));
}

/** Tasks in progress come first, then the latest. @param {Task[]} all @param {Page} page */
function TaskTable(all, page) {
  const hasEnded = (/** @type {Task[]} */ [task]) => Number(isOver(task.ended, page.time));
  const rows = [...Map.groupBy(all, (task) => `${task.kind} ${Math.round(task.started / TOGETHER_S)} ${statusOf(task, page)}`).values()]
    .sort((a, b) => hasEnded(a) - hasEnded(b) || b[0].started - a[0].started);
  const leftOut = rows.slice(MOST_ROWS).flat().length;
  return [
    h("table.table", h("thead", h("tr", COLUMNS.map((title) => h("th", { scope: "col" }, title)))),
      h("tbody", rows.slice(0, MOST_ROWS).map((tasks) => TaskRow(tasks, page)))),
    leftOut > 0 && h("p.quiet", `${plural(leftOut, "older task")} not shown.`, page.run.live && [" See ", h("code", "fusion task list")]),
  ];
}

/** @param {Task[]} tasks of one kind and status @param {Page} page */
function TaskRow(tasks, page) {
  const { run, time } = page, [first] = tasks, status = statusOf(first, page), hasEnded = isOver(first.ended, time);
  const shares = status === "running" ? tasks.map((task) => progressOf(task, page)) : [null],
    share = shares.includes(null) ? null : shares.reduce((/** @type {number} */ sum, each) => sum + (each ?? 0), 0) / shares.length;
  const durations = tasks.map((task) => Math.min(task.ended ?? time, time) - task.started).sort((a, b) => a - b),
    range = new Set([durations[0], durations[durations.length - 1]].map(seconds));
  const targets = [...new Set(tasks.map((task) => task.about))], more = targets.length - MOST_TARGETS;
  const cancellable = page.can && !hasEnded && may("task.cancel") ? tasks.filter((task) => task.cancellable) : [];
  const cancel = () => cancellable.forEach((task) => order({ do: "task.cancel", id: task.id }, `Cancel “${nameOf(task)}”: ${task.about}`));
  return h("tr", { key: first.id, class: status },
    h("td", h("b", nameOf(first))),
    h("td.target", { title: targets.join(", ") }, targets.slice(0, MOST_TARGETS).map((name) => short(name, 40)).join(", "), more > 0 && ` and ${number(more)} more`),
    h("td.status", share == null ? STATUSES[status] ?? status : [h("span.meter", h("i", { style: `width:${share * 100}%` })), percent(share)],
      cancellable.length > 0 && h("button.link", { onclick: cancel }, "Cancel")),
    h("td.started", clock(first.started, run.about.starts)),
    h("td.duration", [...range].join(" to ")),
    h("td.reasons", (hasEnded || showsLatest(page)) && Reasons(tasks, status)));
}

/** Why tasks failed or are queued, their warnings, or the current step. @param {Task[]} tasks @param {string} status */
function Reasons(tasks, status) {
  const reasons = [...new Set(tasks.map((task) => task.reason).filter(Boolean))], more = reasons.length - MOST_REASONS;
  const lead = status === "succeeded" ? "Warning: " : "";
  return [reasons.slice(0, MOST_REASONS).map((reason) => h("p", lead, reason)), more > 0 && h("p", `and ${plural(more, "other reason")}`)];
}
