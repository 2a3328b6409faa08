/**
 * VMs that run and give no answer, for example in a wrong VLAN. Frames have the VRM's states, in which these VMs are healthy.
 * @import { Frame, Run } from "./run.js"
 */
import { isOver } from "./past.js";
import { PROTECTED, RUNS, UNREACHABLE } from "./run.js";

/** As in `fusion/health/verdict.py`: the time for a first answer, and the mark of clients that a VM may refuse. */
const FIRST_ANSWER_S = 10, MARK = "service:";

/** Names of the VMs for whose answer a client or a service waits. @param {Run} run @param {number} time */
function unanswered({ about, tables }, time) {
  const names = new Set();
  for (const { client, began, ended } of about.gaps ?? []) {
    if (began > time || isOver(ended, time)) continue;
    const [vm, name = MARK] = tables.clients?.get(String(client)) ?? [], first = about.first_answers?.[client] ?? Infinity;
    if (first <= began || (time - began >= FIRST_ANSWER_S && !name.includes(MARK))) names.add(vm);
  }
  for (const { began, ended, state, silent } of about.services ?? [])
    if (state !== "unknown" && began <= time && !isOver(ended, time)) for (const [vm] of silent) names.add(vm);
  return names;
}

/** A frame as it is shown. Its `count` stays that of the VRM. @param {Run} run @param {number} index @returns {Frame} */
export function shownFrame(run, index) {
  const frame = run.frames[index], names = unanswered(run, frame.time);
  if (!names.size) return frame;
  const vmState = frame.vmState.map((state, vm) => ((state === RUNS || state === PROTECTED) && names.has(run.about.vms[vm]) ? UNREACHABLE : state));
  return { ...frame, vmState, unreachable: vmState.reduce((n, state) => n + Number(state === UNREACHABLE), 0) };
}
