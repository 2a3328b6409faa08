/** Light or dark: what the address asks for, else what was chosen here before, else what the system has. */
const KEY = "fusion-theme", system = matchMedia("(prefers-color-scheme: light)");
/** @type {string | undefined} */
let asked;

export const isLight = () => document.documentElement.dataset.theme === "light";

/** @param {string} [wanted] by the address */
export function applyTheme(wanted = asked) {
  asked = wanted;
  const theme = [wanted, remembered()].find((name) => name === "light" || name === "dark");
  document.documentElement.dataset.theme = theme ?? (system.matches ? "light" : "dark");
}

/** Remembers a choice only where it differs from the system, so that the page follows the system otherwise. */
export function switchTheme() {
  const wanted = isLight() ? "dark" : "light";
  asked = undefined;
  try {
    if ((wanted === "light") === system.matches) localStorage.removeItem(KEY);
    else localStorage.setItem(KEY, wanted);
    applyTheme();
  } catch { // browsers can refuse to store anything
    applyTheme(wanted);
  }
}

function remembered() {
  try {
    return localStorage.getItem(KEY);
  } catch {
    return null;
  }
}

/** @param {() => void} changed */
export const followSystem = (changed) =>
  system.addEventListener("change", () => {
    applyTheme();
    changed();
  });
