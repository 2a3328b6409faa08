/**
 * Fault tolerance in the panels: the standby of the chosen VM, the pairs of the chosen host, and takeovers.
 * @import { FtPair } from "../fault_tolerance.js"
 * @import { Page } from "../types.js"
 * @import { Child } from "../ui.js"
 */
import { describeTakeover, pairsAt, sampleAt, takeoversUntil } from "../fault_tolerance.js";
import { clock, number, percent, seconds } from "../format.js";
import { h } from "../ui.js";
import { Line } from "./details.js";

/** Takeovers that are listed. */
const MOST = 12;

/** Whether a VM is protected, and where its standby is or why it has none. @param {FtPair} pair @returns {[state: string, detail: string]} */
function protection({ state, reason, standby }) {
  if (!standby) return ["Unprotected", reason ?? "waiting for a standby"];
  if (state === "protected") return ["Protected", `standby on ${standby}`];
  if (state === "copying") return ["Not protected yet", `copying memory to the standby on ${standby}`];
  return [state === "changing" ? "Changing owner" : "Waiting for the primary", `standby on ${standby}`];
}

/** @param {Page} page @param {string} vm @returns {[name: string, value: Child][]} */
export function vmFtFacts({ run, time, frame }, vm) {
  const pair = pairsAt(run, time).find(({ name }) => name === vm);
  if (!pair) return [];
  const [state, detail] = protection(pair), { interval_s, timeout_s } = pair.settings, sample = sampleAt(run, vm, time),
    measured = sample?.checkpoints ? sample : null, age = frame.gap ? null : sample?.heartbeatAge;
  return [
    ["FT", Line(h("span", { class: !pair.standby && "bad" }, state), detail)],
    ["Checkpoints", Line(measured?.checkpoints ? `${number(measured.checkpoints)} sent` : "none reported", `every ${seconds(measured?.interval ?? interval_s)} while the guest has output`)],
    ["Heartbeat", Line(age != null ? `${seconds(age)} ago` : pair.state === "protected" ? "unknown" : "none", `takeover after ${seconds(timeout_s)} without a heartbeat`)],
    ["FT overhead", measured && Line(`${seconds(measured.delay)} response delay`, `${percent(measured.slowdown)} slowdown`, `${seconds(measured.pause)} pause per checkpoint`)],
  ];
}

/** @param {Page} page @param {string} host @returns {[name: string, value: Child][]} */
export function hostFtFacts({ run, time }, host) {
  const pairs = pairsAt(run, time);
  return [
    ["FT primaries", pairs.filter(({ primary }) => primary === host).map((pair) => Line(pair.name, ...protection(pair)))],
    ["FT standbys", pairs.filter(({ standby }) => standby === host).map((pair) => Line(pair.name, protection(pair)[0], pair.primary && `primary on ${pair.primary}`))],
  ];
}

/** The last takeovers, the latest first. @param {Page} page */
export function Takeovers({ run, time }) {
  const all = takeoversUntil(run, time);
  return all.length > 0 && h("section", { key: "takeovers" }, h("h2", "FT takeovers", h("small", "These VMs resumed on their standbys, without a reboot.")),
    h("ol.events", all.slice(-MOST).reverse().map((takeover) =>
      h("li", { class: takeover.cause === "planned" ? "info" : "warn" }, h("time", clock(takeover.ended, run.about.starts)), h("i"),
        h("p", h("b", takeover.vm), ` ${takeover.from} → ${takeover.to} `, h("span.quiet", describeTakeover(run, takeover)))))),
    all.length > MOST && h("p.quiet", `${number(all.length - MOST)} earlier`));
}
