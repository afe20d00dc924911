// A choice in the table of columns counts only once the file is read again. Confirming a preview with unapplied choices
// would ignore them, so it shows a new preview instead.

const isChanged = (form) =>
  [...form.querySelectorAll("option")].some((option) => option.defaultSelected && !option.selected) ||
  [...form.querySelectorAll("input[type=text]")].some((input) => input.value !== input.defaultValue);

function applyChoicesFirst(event) {
  const choices = document.querySelector("#values form");
  if (event.target.id !== "send" || !choices || !isChanged(choices)) return;
  event.preventDefault();
  event.stopPropagation();
  choices.requestSubmit();
}

document.addEventListener("submit", applyChoicesFirst, { capture: true }); // before forms.js submits the form
