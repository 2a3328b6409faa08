/** Path below which this browser has its cookie. Unlike cookies, local storage is separate for each port. */
const KEY = "fusion-place";

/** Keeps the path of the open page, so that the plain address of the server leads back to it. */
export function keepPlace() {
  try {
    if (location.pathname.startsWith("/s/")) localStorage.setItem(KEY, location.pathname);
  } catch { /* the browser allows no storage */ }
}

/** Returns the kept path once: if its cookie no longer opens the page, the login stays. */
export function takePlace() {
  try {
    const place = localStorage.getItem(KEY);
    localStorage.removeItem(KEY);
    return place;
  } catch {
    return null;
  }
}
