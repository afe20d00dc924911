// The request form. Selecting a term reloads the form with its current values, because terms have different rooms.
// Meeting times and weeks are shown as the server parses them, and the count of free rooms follows the form.

import { fetched } from "/static/live.js";

const form = document.querySelector("form.fields");
form?.elements.periodo.addEventListener?.("change", () => {
  form.method = "get";
  form.submit();
});
form?.addEventListener("change", async ({ target }) => {
  const isTime = ["cuando", "semanas"].includes(target.name);
  if (!isTime && !["puestos", "repartir", "necesita", "facultad", "desde", "hasta"].includes(target.name)) return;
  const typed = [...new FormData(form)].filter(([name, value]) => value && name !== "entendido");
  const address = `/pedir?${new URLSearchParams(typed)}`;
  history.replaceState(null, "", address);
  const answer = await fetched(address);
  if (!answer?.ok) return;
  const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
  for (const id of isTime ? ["hours", "free"] : ["free"]) {
    document.getElementById(id).replaceWith(fresh.getElementById(id));
  }
});
