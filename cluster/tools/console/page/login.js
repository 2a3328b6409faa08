/** Login of a user. Afterwards the page opens with the view and second of the address. */
import { takePlace } from "./place.js";

const form = /** @type {HTMLFormElement} */ (document.getElementById("login")),
  problem = /** @type {HTMLElement} */ (document.getElementById("problem"));
document.documentElement.dataset.theme = matchMedia("(prefers-color-scheme: light)").matches ? "light" : "dark";
if (location.protocol === "https:") document.getElementById("token")?.remove(); // beyond loopback, there is none
if (location.pathname.endsWith("/login.html")) present(); // opened by a user who is logged in
else if (!location.search) {
  const place = takePlace();
  if (place && place !== location.pathname) leave(place);
}

/** Names the present user, who can leave or become another one. */
async function present() {
  const answer = await fetch("session"), part = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
  if (!answer.ok) return;
  part("title").textContent = `Logged in as ${(await answer.json()).user}`;
  document.getElementById("token")?.remove();
  part("present").hidden = false;
  part("back").addEventListener("click", () => leave("./"));
  part("out").addEventListener("click", async () => {
    await fetch("logout", { method: "POST" });
    leave("/");
  });
}

/** Shows the page, or the login, without a token that did not fit. @param {string} path */
function leave(path) {
  history.replaceState(null, "", `${path}${location.hash}`);
  location.reload();
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const button = /** @type {HTMLButtonElement} */ (form.querySelector("button"));
  button.disabled = true;
  problem.textContent = "";
  try {
    const answer = await fetch("login", { method: "POST", body: JSON.stringify(Object.fromEntries(new FormData(form))) });
    if (answer.ok) return leave((await answer.json()).page);
    problem.textContent = sentence((await answer.json()).problem);
  } catch {
    problem.textContent = "The server is not responding. Try again in a moment.";
  }
  button.disabled = false;
  /** @type {HTMLInputElement} */ (form.elements.namedItem("password")).select();
});

/** @param {string} text */
const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`;
