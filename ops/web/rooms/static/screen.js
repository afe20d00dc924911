// Keeps a corridor screen current for months. It never navigates, because an error page would not refresh itself.
// The server sends the time and decides what is "now". The device only measures how long ago that was.

const TICK_MS = 500;
const REFRESH_MS = 20_000;
const FETCH_TIMEOUT_MS = 10_000;
const OUTDATED_AFTER_MS = 45_000; // one failed refresh, as in a failover, is no reason to warn
const TURN_MS = 10_000;
const SCALE_MIN = 0.2;

const version = new URL(import.meta.url).searchParams.get("v");
const byId = (id) => document.getElementById(id);
const readClocks = () => ({ monotonic: performance.now(), wall: Date.now() });

let received = readClocks();
let attempted = received;
let refreshAfterMs = REFRESH_MS * (0.5 + Math.random() / 2); // screens that start together must not ask together
let isFetching = false;
let hasFailed = false;
let layout = { frame: null, key: "", turns: [] };

// The monotonic clock may stop while the device sleeps, and the wall clock may be set, so this can be too long.
function longestTimeSince(clocks) {
  return Math.max(performance.now() - clocks.monotonic, Date.now() - clocks.wall);
}

function contentAgeMs() {
  return hasFailed ? longestTimeSince(received) : performance.now() - received.monotonic;
}

async function fetchPage() {
  const request = new AbortController();
  const timeout = setTimeout(() => request.abort(), FETCH_TIMEOUT_MS);
  try {
    const response = await fetch(location.href, { signal: request.signal, cache: "no-store", redirect: "error" });
    return new DOMParser().parseFromString(await response.text(), "text/html");
  } catch {
    return null;
  } finally {
    clearTimeout(timeout);
  }
}

async function refresh() {
  isFetching = true;
  attempted = readClocks();
  refreshAfterMs = REFRESH_MS;
  const page = await fetchPage();
  isFetching = false;
  const screen = page?.querySelector("#screen[data-now]");
  hasFailed = !screen;
  if (screen) {
    // A web process that restarted without its cluster does not know since when it is outdated.
    const notice = screen.querySelector("#outdated");
    if (!notice.hasAttribute("data-has-time")) notice.replaceWith(byId("outdated").cloneNode(true));
    byId("screen").replaceWith(screen);
    received = readClocks();
    if (screen.dataset.version !== version) loadNewFiles(page);
  }
  draw();
}

// After an upgrade, the new script stops this one. If a file fails to load, the next refresh tries again.
function loadNewFiles(page) {
  document.querySelector("link[data-loading]")?.remove();
  const oldStyle = document.querySelector("link[rel=stylesheet]");
  const newStyle = document.importNode(page.querySelector("link[rel=stylesheet]"));
  // A browser runs each address of a module only once, and also remembers a failure.
  const script = `${page.querySelector("script").getAttribute("src")}&attempt=${Date.now()}`;
  newStyle.toggleAttribute("data-loading", true);
  newStyle.addEventListener("load", () => {
    newStyle.removeAttribute("data-loading");
    oldStyle.remove();
    import(script).catch(() => {});
  });
  oldStyle.after(newStyle);
}

function draw() {
  const screen = byId("screen");
  const ageMs = contentAgeMs();
  const now = Number(screen.dataset.now) + ageMs;
  const isOutdated = screen.hasAttribute("data-outdated") || (hasFailed && ageMs > OUTDATED_AFTER_MS);
  byId("outdated").hidden = !isOutdated;

  const frames = [...screen.querySelectorAll(".frame")];
  const frame = frames.find((each) => now < Number(each.dataset.end)) ?? frames.at(-1);
  const isExpired = !frame || now >= Number(frame.dataset.end);
  for (const each of frames) each.hidden = each !== frame || now >= Number(each.dataset.dayEnd);
  screen.classList.toggle("is-expired", isExpired);
  setText("clock", isExpired ? "" : timeOfDay(frame, now));
  showTurn(frame, [isOutdated, isExpired, frame?.hidden, innerWidth, innerHeight].join());
}

function timeOfDay(frame, now) {
  const minutes = Number(frame.dataset.minute) + Math.floor((now - Number(frame.dataset.start)) / 60_000);
  return `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, "0")}`;
}

function setText(id, text) {
  if (byId(id).textContent !== text) byId(id).textContent = text;
}

// `key` describes everything else that changes the available space.
function showTurn(frame, key) {
  if (frame !== layout.frame || key !== layout.key) {
    layout = { frame, key, turns: frame && !frame.hidden ? divideIntoTurns(frame) : [] };
  }
  const { turns } = layout;
  const index = Math.floor(performance.now() / TURN_MS) % turns.length;
  setText("turn", turns.length > 1 ? `${index + 1} / ${turns.length}` : "");
  turns.forEach((turn, number) => {
    for (const item of turn.items) item.hidden = number !== index;
    if (number === index) frame.style.setProperty("--scale", turn.scale);
  });
}

// Fills each turn with as many items as fit. If even one item is too tall, its turn gets smaller letters.
function divideIntoTurns(frame) {
  const overflows = () => frame.offsetHeight > byId("frames").clientHeight;
  const waiting = [...frame.querySelectorAll("[data-turn]")];
  const turns = [];
  for (const item of waiting) item.hidden = true;
  do {
    const turn = { items: waiting.splice(0, 1), scale: 1 };
    for (const item of turn.items) item.hidden = false;
    frame.style.setProperty("--scale", turn.scale);
    while (overflows() && turn.scale > SCALE_MIN) {
      turn.scale *= 0.9;
      frame.style.setProperty("--scale", turn.scale);
    }
    while (waiting.length) {
      waiting[0].hidden = false;
      if (overflows()) break;
      turn.items.push(waiting.shift());
    }
    for (const item of [...turn.items, ...waiting.slice(0, 1)]) item.hidden = true;
    turns.push(turn);
  } while (waiting.length);
  return turns;
}

function tick() {
  if (!isFetching && longestTimeSince(attempted) >= refreshAfterMs) refresh();
  draw();
}

dispatchEvent(new Event("screen-script-started"));
const ticks = setInterval(tick, TICK_MS);
addEventListener("screen-script-started", () => clearInterval(ticks), { once: true });
draw();
