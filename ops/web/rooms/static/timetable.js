// Remembers a student's timetable in the browser, and carries it into every search.
//
// Only adding or removing a class changes what is remembered, so that a look at another week loses nothing.

const KEY = "aulario-timetable";
const SECTIONS_MAX = 20; // must match ops/web/views/timetable_address.py

const search = document.querySelector(".site-search");
const ownLink = document.getElementById("my-timetable");
const keepLink = document.getElementById("keep");
const isTimetablePage = document.getElementById("sections") !== null;
const shown = sectionsIn(location.href);

function sectionsIn(address) {
  return [...new Set(new URL(address).searchParams.getAll("grupo").filter(Boolean))];
}

function withSections(address, sections) {
  const url = new URL(address);
  url.searchParams.delete("grupo");
  for (const section of sections) url.searchParams.append("grupo", section);
  return url.href;
}

// A browser may deny access to its storage. The pages then work as they do without scripts.
function remembered() {
  try {
    return sectionsIn(new URL(localStorage.getItem(KEY) ?? "?", location.href));
  } catch {
    return [];
  }
}

function remember(sections) {
  try {
    if (sections.length <= SECTIONS_MAX) localStorage.setItem(KEY, new URL(withSections(ownLink.href, sections)).search);
  } catch {}
}

const isShown = (sections) => sections.length === shown.length && sections.every((name) => shown.includes(name));

function update() {
  if (isTimetablePage && shown.length > 1 && !remembered().length) remember(shown);
  const own = remembered();
  if (keepLink) {
    keepLink.hidden = isShown(own);
    keepLink.href = withSections(keepLink.href, shown.length > 1 ? shown : new Set([...own, ...shown]));
  }
  if (!own.length) return;
  // The results' links would otherwise add to an older timetable, as after the Back button.
  if (document.getElementById("classes") && !isShown(own)) location.replace(withSections(location.href, own));
  ownLink.href = withSections(ownLink.href, own);
  ownLink.hidden = isTimetablePage && isShown(own);
  document.getElementById("timetable-hint")?.remove();
  for (const field of search.querySelectorAll("[name=grupo]")) field.remove();
  for (const value of own) {
    search.append(Object.assign(document.createElement("input"), { type: "hidden", name: "grupo", value }));
  }
}

function rememberChoice({ target, button }) {
  const link = target.closest(".add-class, .remove-class, #keep");
  if (!link || button > 1) return; // the right button only opens a menu
  if (!link.matches(".remove-class") || isShown(remembered())) remember(sectionsIn(link.href));
}

addEventListener("click", rememberChoice);
addEventListener("auxclick", rememberChoice);
addEventListener("storage", update); // another tab has changed the timetable
addEventListener("pageshow", ({ persisted }) => persisted && update());
update();
