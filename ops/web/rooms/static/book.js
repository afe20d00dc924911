// The booking form. Without this script, a button updates the free rooms; with it, every change does.

import { fetched } from "/static/live.js";

const DELAY_MS = 250;
const PRIVATE = ["contacto", "nota"]; // never in a URL, which proxies log
const WITHOUT_EFFECT = ["titulo", "clase", "aula", "aulas", "ocupadas", ...PRIVATE];

const form = document.getElementById("booking");
const { desde: start, hasta: end, ultimo: until, ultimo_propuesto: proposedUntil } = form.elements;
let previousStart = start.valueAsNumber;
let timer = 0;
let hasChosenRooms = new URLSearchParams(location.search).has("aulas"); // as opposed to the proposed ones

const isInAddress = (name) => !PRIVATE.includes(name) && (name !== "aulas" || hasChosenRooms);
const fields = () => [...new FormData(form)].filter(([name, value]) => value && isInAddress(name));
const address = () => `/pedir/aula?${new URLSearchParams(fields())}`;

/** Update the heading, the errors and, unless the user is choosing among them, the rooms. */
async function refresh({ keepsRooms }) {
  const requested = address();
  history.replaceState(null, "", requested);
  const answer = await fetched(requested).catch(() => null);
  if (!answer?.ok) return;
  const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
  if (address() !== requested) return refresh({ keepsRooms }); // the form changed during the fetch
  document.title = fresh.title;
  document.getElementById("heading").replaceWith(fresh.getElementById("heading"));
  if (keepsRooms) return showTakenDates(fresh);
  showErrors(fresh);
  const rooms = document.getElementById("rooms");
  const hadFocus = rooms.contains(document.activeElement);
  followTerm(fresh.forms.booking.elements);
  rooms.replaceWith(fresh.getElementById("rooms"));
  if (hadFocus) (form.querySelector("#rooms :checked") ?? form.querySelector("#rooms input, #rooms button"))?.focus();
  const status = form.querySelector("#rooms .note") ?? document.getElementById("count");
  document.getElementById("announcement").textContent = status?.textContent ?? "";
}

/** Ask about the dates on which the chosen room is taken, unless the user is answering that question. */
function showTakenDates(fresh) {
  const question = document.getElementById("taken-dates");
  const freshQuestion = fresh.getElementById("taken-dates");
  if (!question || !freshQuestion || question.contains(document.activeElement)) return;
  question.replaceWith(freshQuestion);
  document.getElementById("announcement").textContent = freshQuestion.querySelector("legend")?.textContent ?? "";
}

/** Take over the values that depend on the term of the chosen dates, or on the class. */
function followTerm(fresh) {
  form.elements.periodo.value = fresh.periodo.value;
  if (proposedUntil.value) until.value = proposedUntil.value = fresh.ultimo_propuesto.value;
  if (!fresh.clase) return;
  form.elements.clase.list.replaceWith(fresh.clase.list);
  if (fresh.clase.value) form.elements.facultad.value ||= fresh.facultad.value;
}

function showErrors(fresh) {
  for (const input of form.querySelectorAll(".field input")) {
    const freshInput = fresh.getElementById(input.id);
    input.parentElement.className = freshInput.parentElement.className;
    for (const name of ["aria-invalid", "aria-describedby"]) {
      if (freshInput.hasAttribute(name)) input.setAttribute(name, freshInput.getAttribute(name));
      else input.removeAttribute(name);
    }
    document.getElementById(`${input.id}-error`)?.remove();
    const error = fresh.getElementById(`${input.id}-error`);
    if (error) input.after(error);
  }
}

function showTotal() {
  const seats = [...form.querySelectorAll("[name=aulas]:checked")].map((box) => Number(box.dataset.seats));
  form.querySelector("#total b").textContent = seats.reduce((sum, count) => sum + count, 0);
}

/** Move the end along with the start, so that the duration stays. */
function keepDuration() {
  const shift = start.valueAsNumber - previousStart;
  if (shift && end.value) end.valueAsNumber += shift;
  if (start.value) previousStart = start.valueAsNumber;
}

document.getElementById("refresh").hidden = true;
// Half of a class's name is no error yet.
form.elements.clase?.addEventListener("change", () => refresh({ keepsRooms: false }));
form.addEventListener("input", ({ target }) => {
  if (target === start) keepDuration();
  if (target === until) proposedUntil.value = "";
  if (target.name === "personas" && !hasChosenRooms) {
    // Enter may be pressed before the next proposal arrives.
    for (const box of form.querySelectorAll("[name=aulas]")) box.disabled = true;
  }
  if (target.name === "aulas") {
    hasChosenRooms = true;
    showTotal();
  }
  if (["aula", "aulas", "ocupadas"].includes(target.name)) {
    form.querySelector("#rooms .note")?.remove();
    form.querySelector("#rooms .unavailable")?.remove();
    refresh({ keepsRooms: true });
  }
  if (WITHOUT_EFFECT.includes(target.name)) return;
  clearTimeout(timer);
  timer = setTimeout(() => refresh({ keepsRooms: false }), DELAY_MS);
});
