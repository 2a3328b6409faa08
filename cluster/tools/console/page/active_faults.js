/** Active faults. Every view shows them; phones fold several into one line. @import { Page } from "./types.js" */
import { whom, wordsOf } from "./fault_words.js";
import { plural, seconds } from "./format.js";
import { isPresent, may, order } from "./orders.js";
import { isOver } from "./past.js";
import { h } from "./ui.js";

const MOST = 3;

/**
 * The planned end of a fault. An experiment heals its faults when it ends, so their ends may only be upper limits.
 * @param {Page} page @param {{ ends?: number | null, ended?: number | null, to_the_end?: boolean }} fault
 */
function endOf({ run, time }, fault) {
  if (fault.to_the_end) return "until the experiment ends";
  if (fault.ends == null) return "until healed";
  const ends = fault.ended ?? fault.ends;
  if (ends <= time) return "healing";
  if (run.live) return `at most ${seconds(ends - time)} left`;
  return ends > run.last ? "until the end of the run" : `${seconds(ends - time)} left`;
}

/** Returns the faults at the second that is shown, each with the order that heals it. @param {Page} page */
function activeFaults({ run: { tables }, time }) {
  const injected = [...(tables.faults ?? [])].map(([fault, row]) => ({ key: fault, row, heal: { do: "fault.end", fault } }));
  return injected.filter(({ row }) => row.began <= time && !isOver(row.ended, time));
}

/** @param {Page} page */
export function ActiveFaults(page) {
  const { run, state, go } = page, active = activeFaults(page);
  if (!active.length) return null;
  const shown = state.faults ? active : active.slice(0, MOST), more = active.length - shown.length;
  return h("div.active", { role: "status", "aria-label": "Injected faults", class: active.length > 1 && (state.faults ? "several" : "several folded") },
    h("span.quiet", active.length === 1 ? "Injected fault" : "Injected faults"),
    active.length > 1 && h("button.link.fold", { "aria-expanded": String(Boolean(state.faults)), onclick: () => go({ faults: state.faults ? null : "all" }) },
      plural(active.length, "injected fault")),
    shown.map(({ key, row, heal }) => {
      const name = whom(row.targets, run.about), details = [row.with, endOf(page, row)];
      return h("div.fault", { key, title: row.targets.join(", ") },
        h("span", h("b", name), ` ${wordsOf(row).state} `, h("small", details.filter(Boolean).join(" · "))),
        isPresent(page) && may(heal.do) && h("button.button", { onclick: () => order(heal, `Heal fault on ${name}`) }, "Heal"));
    }), more > 0 && h("button.button", { onclick: () => go({ faults: "all" }) }, `${more} more`));
}
