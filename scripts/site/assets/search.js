// The search field in the header. The index is loaded when the field is first used.
"use strict";

(() => {
  const HITS = 10;
  const assets = new URL(".", document.currentScript.src);
  let loading;

  function element(tag, properties, ...children) {
    const made = Object.assign(document.createElement(tag), properties);
    made.append(...children);
    return made;
  }

  const label = "Search the manual";
  const field = element("input", { type: "search", placeholder: "Search", ariaLabel: label, autocomplete: "off" });
  const note = element("p", { role: "status" });
  const list = element("ol", {});
  const results = element("div", { className: "search-results", hidden: true, tabIndex: -1 }, note, list);
  const form = element("form", { className: "search", role: "search" }, field, results);
  document.querySelector(".md-header__inner").append(form);

  function load() {
    loading ??= new Promise((resolve, reject) => {
      const onload = () => resolve(new Ranking(window.searchIndex));
      document.head.append(element("script", { src: new URL("search-index.js", assets), onload, onerror: reject }));
    });
    return loading;
  }

  function row(hit, ranking) {
    const href = new URL(`../${ranking.index.paths[hit.page]}${hit.anchor && `#${hit.anchor}`}`, assets);
    const title = element("strong", {}, hit.section ? `${hit.title} › ${hit.section}` : hit.title);
    return element("li", {}, element("a", { href }, title, element("span", {}, hit.content)));
  }

  /** Returns the hits, and a note about the words that no page has. */
  function answer(question, ranking) {
    const words = ranking.words(question);
    const hits = ranking.search(question);
    const unknown = words.filter((word) => !ranking.knows(word));
    if (hits.length) {
      const hint = (word, close) => `No page has the word “${word}”${close ? `; did you mean ${close}?` : "."}`;
      return [hits, unknown.map((word) => hint(word, ranking.closest(word))).join(" ")];
    }
    const meant = unknown.map((word) => ranking.closest(word) ?? "").join(" ").trim();
    return meant ? [ranking.search(meant), `Results for “${meant}”`] : [[], "No page has these words."];
  }

  async function show() {
    try {
      const ranking = await load();
      const [hits, text] = answer(field.value, ranking);
      note.textContent = text;
      list.replaceChildren(...hits.slice(0, HITS).map((hit) => row(hit, ranking)));
    } catch {
      loading = undefined;
      note.textContent = "The index of the search could not be loaded.";
    }
    results.hidden = field.value.trim() === "";
  }

  function close() {
    results.hidden = true;
    document.activeElement.blur();
  }

  field.addEventListener("focus", show);
  field.addEventListener("input", show);
  list.addEventListener("click", close);
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    await show();
    list.querySelector("a")?.click();
  });
  form.addEventListener("keydown", (event) => {
    const stops = [field, ...list.querySelectorAll("a")];
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) stops[stops.indexOf(document.activeElement) + step]?.focus();
    if (event.key === "Escape") close();
    if (step || event.key === "Escape") event.preventDefault();
  });
  document.addEventListener("pointerdown", (event) => {
    if (!form.contains(event.target)) results.hidden = true;
  });
  document.addEventListener("keydown", (event) => {
    if (event.key === "/" && event.target !== field) {
      event.preventDefault();
      field.focus();
    }
  });
})();
