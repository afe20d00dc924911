// Remembers a student's timetable in the browser, and carries it into every search.
//
// Only a button changes what is remembered, so that a look at a week neither adds nor loses a class.

const KEY = "aulario-timetable";
// What the cookie is known to hold: missing until the cookie has been read, and UNKNOWN during a change.
const MIRROR_KEY = "aulario-timetable-mirror";
const UNKNOWN = "unknown";
const COOKIE_ROUTE = "/horario/guardado";
const SECTIONS_MAX = 20; // must match ops/web/views/timetable_address.py

const search = document.querySelector(".site-search");
const ownLink = document.getElementById("my-timetable");
const keepLink = document.getElementById("keep");
const sectionList = document.getElementById("sections");
const shown = sectionsIn(location.search);
// An older timetable may have the shown class under its name, whereas links have its key.
const aliases = [...shown, ...JSON.parse(sectionList?.dataset.aliases ?? "[]")];

function sectionsIn(query) {
  return [...new Set(new URLSearchParams(query).getAll("grupo").filter(Boolean))];
}

const toQuery = (sections) => new URLSearchParams(sections.map((section) => ["grupo", section]));
const remembered = () => sectionsIn(localStorage.getItem(KEY) ?? "");
const isShown = (sections) => sections.length === shown.length && sections.every((name) => shown.includes(name));

function withSections(address, sections) {
  const url = new URL(address);
  url.searchParams.delete("grupo");
  for (const section of sections) url.searchParams.append("grupo", section);
  return url.href;
}

function remember(sections) {
  if (sections.length <= SECTIONS_MAX) localStorage.setItem(KEY, `?${toQuery(sections)}`);
}

function update() {
  const own = remembered();
  if (keepLink) {
    const isOneClass = shown.length === 1;
    keepLink.hidden = isOneClass ? own.some((section) => aliases.includes(section)) : isShown(own);
    keepLink.href = withSections(keepLink.href, isOneClass ? [...own, ...shown] : shown);
  }
  // The results' links would otherwise add to an older timetable, as after the Back button.
  if (document.getElementById("classes") && !isShown(own)) location.replace(withSections(location.href, own));
  ownLink.href = withSections(ownLink.href, own);
  ownLink.hidden = !own.length || (sectionList !== null && isShown(own));
  if (own.length) document.getElementById("timetable-hint")?.remove();
  for (const field of search.querySelectorAll("[name=grupo]")) field.remove();
  for (const value of own) {
    search.append(Object.assign(document.createElement("input"), { type: "hidden", name: "grupo", value }));
  }
}

function rememberChoice({ target, button }) {
  const link = target.closest(".add-class, .remove-class, #keep");
  if (!link || button > 1) return; // the right button only opens a menu
  if (!link.matches(".remove-class")) {
    remember(sectionsIn(link.search));
    return;
  }
  if (shown.length === 1) remember(remembered().filter((section) => !aliases.includes(section)));
  else if (isShown(remembered())) remember(sectionsIn(link.search));
  // The cookie must not restore the class, even if the next page never loads.
  synchronizeCookie();
}

// Safari deletes the storage after a week without a visit, but keeps a cookie that the server has set.
async function synchronizeCookie() {
  try {
    if (localStorage.getItem(KEY) === null || localStorage.getItem(MIRROR_KEY) === null) await restoreFromCookie();
    await writeCookie();
  } catch {} // the next page tries again
}

async function restoreFromCookie() {
  const saved = await (await fetch(COOKIE_ROUTE)).json();
  // The student may have added a class before the cookie could be read.
  remember([...new Set([...saved, ...remembered()])]);
  localStorage.setItem(MIRROR_KEY, toQuery(saved));
  update();
}

async function writeCookie() {
  const body = toQuery(remembered());
  if (localStorage.getItem(MIRROR_KEY) === String(body)) return;
  localStorage.setItem(MIRROR_KEY, UNKNOWN);
  const response = await fetch(COOKIE_ROUTE, { method: "POST", body, keepalive: true });
  if (response.status === 204) localStorage.setItem(MIRROR_KEY, body);
}

// A browser may deny access to its storage. The pages then work as they do without scripts.
function hasStorage() {
  try {
    localStorage.setItem(KEY + "-test", "");
    localStorage.removeItem(KEY + "-test");
    return true;
  } catch {
    return false;
  }
}

if (hasStorage()) {
  addEventListener("click", rememberChoice);
  addEventListener("auxclick", rememberChoice);
  addEventListener("storage", ({ key }) => key === KEY && update()); // another tab has changed the timetable
  addEventListener("pageshow", ({ persisted }) => persisted && update());
  update();
  synchronizeCookie();
}
