// Enhances the day grid and the dated week: filters apply when chosen, the arrow keys move between meetings and free
// slots, and the line for the current time advances.

const schedule = document.getElementById("schedule");
const filter = document.getElementById("day-filter");
const isWide = matchMedia("(min-width: 801px)");

// --- Filters

// Typing a date or stepping through a list fires "change" on every key, so only choices by pointer are submitted.
let isTyping = false;
filter.addEventListener("keydown", () => (isTyping = true));
filter.addEventListener("pointerdown", () => (isTyping = false));
filter.addEventListener("change", ({ target }) => {
  if (!isTyping && target.matches("select, [type=date]") && target.validity.valid) filter.requestSubmit();
});

// --- Keyboard

const LINE = "[data-row], [data-column]";
const linksIn = (element) => [...element.querySelectorAll("a")].filter((link) => link.offsetParent);
let tabStop = null;

/** Make the whole day grid one tab stop. A list keeps its ordinary tab order. */
function setTabStop(link) {
  const grid = schedule.querySelector(".day-grid");
  if (!grid) return;
  tabStop = link ?? document.getElementById(tabStop?.id) ?? grid.querySelector(".is-wanted a") ?? grid.querySelector("a");
  for (const other of grid.querySelectorAll("a")) {
    const tabIndex = !isWide.matches || other === tabStop ? 0 : -1;
    if (other.tabIndex !== tabIndex) other.tabIndex = tabIndex;
  }
}

/** Return the link in `line` that is nearest in time to `link`. */
function nearest(line, link, isRow) {
  const [start, end] = isRow ? ["left", "right"] : ["top", "bottom"];
  const point = link.getBoundingClientRect()[start] + 8;
  const distance = (other) => {
    const box = other.getBoundingClientRect();
    return Math.max(box[start] - point, point - box[end], 0);
  };
  return linksIn(line).sort((one, other) => distance(one) - distance(other))[0];
}

schedule.addEventListener("keydown", (event) => {
  const line = event.target.closest(LINE);
  if (!line || !isWide.matches || event.altKey || event.ctrlKey || event.metaKey || event.shiftKey) return;
  const isRow = "row" in line.dataset;
  const horizontal = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
  const vertical = { ArrowUp: -1, ArrowDown: 1 }[event.key];
  const [along, across] = isRow ? [horizontal, vertical] : [vertical, horizontal];
  if (!along && !across) return;
  event.preventDefault();
  if (along) {
    const links = linksIn(line);
    links[links.indexOf(event.target) + along]?.focus();
  } else {
    const lines = [...schedule.querySelectorAll(LINE)];
    const next = lines[lines.indexOf(line) + across];
    if (next) nearest(next, event.target, isRow)?.focus();
  }
});

schedule.addEventListener("focusin", ({ target }) => target.closest("[data-row]") && setTabStop(target));
isWide.addEventListener("change", () => setTabStop());
document.getElementById("keys")?.removeAttribute("hidden");

// --- The current time

let renderedMs = Date.now();
const advance = () => schedule.style.setProperty("--elapsed", Math.floor((Date.now() - renderedMs) / 60_000));
setInterval(advance, 60_000);

// A live update replaces the content.
new MutationObserver(() => {
  renderedMs = Date.now();
  advance();
  setTabStop();
}).observe(schedule, { childList: true });
setTabStop();
