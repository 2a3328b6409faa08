/** @import { Page } from "../types.js" */
import { number, plural } from "../format.js";
import { answers, servicesAt } from "../panels/services.js";
import { ABSENT, ELSEWHERE, isDown, struck, working } from "../run.js";
import { isLight, switchTheme } from "../theme.js";
import { h } from "../ui.js";
import { Find } from "./find.js";
import { Pace } from "./pace.js";

/** @param {Page} page */
export function Top(page) {
  const { run, frame, go } = page, { about } = run, all = frame.hostState.filter((look) => look !== ABSENT).length;
  const hosts = frame.hostState.reduce((n, look) => n + Number(isDown(look)), 0), running = working(frame.count), missing = struck(frame.count),
    starting = run.about.launch_end == null || page.time < run.about.launch_end, services = servicesAt(run, page.time), other = isLight() ? "dark" : "light";
  const away = frame.count[ELSEWHERE] > 0 ? `${number(frame.count[ELSEWHERE])} at ${about.other_site || "the other site"}` : "";
  return h("header", h("h1", { title: about.datacenter }, about.datacenter), When(page), Pace(page),
    h("div.figures", Figure("Hosts", all - hosts, all, hosts), Figure("VMs", running, running + missing, starting ? 0 : missing, away),
      services.length > 0 && Figure("Services", services.filter(answers).length, services.length, services.filter(({ state }) => state.endsWith("down")).length)),
    Find(page),
    run.live && h("button.theme", { "aria-label": "User and login", title: "User and login",
      onclick: () => location.assign(`login.html${location.hash}`) },
      h("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: "M12 4a4 4 0 1 0 0 8a4 4 0 1 0 0-8z" }),
        h("path.line", { d: "M4 21c0-8 16-8 16 0" }))),
    h("button.theme", { "aria-label": `Use ${other} colours`, title: `Use ${other} colours`,
      onclick: () => {
        switchTheme();
        go({ theme: null });
      } }, h("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" },
      h("path", { d: "M12 4a8 8 0 1 0 0 16a8 8 0 1 0 0-16z" }), h("path", { d: "M12 4a8 8 0 0 1 0 16z" }))));
}

/** Only what is missing is red. @param {string} name @param {number} up @param {number} all @param {number} down */
const Figure = (name, up, all, down, more = "") => h("span.figure", name, h("b", `${number(up)}/${number(all)}`), down > 0 && h("em", `${number(down)} down`), more && h("small", more));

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
