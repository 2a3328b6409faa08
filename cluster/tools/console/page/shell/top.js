/** @import { Page } from "../types.js" */
import { number, plural } from "../format.js";
import { healthAt } from "../health.js";
import { NewVmButton } from "../menu.js";
import { answers, servicesAt } from "../panels/services.js";
import { ABANDONED, ABSENT, affectedVms, BOOTS, ELSEWHERE, FROZEN, HIBERNATED, isDown, isInUse, LOST, OFF, PAUSED, STORAGE_LESS, troubleOf, UNREACHABLE, WAITS, working } from "../run.js";
import { isLight, switchTheme } from "../theme.js";
import { h } from "../ui.js";
import { Find } from "./find.js";
import { Pace } from "./pace.js";

/** @param {Page} page */
export function Top(page) {
  const { run, go } = page, { about } = run, other = isLight() ? "dark" : "light";
  return h("header", h("h1", { title: about.datacenter }, about.datacenter),
    about.platform && h("span.platform", { title: `HA uses ${about.platform} timers` }, about.platform), When(page), Pace(page),
    h("div.figures", Hosts(page), Vms(page), Services(page)),
    Find(page), NewVmButton(page),
    run.live && h("button.theme", { "aria-label": "User and login", title: "User and login",
      onclick: () => location.assign(`login.html${location.hash}`) },
      h("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: "M12 4a4 4 0 1 0 0 8a4 4 0 1 0 0-8z" }),
        h("path.line", { d: "M4 21c0-8 16-8 16 0" }))),
    h("button.theme", { "aria-label": `Switch to ${other} theme`, title: `Switch to ${other} theme`,
      onclick: () => {
        switchTheme();
        go({ theme: null });
      } }, h("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" },
      h("path", { d: "M12 4a8 8 0 1 0 0 16a8 8 0 1 0 0-16z" }), h("path", { d: "M12 4a8 8 0 0 1 0 16z" }))));
}

/** Only trouble is red. @param {string} name @param {number | null} up `null` if unknown @param {number} all @param {string | false} [trouble] */
const Figure = (name, up, all, trouble = false, more = "") =>
  h("span.figure", name, h("b", `${up == null ? "?" : number(up)}/${number(all)}`), trouble && h("em", { title: trouble }, trouble), more && h("small", more));

/** Without the VRM, hosts may have died since the last sample. The state of a site without power is known. @param {Page} page */
const isUnknown = ({ run, frame, time }) => Boolean(run.jumpAt(time)) || (frame.gap && !healthAt(run, time).lost_site);

/** @param {Page} page */
function Hosts(page) {
  const all = [...page.frame.hostState].filter((displayState) => displayState !== ABSENT), troubled = all.filter((displayState) => isDown(displayState) || displayState === STORAGE_LESS);
  if (isUnknown(page)) return Figure("Hosts", null, all.length);
  const resting = all.filter((displayState) => !isInUse(displayState) && !isDown(displayState)).length;
  return Figure("Hosts", all.filter(isInUse).length, all.length, troubled.length > 0 && `${number(troubled.length)} ${troubleOf(troubled)}`,
    resting ? `${number(resting)} not in use` : "");
}

/** @param {Page} page */
function Vms(page) {
  const { run: { about }, frame: { count }, time } = page, unreachable = count[UNREACHABLE], resting = count[OFF] + count[PAUSED] + count[HIBERNATED],
    all = working(count) + affectedVms(count) + resting;
  if (isUnknown(page)) return Figure("VMs", null, all, unreachable > 0 && `${number(unreachable)} unreachable`);
  const launches = about.launch_end == null || time < about.launch_end,
    troubles = Object.entries({ "not responding": count[LOST], frozen: count[FROZEN], waiting: count[WAITS], booting: count[BOOTS], down: count[ABANDONED], unreachable }).filter(([, n]) => n);
  return Figure("VMs", working(count), all, !launches && troubles.length > 0 && `${number(affectedVms(count))} ${troubles.length > 1 ? "affected" : troubles[0][0]}`,
    count[ELSEWHERE] > 0 ? `${number(count[ELSEWHERE])} at ${about.other_site || "the other site"}` : resting ? `${number(resting)} ${resting === count[OFF] ? "stopped" : "not in use"}` : "");
}

/** @param {Page} page */
function Services({ run, time }) {
  const all = servicesAt(run, time), down = all.filter(({ state }) => state.endsWith("down")).length, unknown = all.filter(({ state }) => state === "unknown").length;
  return all.length > 0 && Figure("Services", unknown === all.length ? null : all.filter(answers).length, all.length, down > 0 && `${number(down)} down`,
    unknown ? `${number(unknown)} not measured` : "");
}

/** Whether the present or a past second is shown. @param {Page} page */
function When({ run, frame, time, state, trouble, go }) {
  if (!run.live) return h("span.when", "recorded run");
  const ago = Math.max(1, Math.round(run.last - time));
  if (state.at != null)
    return h("button.when.past", { title: "Return to the present", onclick: () => go({ at: null, playing: false }) },
      `${ago < 60 ? plural(ago, "second") : plural(ago / 60, "minute")} ago`);
  if (trouble) return h("span.when", "not connected");
  if (run.about.time?.paused) return h("span.when", "paused");
  return frame.gap ? h("span.when", "no updates") : h("span.when.live", "live");
}
