// The request form. Selecting a term reloads the form with its current values, because terms have different rooms.
// Meeting times and weeks are shown as the server parses them.

import { fetched } from "/static/live.js";

const form = document.querySelector("form.fields");
form?.elements.periodo.addEventListener?.("change", () => {
  form.method = "get";
  form.submit();
});
form?.addEventListener("change", async ({ target }) => {
  if (!["cuando", "semanas"].includes(target.name)) return;
  const typed = [...new FormData(form)].filter(([name, value]) => value && name !== "entendido");
  const address = `/pedir?${new URLSearchParams(typed)}`;
  history.replaceState(null, "", address);
  const answer = await fetched(address);
  if (!answer?.ok) return;
  const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
  for (const id of ["hours", "free"]) document.getElementById(id).replaceWith(fresh.getElementById(id));
});
