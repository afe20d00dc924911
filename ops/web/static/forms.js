// Preserves form input when the session expires. A form is submitted only if the user is still signed in; otherwise the
// page stays open and shows a notice. If the user then signs in from the same window, the form is filled in again
// (except for files) from a copy in sessionStorage.

import { leadsAway } from "/static/session.js";

const STORE = "form"; // must match sign_in.js
const page = location.pathname + location.search;
const content = document.getElementById("content");
const words = JSON.parse(document.body.dataset.words);
let isTyped = false;
let isAsking = false;
let isSending = false;

/** Return whether the page has unsubmitted input. */
export const hasText = () => isTyped;

/** Return whether a form is waiting for the session check. It cannot be submitted if it is replaced meanwhile. */
export const isSubmitting = () => isAsking;

async function isSignedOut() {
  try {
    return leadsAway(await fetch("/sesion", { redirect: "manual" }));
  } catch {
    return false; // server unreachable: submit anyway, and let the browser report the error
  }
}

function keep(form) {
  const fields = [...new FormData(form)].filter(([, value]) => typeof value === "string");
  sessionStorage.setItem(STORE, JSON.stringify({ page, action: form.action, fields }));
}

function fill({ action, fields }) {
  const form = [...document.forms].find((one) => one.action === action);
  for (const field of form?.elements ?? []) {
    const values = fields.filter(([name]) => name === field.name).map(([, value]) => value);
    if (field.type === "checkbox" || field.type === "radio") field.checked = values.includes(field.value);
    else if (field.type !== "file" && values.length) field.value = values[0];
    if (field.value && field.closest("details")) field.closest("details").open = true;
  }
  isTyped = true;
}

function tell(form) {
  document.getElementById("unsent")?.remove();
  const note = document.createElement("div");
  const link = document.createElement("a");
  Object.assign(note, { id: "unsent", className: "note", role: "alert" });
  Object.assign(link, { href: "/", target: "_blank", textContent: words.sign_in });
  note.append(`${words.unsent} `, link);
  form.prepend(note);
  note.scrollIntoView({ block: "center" });
}

content.addEventListener("input", ({ target }) => {
  isTyped ||= target.form?.method === "post";
});

content.addEventListener("submit", async (event) => {
  const { target: form, submitter } = event;
  if (form.method !== "post" || isSending) return;
  event.preventDefault();
  if (isAsking) return;
  isAsking = true;
  if (await isSignedOut()) {
    keep(form);
    tell(form);
  } else {
    sessionStorage.removeItem(STORE);
    isSending = true;
    form.requestSubmit(submitter);
    isSending = false;
  }
  isAsking = false;
});

const kept = JSON.parse(sessionStorage.getItem(STORE));
if (kept?.page === page) {
  sessionStorage.removeItem(STORE);
  fill(kept);
}
