// The panel above the messages that shows the room schedule of the group's program, ongoing classes first.

import { element, say } from "./elements.js";

const panel = document.getElementById("rooms");
const [title, days] = panel.querySelectorAll("h2, div");
const small = matchMedia("(max-height: 540px)"); // such as a phone whose keyboard is open
let term = "";

/** Show a schedule built by ops/web/chat/program_schedule.py, or hide the panel if there is none. */
export function showRooms(rooms) {
  panel.hidden = !rooms;
  if (!rooms) return days.replaceChildren();
  ({ term } = rooms);
  title.textContent = say("rooms", rooms);
  const isOpen = days.querySelector("details")?.open ?? false;
  days.replaceChildren(...rooms.now.map(dayOf));
  if (!rooms.now.length) days.append(element("p", "soft", say("no_rooms")));
  if (rooms.later.length) {
    const later = element("details");
    later.open = isOpen;
    later.append(element("summary", "", say("other_classes")), ...rooms.later.map(dayOf));
    days.append(later);
  }
}

/** Mark the schedule as stale, last updated at `clock`. */
export function ageRooms(clock) {
  title.textContent = say("rooms_then", { clock, term });
}

/** Collapse the panel in a short window, to leave space for the messages. */
function fit() {
  panel.open = !small.matches;
}

small.onchange = fit;
fit();

function dayOf([name, lines]) {
  const day = element("div", "day");
  const list = element("ul");
  for (const [times, rooms, group] of lines) {
    const line = element("li");
    if (times) line.append(element("span", "num", times), " ");
    line.append(element("b", "", rooms));
    if (group) line.append(" ", element("span", "soft", group));
    list.append(line);
  }
  day.append(element("h3", "", name), list);
  return day;
}
