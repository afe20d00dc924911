// A long list of rooms to tick: a search field narrows it, and it is one Tab stop, within which the arrow keys move.

const list = document.getElementById("room-checkboxes");
const search = document.getElementById("find-room");
const controls = [...list.querySelectorAll("input, button")];
const STEPS = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 };

const shownControls = () => controls.filter((control) => !control.closest("[hidden]"));
const simplify = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();

function setTabStop(stop) {
  for (const control of controls) control.tabIndex = control === stop ? 0 : -1;
}

function showMatchingRooms() {
  const words = simplify(search.value).split(/\s+/);
  for (const building of list.querySelectorAll("fieldset")) {
    const name = building.querySelector("legend").textContent;
    for (const room of building.querySelectorAll("input")) {
      const text = simplify(`${name} ${room.value}`);
      room.closest("label").hidden = !words.every((word) => text.includes(word));
    }
    building.hidden = !building.querySelector("label:not([hidden])");
    // The button would also tick the rooms that the search hides.
    building.querySelector("[data-all]").hidden = Boolean(building.querySelector("label[hidden]"));
  }
  const [first] = shownControls();
  document.getElementById("no-room-found").textContent = first ? "" : search.dataset.none;
  setTabStop(first);
}

list.addEventListener("focusin", (event) => setTabStop(event.target));
list.addEventListener("keydown", (event) => {
  const step = STEPS[event.key];
  if (!step || event.altKey || event.metaKey) return;
  event.preventDefault();
  const shown = shownControls();
  shown.at((shown.indexOf(event.target) + step) % shown.length).focus();
});
search.addEventListener("input", showMatchingRooms);
search.addEventListener("keydown", (event) => {
  if (event.key === "Enter") event.preventDefault(); // it would preview the rooms that are ticked so far
});
document.getElementById("room-search").hidden = false;
showMatchingRooms();
