/** Pause and speed of the datacenter itself, as with `fusion time`. @import { Page } from "../types.js" */
import { isPresent, may, order } from "../orders.js";
import { h } from "../ui.js";

const SPEEDS = [0.1, 0.5, 1, 2, 5, 10, 60];

const resume = () => order({ do: "time.resume" }, "Resume the datacenter");

/** @param {Page} page */
export function Pace(page) {
  const { time } = page.run.about;
  if (!time || time.fixed || !isPresent(page) || !may("time.pause")) return null;
  const speeds = [...new Set([...SPEEDS, time.speed])].sort((a, b) => a - b);
  /** @param {Event} event */
  const choose = (event) => {
    const speed = Number(/** @type {HTMLSelectElement} */ (event.target).value);
    order({ do: "time.speed", speed }, `Set the speed to ${speed}`);
  };
  return h("div.pace", { role: "group", "aria-label": "Datacenter time" },
    h("button.button", { title: "Pause or resume time for all hosts and VMs",
      onclick: time.paused ? resume : () => order({ do: "time.pause" }, "Pause the datacenter") },
      time.paused ? "Resume" : "Pause"),
    h("select", { key: time.speed, "aria-label": "Datacenter speed", title: "Emulated seconds per second", onchange: choose },
      speeds.map((speed) => h("option", { value: speed, selected: speed === time.speed }, `speed ${speed}`))));
}
