/**
 * Real programs: the probes, the programs that do not serve, and the program of a VM with its log.
 * @import { Page } from "../types.js"
 * @typedef {{ began: number, ended: number | null, vm: string, id: string | null, state: string, cause: string | null,
 *   starts: number, exit_code: number | null, missed: boolean }} Program
 * @typedef {{ began: number, ended: number | null, name: string, state: string, failure: string }} Probe
 * @typedef {[sampled: number, written: number, vm: string, text: string | null]} LogLine without a text, lines are left out
 */
import { clock, number, plural, seconds } from "../format.js";
import { vmSpec } from "../inventory.js";
import { isOver } from "../past.js";
import { h } from "../ui.js";

/** Programs that are listed, and lines of a log. */
const SHOWN = 6, LINES = 200;
/** @type {{ [state: string]: string }} */
const SIGNS = { ready: "", starting: "boots", stopping: "waits", paused: "paused", off: "off", ended: "stays", answering: "", waiting: "off", failing: "silent" };

/** Rows at `time`. A sample is a little older than its rounded instant. @template {Program | Probe} Row @param {Row[] | undefined} rows @param {number} time */
const at = (rows, time) => (rows ?? []).filter(({ began, ended }) => began <= time + .05 && !isOver(ended, time + .05));

/** @param {number} code */
const exit = (code) => (code < 0 ? `signal ${-code}` : `code ${code}`);

/** @param {Page} page */
export function Programs({ run: { about }, time, go }) {
  const programs = at(/** @type {Program[] | undefined} */ (about.programs), time).sort((a, b) => a.vm.localeCompare(b.vm, "en", { numeric: true })),
    probes = at(/** @type {Probe[] | undefined} */ (about.probes), time).sort((a, b) => a.name.localeCompare(b.name));
  if (!programs.length && !probes.length) return null;
  const others = programs.filter(({ state }) => state !== "ready"), figures = about.probe_figures?.findLast((/** @type {[number]} */ [from]) => from <= time + .05)?.[1] ?? {},
    title = !programs.length ? "Probes" : others.length ? `${number(programs.length - others.length)} of ${plural(programs.length, "program")} ready`
      : programs.length === 1 ? "The program is ready" : `All ${number(programs.length)} programs are ready`;
  return h("section.programs", { key: "programs" }, h("h2", title),
    h("div.list", probes.map((probe) => ProbeItem(probe, about.probes, figures[probe.name], time)),
      others.slice(0, SHOWN).map(({ vm, state, cause, exit_code, missed }) =>
        h("button.item", { key: `vm ${vm}`, title: vm, onclick: () => go({ vm }) },
          h("b", h("i.sign", { class: state === "ended" && !missed ? "off" : SIGNS[state] }), ` ${vm}`), h("span.push", { class: missed && "bad" }, state),
          cause ? h("small", `because ${cause}`) : state === "ended" && exit_code != null && h("small", `with ${exit(exit_code)}`)))),
    others.length > SHOWN && h("p.quiet", `and ${number(others.length - SHOWN)} more`));
}

/** @param {Probe} probe @param {Probe[]} all @param {(number | null)[] | undefined} figures @param {number} time */
function ProbeItem({ name, state, failure, began }, all, figures, time) {
  const [attempts, answered, gap, latency, unsent] = figures ?? [], fails = state === "failing",
    // Each other reason of a failure has a row of its own.
    since = all.findLast((row) => row.name === name && row.state !== "failing" && row.began <= time)?.ended ?? began;
  return h("div.item", { key: `probe ${name}` },
    h("b", h("i.sign", { class: SIGNS[state] }), ` Probe ${name}`),
    h("span.push", { class: fails && "bad" }, fails && time - since >= 1 ? `failing for ${seconds(time - since)}` : state === "answering" ? "responding" : state),
    fails && h("small", failure),
    Boolean(attempts) && h("small", [`${number((attempts ?? 0) - (answered ?? 0))} of ${number(attempts ?? 0)} failed`,
      unsent && `${number(unsent)} more not sent`, `longest gap ${seconds(gap ?? 0)}`,
      latency != null && `median ${latency < .001 ? "below 1\u00a0ms" : seconds(latency)}`].filter(Boolean).join(" · ")));
}

/** The program of a VM, if it has one. @param {Page} page @param {string} vm */
export function VmProgram({ run, time }, vm) {
  const id = vmSpec(run, vm, time)?.id, program = at(/** @type {Program[] | undefined} */ (run.about.programs), time).find((row) => (row.id && id ? row.id === id : row.vm === vm));
  if (!program) return null;
  const { state, cause, starts, exit_code, missed } = program,
    lines = /** @type {LogLine[]} */ (run.about.program_lines ?? []).filter(([sampled, , of]) => of === program.vm && sampled <= time + .05).slice(-LINES);
  return h("div.program",
    h("div.item", h("b", h("i.sign", { class: SIGNS[state] }), " Program"), h("span.push", { class: missed && "bad" }, state),
      h("small", [cause && `because ${cause}`, plural(starts, "start"), exit_code != null && `last exited with ${exit(exit_code)}`].filter(Boolean).join(" · "))),
    lines.length
      // The box is laid out from its end, so it stays there when lines come.
      ? h("div.log", { tabindex: 0, role: "region", "aria-label": `Log of ${vm}` }, h("ol", lines.map(([, written, , text]) =>
        h("li", h("time", clock(written, run.about.starts)), text == null ? h("span.quiet", `more lines: fusion vm logs ${program.vm}`) : h("samp", text)))))
      : h("p.quiet", "No recent log lines."));
}
