/**
 * The page: one state, and one picture that follows from it.
 * @import { Run } from "./run.js"
 * @import { Origin, Page, State } from "./types.js"
 */
import * as address from "./address.js";
import { ActiveFaults } from "./active_faults.js";
import { branchOf } from "./comparison.js";
import { listen } from "./keys.js";
import { Live } from "./live.js";
import { Menu, WhatIf } from "./menu.js";
import { learnNames } from "./names.js";
import { isStale, nothing, noteOf, stateOf } from "./notes.js";
import { Orders } from "./orders.js";
import { keepPlace } from "./place.js";
import { Playback } from "./playback.js";
import { lacking, Recorded } from "./recorded.js";
import { indexAt } from "./run.js";
import { Nav } from "./shell/nav.js";
import { Tasks } from "./shell/tasks.js";
import { Time } from "./shell/time.js";
import { Top } from "./shell/top.js";
import { VIEWS } from "./shell/views.js";
import { applyTheme, followSystem } from "./theme.js";
import { h, render } from "./ui.js";

/** @param {string} view */
const exists = (view) => Object.hasOwn(VIEWS, view);
/** @type {State} */
const state = { view: "map", at: null, speed: 1, playing: false };
/** @type {Run | null} */
let run = null;
/** @type {Run | null} */
let other = null;
let saving = 0, drawing = 0;
keepPlace();

/** Takes the state from the address. */
function read() {
  const { speed } = state;
  for (const key of Object.keys(state)) delete state[key];
  Object.assign(state, address.read(location.hash, exists), { speed });
  applyTheme(state.theme);
}

/** Changes what is shown. `null` removes a choice. @param {{ [choice: string]: any }} changes */
function go(changes) {
  const { view } = state;
  for (const [key, value] of Object.entries(changes))
    if (value == null && key !== "at") delete state[key];
    else state[key] = value;
  clearTimeout(saving);
  if (state.view !== view) history.pushState(null, "", address.write(state)); // so that "back" returns to the view before
  else saving = setTimeout(() => history.replaceState(null, "", address.write(state)), 250); // browsers refuse many changes
  source.choose?.(state);
  draw();
}

/** Draws before the browser shows its next picture, however often it is asked to. */
function draw() {
  if (!drawing) drawing = requestAnimationFrame(drawNow);
}

function drawNow() {
  drawing = 0;
  if (!run?.frames.length) return void ((source.trouble || source.problem) && showProblem(source.trouble?.reason || source.problem));
  if (run.live && state.at != null && state.at > run.last) state.at = null; // a link from before a new start
  const time = run.live && state.at == null ? run.present : Math.max(run.first, Math.min(state.at ?? run.last, run.last));
  // The present is there at once. Without a connection, the note says so.
  for (const each of [run, other]) each?.reach(time).then((came) => came && draw(), () => {});
  learnNames(other ? [run, other] : [run]);
  const index = indexAt(run, time), frame = run.frames[index];
  /** @type {Page} */
  const page = { run, other, runs: source.runs ?? null, problem: source.problem ?? "", index, frame, time, state, go,
    trouble: source.trouble ?? null, host: run.about.hosts.indexOf(state.host ?? ""), can: false };
  page.can = run.live && state.at == null && stateOf(page) === "good"; // the past cannot be changed
  const { main, side } = run.about.lacks?.[state.view] ? lacking : VIEWS[state.view][2];
  document.title = `${run.about.datacenter} · ${VIEWS[state.view][0]}`;
  render(document.getElementById("page"),
    h("div.shell", { class: `view-${state.view}` }, part(Nav, page), part(Top, page), h("div.notes", noteOf(page), part(ActiveFaults, page)),
      h("main", { key: state.view, class: isStale(page) && "stale" }, part(main, page)),
      h("aside", { key: state.view, "aria-label": "Details" }, side && part(side, page), part(WhatIf, page)), Time(page, playback),
      part(Tasks, page), part(Orders, page), part(Menu, page)));
  document.documentElement.dataset.ready = "yes";
}

/** In place of the page while nothing is known. @param {string} [reason] */
function showProblem(reason) {
  document.title = "Fusion";
  render(document.getElementById("page"),
    reason
      ? nothing("This page cannot be shown", reason, "fusion console")
      : nothing("The console server is not responding", "The page will load as soon as it responds. To see what is running:", "fusion status"));
}

/**
 * A part that cannot show what it got does not hide the others.
 * @template T
 * @param {(page: Page) => T} make
 * @param {Page} page
 */
function part(make, page) {
  try {
    return make(page);
  } catch (error) {
    console.error(error);
    return nothing("This section cannot be shown", `${error}`);
  }
}

/** @param {number} step to another host, in the order of the map */
function chooseHost(step) {
  const hosts = run?.about.hosts ?? [], now = hosts.indexOf(state.host ?? "");
  if (hosts.length) go({ host: hosts[now < 0 ? (step > 0 ? 0 : hosts.length - 1) : (now + step + hosts.length) % hosts.length] });
}

const playback = new Playback(state, go, () => run);
/** @param {Run | null} found @param {Run | null} [beside] */
function show(found, beside = null) {
  if (found !== run && found?.replaces) go({ at: null, playing: false, host: null, vm: null, menu: null });
  // Two runs open on their comparison; where one has branched, since their past is the same.
  if (!run && !location.hash && found && beside) Object.assign(state, { view: "runs", at: branchOf(found, beside)?.at ?? null });
  run = found;
  other = beside;
  draw();
}
/** @type {Origin} */
const source = document.documentElement.dataset.source === "live" ? new Live(show) : new Recorded(show);

addEventListener("popstate", () => {
  playback.stop();
  read();
  source.choose?.(state);
  draw();
});
addEventListener("resize", draw);
followSystem(draw);
listen(state, go, playback, chooseHost);
read();
source.choose?.(state);
source.follow().then(draw, (/** @type {unknown} */ error) => showProblem(`${error}`));
