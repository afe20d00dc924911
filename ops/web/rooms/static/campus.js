// The room map: applies live updates, filters rooms as the user types, and shows the selected room in a side panel.

import { fetched, on } from "/static/live.js";

const TYPING_MS = 200;

const plan = document.getElementById("plan");
const filter = document.getElementById("filter");
const when = filter.elements.cuando;
const words = JSON.parse(plan.dataset.words);
const language = document.documentElement.lang;
const plain = (text) => text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
const cells = () => [...plan.querySelectorAll("a.room")];
const chosen = () => plan.querySelector("[aria-current]");

// --- Live updates

on("campus", (change) => {
  if (change.about !== plan.dataset.live) return true;
  if (!("hasBegun" in plan.dataset)) return false; // the term may have opened with different rooms
  if (plan.dataset.version !== String(change.version)) return false; // more than the rooms' states has changed
  const all = cells();
  let at = 0;
  let isChosenNew = false;
  for (const [length, state, isMobile, owner] of change.runs) {
    for (const cell of all.slice(at, at + length)) isChosenNew = draw(cell, state, isMobile, owner) || isChosenNew;
    at += length;
  }
  find();
  if (isSearching()) showSummary();
  else document.getElementById("summary").innerHTML = change.summary[language];
  if (isChosenNew) show("detail");
  return true;
});

/** Update a room's state. Return true if it is the selected room and its state changed. */
function draw(cell, state, isMobile, owner) {
  const kind = cell.classList.contains("lab") ? "lab" : "classroom";
  const looks = ["room", kind, state, isMobile ? "mobile" : ""].join(" ").trim();
  const id = cell.title.split(", ")[0];
  const called = words.states[isMobile && state === "taken" ? "mobile" : state];
  const title = [id, words.kinds[kind], called, owner, cell.dataset.has].filter(Boolean).join(", ");
  if (cell.title === title && cell.className.replace(" away", "") === looks) return false;
  cell.className = looks;
  cell.title = title;
  return cell === chosen();
}

/** Update the number of matching rooms in each state, and of free ones in each building. */
function count(fitting) {
  for (const key of filter.querySelectorAll("[data-state]")) {
    const alike = fitting.filter((cell) => cell.classList.contains(key.dataset.state));
    key.querySelector("b").textContent = alike.length.toLocaleString(language);
  }
  for (const building of plan.querySelectorAll(".building")) {
    const free = fitting.filter((cell) => cell.classList.contains("free") && building.contains(cell)).length;
    const text = words.left[{ 0: "none", 1: "one" }[free]] ?? words.left.other;
    building.querySelector(".left").textContent = text.replace("{count}", free);
  }
}

// --- Search

function find() {
  const wanted = plain(filter.elements.q.value.trim());
  const state = filter.querySelector("[aria-current]")?.dataset.state ?? "";
  const seats = Number(filter.elements.puestos.value);
  const fitting = [];
  for (const building of plan.querySelectorAll(".building")) {
    const name = building.querySelector("h2").textContent;
    for (const cell of building.querySelectorAll("a.room")) {
      const fits = plain(`${cell.title}, ${name}`).includes(wanted) && Number(cell.dataset.seats) >= seats;
      if (fits) fitting.push(cell);
      cell.classList.toggle("away", !fits || (state && !cell.classList.contains(state)));
    }
  }
  count(fitting);
  keepAddress({ q: filter.elements.q.value.trim(), estado: state, puestos: seats || "" });
}

const isSearching = () => Boolean(filter.elements.q.value.trim() || Number(filter.elements.puestos.value));

let pause;

/** Refresh the headline for the current search once the user stops typing. */
function showSummary() {
  clearTimeout(pause);
  pause = setTimeout(() => show("summary").catch(() => {}), TYPING_MS); // the top bar reports connection errors
}

function keepAddress(values) {
  const url = withValues(location.href, { ...values, vista: filter.elements.vista?.value });
  if (url !== location.href) {
    history.replaceState(null, "", url);
    showSummary();
  }
  for (const link of document.querySelectorAll("a.found")) link.href = withValues(link.href, values);
}

function withValues(address, values) {
  const url = new URL(address);
  for (const [name, value] of Object.entries(values)) {
    if (value) url.searchParams.set(name, value);
    else url.searchParams.delete(name);
  }
  return url.href;
}

let whenPause;

/** Show the rooms at the typed times. Incomplete times change nothing; they are reported when the field is left. */
async function showWhen() {
  const cuando = when.value.trim();
  const answer = await fetched(withValues(location.href, { cuando, vista: "mapa" }));
  if (!answer?.ok) return;
  const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
  if (cuando !== when.value.trim() || fresh.getElementById("unclear")) return;
  document.getElementById("unclear")?.remove();
  for (const name of ["aria-invalid", "aria-describedby"]) when.removeAttribute(name);
  for (const key of filter.querySelectorAll("[data-state]")) key.remove();
  when.after(...fresh.querySelectorAll("#filter [data-state]"));
  plan.toggleAttribute("data-has-begun", fresh.getElementById("plan").hasAttribute("data-has-begun"));
  for (const id of ["plan", "summary", "detail"]) {
    document.getElementById(id).replaceChildren(...fresh.getElementById(id).childNodes);
  }
  keepAddress({ cuando });
}

filter.addEventListener("input", find);
filter.elements.periodo?.addEventListener("change", () => filter.submit());
when.addEventListener("input", () => {
  clearTimeout(whenPause);
  whenPause = setTimeout(() => showWhen().catch(() => {}), TYPING_MS);
});
when.addEventListener("change", () => {
  const isShown = when.value.trim() === (new URL(location.href).searchParams.get("cuando") ?? "");
  if (!isShown) filter.submit();
});
filter.addEventListener("submit", (event) => {
  if (document.activeElement === when) return;
  event.preventDefault();
  const found = cells().filter((cell) => !cell.classList.contains("away"));
  if (found.length) choose(found[0]);
});
filter.addEventListener("click", (event) => {
  const key = event.target.closest("[data-state]");
  if (!key) return;
  event.preventDefault();
  const was = filter.querySelector("[aria-current]");
  was?.removeAttribute("aria-current");
  if (key !== was) key.setAttribute("aria-current", "true");
  find();
});

// --- Selection. The map is a single tab stop, and the arrow keys move between rooms.

function choose(cell) {
  mark(cell);
  history.pushState(null, "", withRoom(cell));
  show("summary", "detail");
}

function withRoom(cell) {
  const url = new URL(location.href);
  url.searchParams.set("aula", new URL(cell.href).searchParams.get("aula"));
  return url;
}

function mark(cell) {
  chosen()?.removeAttribute("aria-current");
  cell?.setAttribute("aria-current", "true");
  stop(cell ?? cells()[0]);
}

function stop(cell) {
  for (const other of plan.querySelectorAll('a.room:not([tabindex="-1"])')) other.tabIndex = -1;
  cell.tabIndex = 0;
}

/** Fetch the current URL and replace the content of the elements with these ids. */
async function show(...ids) {
  const address = location.href;
  const answer = await fetched(address);
  if (!answer) return;
  const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
  if (address !== location.href) return;
  for (const id of ids) {
    const next = fresh.getElementById(id);
    if (next) document.getElementById(id).replaceChildren(...next.childNodes);
  }
}

plan.addEventListener("click", (event) => {
  const cell = event.target.closest("a.room");
  if (!cell || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  choose(cell);
});

plan.addEventListener("keydown", (event) => {
  const cell = event.target.closest("a.room");
  const isBrowsers = event.altKey || event.ctrlKey || event.metaKey; // leave shortcuts such as Alt+Left alone
  const next = cell && !isBrowsers && neighbour(cell, event.key);
  if (!next) return;
  event.preventDefault();
  stop(next);
  next.focus();
});

function neighbour(cell, key) {
  const all = cells();
  const at = all.indexOf(cell);
  if (key === "ArrowRight") return all[at + 1];
  if (key === "ArrowLeft") return all[at - 1];
  if (key === "Home") return all[0];
  if (key === "End") return all.at(-1);
  if (key !== "ArrowDown" && key !== "ArrowUp") return null;
  const here = cell.getBoundingClientRect();
  const way = key === "ArrowDown" ? 1 : -1;
  let best = null;
  for (let place = at + way; all[place]; place += way) {
    const there = all[place].getBoundingClientRect();
    const rows = way * (there.top - here.top);
    if (rows < 1) continue;
    if (best && rows > best.rows) break;
    const aside = Math.abs(there.left - here.left);
    if (!best || aside < best.aside) best = { cell: all[place], rows, aside };
  }
  return best?.cell;
}

addEventListener("popstate", () => {
  const asked = new URL(location.href).searchParams;
  const id = asked.get("aula");
  if (when.value.trim() !== (asked.get("cuando") ?? "")) {
    when.value = asked.get("cuando") ?? "";
    showWhen().catch(() => {});
  }
  filter.elements.q.value = asked.get("q") ?? "";
  filter.elements.puestos.value = asked.get("puestos") ?? "";
  find();
  mark(cells().find((cell) => new URL(cell.href).searchParams.get("aula") === id));
  show("summary", "detail");
});
new MutationObserver(() => {
  find();
  mark(chosen());
}).observe(plan, { childList: true });
mark(chosen());
