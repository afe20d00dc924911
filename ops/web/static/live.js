// Keeps an open page up to date, and shows in the header how current it is.
//
// An element with an id and data-live="KIND/" or "KIND/NAME" is refetched when a matching change arrives.
// A hidden page waits until it is shown, and many open pages take turns (see ops/web/live_updates.py).
// A page with data-each-second is polled while it is visible, for data that has no live updates.
// A page with data-expires exists only in the server's memory, and is replaced by the error page once it is gone.
// A page script can apply changes itself with on("KIND", change => …); `change` holds the new state.

import { hasText, isSubmitting } from "/static/forms.js";
import { leadsAway } from "/static/session.js";

const SILENT_MS = 2500;
const RECONNECT_MS = { least: 250, most: 2000 };
const LOAD_ANEW = 4000; // must match ops/web/sessions.py
const REST_MS = 1000;
const SHARED = { "Aulario-Refresh": "1" }; // must match ops/web/shared_refreshes.py

const words = JSON.parse(document.body.dataset.words);
const line = document.getElementById("live");
const handlers = new Map();

let place = document.body.dataset.place;
let state = null;
let heardMs = 0;
let pauseMs = RECONNECT_MS.least;
let isFetching = false;
let isWanted = false;
let needsOwn = false; // whether the next fetch must not be a shared rendering
let isOutdated = false; // whether a change still has to be fetched
let isOver = false; // whether the session has ended

/** Call `handler` for every change of that kind. If it returns false, the affected elements are refetched. */
export function on(kind, handler) {
  handlers.set(kind, handler);
}

function connect() {
  const socket = new WebSocket(`${location.origin.replace("http", "ws")}/vivo?from=${place}`);
  let wasOpen = false;
  socket.onopen = () => {
    wasOpen = true;
  };
  socket.onmessage = ({ data }) => hear(JSON.parse(data));
  socket.onclose = ({ code }) => {
    if (code === LOAD_ANEW && !isOver) pauseMs = RECONNECT_MS.least; // the server is reachable
    if (code === LOAD_ANEW || !wasOpen) fetchAnew(); // a proxy refuses WebSockets after sign-out
    setTimeout(connect, pauseMs);
    pauseMs = Math.min(2 * pauseMs, RECONNECT_MS.most);
  };
}

function hear(frame) {
  ({ place, state } = frame);
  heardMs = performance.now();
  isOver = false;
  pauseMs = RECONNECT_MS.least;
  tell();
  for (const change of frame.changes) {
    const handler = handlers.get(change.about.split("/")[0]);
    if (handler && !change.many && !document.hidden && handler(change)) continue;
    isOutdated ||= regions().some((region) => concerns(region.dataset.live, change));
  }
  const turn = hash(document.documentElement.lang + location.pathname + location.search) % frame.turns;
  if (isOutdated && !document.hidden && turn === frame.turn) fetchAnew({ mayShare: true });
}

function concerns(wanted, { about, range }) {
  if (wanted === about) return true;
  if (wanted.endsWith("/")) return about.startsWith(wanted);
  if (!about.endsWith("/") || !wanted.startsWith(about)) return false;
  const number = Number(wanted.slice(about.length));
  return !range || (range[0] <= number && number <= range[1]);
}

function tell() {
  if (!line || (!state && !isOver)) return;
  const now = isOver || performance.now() - heardMs > SILENT_MS ? "silent" : state.is;
  line.className = `state ${now}`;
  const text = isOver ? words.over : words[now].replace("{clock}", state.clock).replace("{read}", state.read);
  if (line.textContent !== text) line.textContent = text;
}

const regions = () => [...document.querySelectorAll("[data-live][id]")];
const isPolled = () => document.querySelector("[data-each-second]") !== null;
const hash = (text) => [...text].reduce((sum, character) => (31 * sum + character.charCodeAt(0)) % 65521, 0);
const rest = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Fetch an address and return the response. If it redirects, for example to the sign-in page, return null and navigate
 * there, unless the page has unsubmitted input. */
export async function fetched(address, headers = {}) {
  const answer = await fetch(address, { redirect: "manual", headers });
  if (!leadsAway(answer)) return answer;
  isOver = true;
  tell();
  if (!hasText()) location.assign(String(address).split("#")[0]);
  return null;
}

/** Refetch the page and replace every live element, preserving the focus and any input outside those elements. With
 * `mayShare`, the server may answer with a rendering that it made for another viewer since the last change. */
async function fetchAnew({ mayShare = false } = {}) {
  isOutdated = false;
  isWanted = true;
  needsOwn ||= !mayShare;
  if (isFetching) return;
  isFetching = true;
  while (isWanted) {
    const headers = needsOwn || isPolled() ? {} : SHARED;
    isWanted = needsOwn = false;
    try {
      const address = location.href;
      const answer = await fetched(address, headers);
      const isGone = answer?.status === 404;
      const page = (answer?.ok || isGone) && new DOMParser().parseFromString(await answer.text(), "text/html");
      if (location.href !== address) isWanted = true; // the address changed during the fetch
      else if (isSubmitting()) isWanted = true;
      else if (isGone) showGone(page);
      else if (page) replace(page);
    } catch {
      isWanted = needsOwn = true; // server unreachable: retry after the pause
    }
    await rest(REST_MS);
  }
  isFetching = false;
}

/** Handle a page that no longer exists. `fresh` is the error page. */
function showGone(fresh) {
  place = fresh.body.dataset.place ?? place; // the server refuses a WebSocket that keeps an outdated place
  const notice = fresh.querySelector("main");
  if (notice && document.querySelector("[data-expires]")) document.querySelector("main").replaceWith(notice);
}

function replace(fresh) {
  place = fresh.body.dataset.place;
  for (const region of regions()) {
    const next = fresh.getElementById(region.id);
    // The same address now shows another view, as /aulas does after a term's first request for the whole week.
    if (!next && "reloadIfGone" in region.dataset) location.reload();
    if (!next || region.outerHTML === next.outerHTML) continue;
    for (const { name, value } of next.attributes) region.setAttribute(name, value);
    replaceContent(region, next);
  }
}

/** Give `region` the content of `next`. Elements with an id keep their focus, folded sections stay open, and
 * fields with data-keep keep what the user entered. */
export function replaceContent(region, next) {
  const focused = region.contains(document.activeElement) ? document.activeElement.id : "";
  const unfolded = [...region.querySelectorAll("details[id][open]")].map((section) => section.id);
  const kept = [...region.querySelectorAll("[id][data-keep]")];
  region.replaceChildren(...next.childNodes);
  for (const field of kept) document.getElementById(field.id)?.replaceWith(field);
  for (const id of unfolded) document.getElementById(id)?.setAttribute("open", "");
  if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
}

if (line) connect(); // a requester's pages have no live updates
setInterval(tell, 500);
setInterval(() => document.hidden || !isPolled() || fetchAnew(), REST_MS);
document.addEventListener("visibilitychange", () => document.hidden || !isOutdated || fetchAnew());
