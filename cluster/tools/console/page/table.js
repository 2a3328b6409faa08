/**
 * A table that sorts and filters. Rows are numbers, and only those of one page become elements.
 * @import { Page } from "./types.js"
 * @import { Child } from "./ui.js"
 *
 * `value` is what a column sorts by; rows without one come last. A `minor` column is left out on phones.
 * @typedef {{ id: string, title: string, value: (row: number) => string | number | undefined, cell?: (row: number) => Child,
 *   right?: boolean, minor?: boolean }} Column
 *
 * `text` is what the filter searches, and `usual` the order at first, such as `name`, or `-time` for the largest first.
 * @typedef {{ what: string, rows: number[], columns: Column[], usual: string, text: (row: number) => string,
 *   choose: (row: number) => void, chosen?: (row: number) => boolean }} List
 */
import { number, plural } from "./format.js";
import { h } from "./ui.js";

const PAGE = 100;
const ZEROS = "0000000000";

/** @type {Map<string, string>} */
const keys = new Map();

/** A text that sorts as people expect: web-9 before web-10, and 10.0.0.9 before 10.0.0.10. @param {string} text */
function natural(text) {
  if (text.length > 64) return text.toLowerCase(); // a sentence
  let key = keys.get(text);
  if (key === undefined) {
    if (keys.size > 100_000) keys.clear();
    keys.set(text, key = text.toLowerCase().replace(/\d+/g, (digits) => ZEROS.slice(digits.length) + digits));
  }
  return key;
}

/** The rows that have all words of `filter`, in the order of a column. @param {List} list @param {string} filter @param {Column} column @param {boolean} down */
export function arranged({ rows, text }, filter, column, down) {
  const words = filter.normalize().toLowerCase().split(/\s+/).filter(Boolean), sign = down ? -1 : 1;
  /** @type {{ row: number, key: string | number }[]} */
  const known = [];
  /** @type {number[]} */
  const unknown = [];
  for (const row of rows) {
    if (words.length) {
      const all = text(row).toLowerCase();
      if (!words.every((word) => all.includes(word))) continue;
    }
    const value = column.value(row);
    if (value === undefined || value === "") unknown.push(row);
    else known.push({ row, key: typeof value === "string" ? natural(value) : value });
  }
  known.sort((a, b) => sign * (a.key < b.key ? -1 : a.key > b.key ? 1 : a.row - b.row));
  return known.map(({ row }) => row).concat(unknown);
}

/** @param {Page} page @param {List} list @param {Child} beside the filter */
export function Table({ state, go }, list, beside) {
  const { what, columns, rows } = list, columnOf = (/** @type {string} */ sort) => columns.find(({ id }) => id === sort.replace(/^-/, ""));
  const sort = columnOf(state.sort ?? "") ? state.sort : list.usual, column = columnOf(sort) ?? columns[0], down = sort.startsWith("-");
  const found = arranged(list, state.filter ?? "", column, down), pages = Math.max(1, Math.ceil(found.length / PAGE)),
    at = Math.min(pages, Math.max(1, Math.floor(Number(state.page)) || 1)), classOf = (/** @type {Column} */ { id, right, minor }) => `of-${id}${right ? " right" : ""}${minor ? " minor" : ""}`;
  const turn = (/** @type {number} */ to, /** @type {string} */ label, /** @type {string} */ sign) =>
    h("button.button", { "aria-label": label, disabled: to < 1 || to > pages, onclick: () => go({ page: to }) }, sign);
  return [
    h("div.tools", beside,
      h("input", { id: "filter", type: "search", placeholder: "Filter", "aria-label": `Filter ${what}s`, autocomplete: "off", spellcheck: "false",
        value: state.filter ?? "", oninput: (/** @type {any} */ event) => go({ filter: event.target.value || null, page: null }) }),
      h("span.quiet.push", { role: "status" }, `${found.length < rows.length ? `${number(found.length)} of ` : ""}${plural(rows.length, what)}`),
      pages > 1 && h("span.pages", turn(at - 1, "Previous page", "‹"), `${at} / ${number(pages)}`, turn(at + 1, "Next page", "›"))),
    h("div.card.listing", h("table.table",
      h("thead", h("tr", columns.map((each) =>
        h("th", { key: each.id, scope: "col", class: classOf(each), "aria-sort": each === column && (down ? "descending" : "ascending") },
          h("button", { onclick: () => go({ sort: `${(each === column ? !down : each.right) ? "-" : ""}${each.id}`, page: null }) }, each.title))))),
      h("tbody", found.slice((at - 1) * PAGE, at * PAGE).map((row) =>
        h("tr", { class: list.chosen?.(row) && "on", onclick: () => list.choose(row) }, columns.map((each, i) => {
          const content = each.cell ? each.cell(row) : each.value(row);
          return h("td", { class: classOf(each) }, i ? content : h("button.link", content)); // a button, so that keys reach the row
        }))))),
      !found.length && h("p.quiet", rows.length ? `No ${what}s match the filter.` : `No ${what}s at this time.`)),
  ];
}
