/**
 * Names as views show them: hosts without a domain that all share, and long names with the parts that tell them apart.
 * The state, orders and tables keep full names. `fusion/base/host_names.py` decides which domain is shared.
 * @import { Run } from "./run.js"
 */
import { clusterBoxes, rackBoxes } from "./boxes.js";

/** A whole name with a dot. After a slash it is part of a path or a URL, which must stay valid. */
const DOTTED_WORD = /(?<![\p{L}\p{M}\p{N}_./\\-])[\w-]+(?:\.[\w-]+)+/gu;
/** A character with its marks, which must stay together. */
const CHARACTER = /\P{M}\p{M}*/gu;
/** Characters that are as wide as two Latin letters. */
const WIDE = /[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}\p{sc=Hangul}\uff01-\uff60]/gu;
const MOST_CACHED = 20_000;

/** Tables whose rows have names that views shorten. */
const NAMED = ["volumes", "datastores", "service_specs"];

/** The runs that are shown, and a text that changes with their names. @type {{ runs: Run[], version: string }} */
let known = { runs: [], version: "" };
/** Short names of hosts and of their local datastores, by their full names. @type {Map<string, string>} */
let shortHosts = new Map();
/** All names in their order. They are sorted only once a name is too long. @type {string[] | null} */
let sorted = null;
/** Results of `shorten`, since measuring takes long. @type {Map<string, string>} */
const cache = new Map();

/** Takes the names of the runs that the page shows. @param {Run[]} runs */
export function learnNames(runs) {
  const version = runs.map(({ about, renamings }) => [about.domain, renamings, ...["hosts", "networks", ...NAMED].map((table) => about[table]?.length)]).join();
  const areSame = runs.length === known.runs.length && runs.every((run, i) => run === known.runs[i]);
  if (areSame && version === known.version) return;
  known = { runs, version };
  shortHosts = new Map(runs.flatMap(({ about }) => shortNames(about)));
  sorted = null;
  cache.clear();
}

/** @param {Run["about"]} about @returns {[full: string, short: string][]} */
function shortNames({ domain, hosts, datastores = [] }) {
  if (!domain) return [];
  const all = new Set(hosts), endsWithHost = (/** @type {string} */ name) => [...name.matchAll(/\./g)].some(({ index }) => all.has(name.slice(index + 1)));
  const local = /** @type {{ name: string }[]} */ (datastores).map(({ name }) => name).filter(endsWithHost);
  return [...hosts, ...local].map((name) => [name, name.slice(0, -domain.length - 1)]);
}

/** Returns a text with the hosts in it, and their uplinks, as views show them. @param {string} text */
export function withoutDomain(text) {
  if (!shortHosts.size || !text.includes(".")) return text;
  return text.replace(DOTTED_WORD, (word) => {
    const lastDot = word.lastIndexOf("."), owner = shortHosts.get(word.slice(0, lastDot));
    return shortHosts.get(word) ?? (owner ? owner + word.slice(lastDot) : word);
  });
}

/** Width of a text in Latin letters. @param {string} text */
export const columnsOf = (text) => (text.match(CHARACTER)?.length ?? 0) + (text.match(WIDE)?.length ?? 0);

/** Returns a name that is at most as wide as `most` letters. @param {string} name */
export const short = (name, most = 24) => shorten(name, most, columnsOf, "");

/**
 * Returns a name that is at most `most` wide. It keeps the characters in which it differs from the other names longest.
 * @param {string} name
 * @param {number} most
 * @param {(text: string) => number} widthOf
 * @param {string} font whatever else the result of `widthOf` depends on
 */
export function shorten(name, most, widthOf, font) {
  const key = `${font}|${most | 0}|${name}`, before = cache.get(key);
  if (before !== undefined) return before;
  let text = withoutDomain(name);
  if (widthOf(text) > most) {
    const characters = text.match(CHARACTER) ?? [], kept = byImportance(characters);
    while (kept.length > 1 && widthOf(text) > most) {
      kept.pop();
      text = withGaps(characters, new Set(kept));
    }
  }
  if (cache.size > MOST_CACHED) cache.clear();
  cache.set(key, text);
  return text;
}

/** Joins the `kept` characters. An ellipsis takes the place of two or more others. @param {string[]} characters @param {Set<number>} kept */
function withGaps(characters, kept) {
  const isShown = (/** @type {number} */ at) => at < 0 || at >= characters.length || kept.has(at);
  return characters.map((character, at) => (isShown(at) || (isShown(at - 1) && isShown(at + 1)) ? character : isShown(at - 1) ? "…" : "")).join("");
}

/**
 * Returns the places of all characters: those that tell the name from others, the rest of their words, a number at the
 * end, and then the name from its beginning.
 * @param {string[]} characters
 */
function byImportance(characters) {
  const forks = forksOf(characters).reverse(), last = characters.length - 1;
  const kinds = characters.map((character) => (/\p{N}/u.test(character) ? "digit" : /\p{L}/u.test(character) ? "letter" : ""));
  /** @param {number} at */
  const wordAt = (at) => {
    let [first, end] = [at, at + 1];
    while (kinds[at] && kinds[first - 1] === kinds[at]) first--;
    while (kinds[at] && kinds[end] === kinds[at]) end++;
    return Array.from({ length: end - first }, (_, i) => first + i);
  };
  const numbers = [...forks, last].filter((at) => kinds[at] === "digit");
  return [...new Set([...forks, ...numbers.flatMap(wordAt), ...forks.flatMap(wordAt), ...characters.keys()])];
}

/** Returns the places at which other names that have begun alike go on differently. @param {string[]} characters */
function forksOf(characters) {
  const names = (sorted ??= allNames()), forks = [];
  let [beginning, alike] = ["", names.length];
  for (const [at, character] of characters.entries()) {
    beginning += character;
    const still = placeOf(names, `${beginning}\uffff`) - placeOf(names, beginning);
    if (still < alike) forks.push(at);
    alike = still;
  }
  return forks;
}

function allNames() {
  const names = known.runs.flatMap(({ about }) => {
    const rows = [...NAMED.flatMap((table) => about[table] ?? []), ...(about.networks?.at(-1)?.groups ?? [])];
    return [...about.hosts.map(withoutDomain), ...about.vms, ...rackBoxes(about).names, ...clusterBoxes(about).names,
      ...rows.map(({ name }) => name)];
  });
  return [...new Set(names)].filter(Boolean).sort();
}

/** Returns the number of `names` that are sorted before `text`. @param {string[]} names @param {string} text */
function placeOf(names, text) {
  let [low, high] = [0, names.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (names[middle] < text) low = middle + 1;
    else high = middle;
  }
  return low;
}
