// A choice in the table of columns counts only once the file is read again. Confirming a preview with unapplied choices
// would ignore them, so it shows a new preview instead. If the table belongs to the form `send`, the server does this.

const isChanged = (table) =>
  [...table.querySelectorAll("option")].some((option) => option.defaultSelected && !option.selected) ||
  [...table.querySelectorAll("input")].some((input) => input.checked || input.value !== input.defaultValue);

// Reading the file again makes a new preview, which must also get the boxes that were ticked but not yet applied.
function unappliedChoices() {
  const fields = new FormData(document.querySelector("#send") ?? undefined);
  for (const { name } of document.querySelectorAll("#values [form=send]")) fields.delete(name); // too long for a URL
  return String(new URLSearchParams(fields));
}

document.addEventListener("formdata", ({ target, formData }) => {
  if (!target.matches("#values form, #warnings, #new-faculties")) return;
  formData.set("pendientes", unappliedChoices());
});

document.addEventListener("click", ({ target }) => {
  const link = target.closest('a[href*="/columnas"]');
  if (!link) return;
  const url = new URL(link.href);
  url.searchParams.set("pendientes", unappliedChoices());
  link.href = url;
});

function applyChoicesFirst(event) {
  const table = document.querySelector("#values");
  const form = table?.querySelector("select")?.form;
  if (!event.target.matches("#send, #new-faculties") || !form || form === event.target || !isChanged(table)) return;
  event.preventDefault();
  event.stopPropagation();
  form.requestSubmit(document.querySelector("#update"));
}

document.addEventListener("submit", applyChoicesFirst, { capture: true }); // before forms.js submits the form
