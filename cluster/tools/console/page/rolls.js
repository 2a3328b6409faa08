/**
 * Rolling maintenance: its plan, and its report so far.
 * @import { Page } from "./types.js"
 */
import { Answers } from "./answers.js";
import { number, percent, plural, seconds } from "./format.js";
import { short } from "./names.js";
import { isPresent, may, order, ROLL, sentence, withoutOptions } from "./orders.js";
import { h } from "./ui.js";

/** Hosts and obstacles that a plan lists. */
const LISTED = 8;

const answers = new Answers();

/** @param {number | null} time */
const lasted = (time) => time == null ? "unknown" : time ? seconds(time) : "–";

/** @param {any[]} all */
const More = (all) => all.length > LISTED && h("p", `and ${number(all.length - LISTED)} more`);

/** @param {any} figures */
const unprotected = ({ unprotected_s }) => unprotected_s > 0 && ` Protected VMs are without a standby for ${seconds(unprotected_s)}.`;

/** The dry run. @param {any} plan @param {string} cluster */
export function RollPlan(plan, cluster) {
  if (!plan.passed)
    return [h("ul.problems", plan.refusals.slice(0, LISTED).map((/** @type {any} */ { reason }) =>
      h("li", withoutOptions(reason)))), More(plan.refusals)];
  return [
    h("p", `Patching ${plural(plan.hosts.length, "host")} in ${cluster} will take about ${seconds(plan.duration_s)}, with ${plural(plan.migrations, "migration")}.`,
      plan.throttle_share > 0 && ` Guests will be throttled by up to ${percent(plan.throttle_share)}.`,
      plan.without_reserve_s > 0 && ` There will be no failover reserve for ${seconds(plan.without_reserve_s)}.`, unprotected(plan)),
    h("table.table", plan.hosts.slice(0, LISTED).map((/** @type {any} */ turn) =>
      h("tr", h("td", short(turn.host, 16)), h("td.right", plural(turn.migrations, "migration")), h("td.right", lasted(turn.duration_s))))),
    More(plan.hosts), h("p", plan.notes.map(sentence).join(" "))];
}

/** Reports of the rolls under way, and of the last one. The past has their events instead. @param {Page} page */
export function RollReports(page) {
  const tasks = [...page.run.tables.tasks?.values() ?? []];
  if (!isPresent(page) || !may("host.rolls") || !tasks.some((task) => task.kind === ROLL)) return [];
  /** @type {any[]} */
  const rolls = answers.get(page, { do: "host.rolls" }, 1000).found?.rolls ?? [];
  return rolls.filter((roll) => roll.ended_s == null || roll === rolls.at(-1))
    .map((roll) => ({ ended: roll.ended_s ?? Infinity, card: Report(page, roll) }));
}

/** @param {Page} page @param {any} roll */
function Report({ can }, roll) {
  const { hosts, remaining, status, reason } = roll;
  return h("div.card.roll", { key: roll.task },
    h("h3", "Rolling maintenance", h("span.quiet", `${status} · ${number(hosts.length - remaining.length)} of ${plural(hosts.length, "host")} done`)),
    status !== "succeeded" && reason && h("p", { class: status === "failed" && "bad" }, reason),
    roll.warnings.map((/** @type {string} */ warning) => h("p.warn", `Warning: ${warning}`)),
    h("div.turns", h("table.table",
      h("tr", ["Host", "Phase", "Time", "Migrations", "Longest pause", "Throttle", "No reserve"].map((name, i) => h("th", { class: i > 1 && "right" }, name))),
      [...hosts, { ...roll, host: "Total", phase: "" }].map((turn) =>
        h("tr", h("td", h("b", short(turn.host))), h("td", roll.ended_s == null || ["", "pending", "done"].includes(turn.phase) ? turn.phase : "interrupted"),
          [lasted(turn.duration_s), number(turn.migrations), turn.longest_pause_s === null ? "unknown" : lasted(turn.longest_pause_s),
            turn.throttle_share === null ? "unknown" : percent(turn.throttle_share), lasted(turn.without_reserve_s)]
            .map((text) => h("td.right", turn.phase === "pending" ? "" : text)))))),
    h("p.quiet", `Forecast: ${seconds(roll.plan.duration_s)}. `, roll.plan.notes.map(sentence).join(" "), unprotected(roll)),
    roll.ended_s == null && can && may("task.cancel")
      && h("div.acts", h("button.button", { onclick: () => order({ do: "task.cancel", id: roll.task }, "Cancel rolling maintenance") }, "Cancel")));
}
