// The event slider: shows the room map as of the selected event while the user drags it.

import { fetched, replaceContent } from "/static/live.js";

const slider = document.querySelector("#time input");
const moment = document.getElementById("moment");
const shown = () => moment.querySelector(".steps").dataset;
let isShowing = false;

function addressOf(seq) {
  const url = new URL(location.href);
  url.searchParams.set("evento", seq);
  url.hash = "";
  return url;
}

/** Fetch the map for the slider's position, one request at a time, skipping positions passed in the meantime. */
async function show() {
  if (isShowing) return;
  isShowing = true;
  while (shown().seq !== slider.value) {
    const address = addressOf(slider.value);
    const answer = await fetched(address);
    if (!answer?.ok) break;
    const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
    replaceContent(moment, fresh.getElementById("moment"));
    history.replaceState(null, "", address);
  }
  isShowing = false;
}

/** Update the slider's range and position after the page content has changed. */
function follow() {
  slider.max = shown().last;
  if (!isShowing) slider.value = shown().seq;
  slider.setAttribute("aria-valuetext", document.getElementById("place").textContent);
}

function go(event) {
  const link = event.target.closest("a[href^='/registro?'][href*='evento=']");
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  slider.value = new URL(link.href).searchParams.get("evento");
  show();
}

if (slider) {
  slider.addEventListener("input", show);
  moment.addEventListener("click", go);
  document.getElementById("events").addEventListener("click", (event) => {
    go(event);
    if (event.defaultPrevented) slider.scrollIntoView({ block: "center" });
  });
  new MutationObserver(follow).observe(moment, { childList: true });
}
