// A choice in the table of columns counts only once the file is read again. Confirming a preview with unapplied choices
// would ignore them, so it shows a new preview instead.

const isChanged = (form) =>
  [...form.querySelectorAll("option")].some((option) => option.defaultSelected && !option.selected) ||
  [...form.querySelectorAll("input[type=text]")].some((input) => input.value !== input.defaultValue);

// Reading the file again makes a new preview, which must also get the boxes that were ticked but not yet applied.
let pressedButton = null;

function unappliedChoices() {
  const form = document.querySelector("#send");
  return form ? String(new URLSearchParams(new FormData(form, pressedButton))) : "";
}

document.addEventListener("formdata", ({ target, formData }) => {
  if (!target.matches("#values form, #warnings, #new-faculties")) return;
  formData.set("pendientes", unappliedChoices());
});

document.addEventListener("click", ({ target }) => {
  pressedButton = target.closest("button[form=send]");
  const link = target.closest('a[href*="/columnas"]');
  if (!link) return;
  const url = new URL(link.href);
  url.searchParams.set("pendientes", unappliedChoices());
  link.href = url;
});

function applyChoicesFirst(event) {
  const choices = document.querySelector("#values form");
  if (!event.target.matches("#send, #new-faculties") || !choices || !isChanged(choices)) return;
  event.preventDefault();
  event.stopPropagation();
  choices.requestSubmit();
}

document.addEventListener("submit", applyChoicesFirst, { capture: true }); // before forms.js submits the form
