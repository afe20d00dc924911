// Room selection in a list: shows the selection, capacity warnings and the number of affected sections,
// and selects whole buildings.

const form = document.querySelector("main form");
const line = document.getElementById("chosen");
const groups = document.getElementById("groups");
const inputs = () => [...form.querySelectorAll(':is([name="elegida"], [name="aula"]):enabled')];

function tell() {
  const chosen = inputs().filter((input) => input.checked && input.value);
  line.textContent = chosen.map((input) => input.dataset.small ?? input.value).join(", ") || line.dataset.none;
  if (!groups) return;
  const there = new Set(chosen.flatMap((input) => input.dataset.groups?.split(" ") ?? []));
  groups.hidden = !there.size;
  groups.querySelector("b").textContent = there.size;
}

for (const button of form.querySelectorAll("[data-all]")) {
  button.hidden = false;
  button.onclick = () => {
    const here = [...button.closest("fieldset").querySelectorAll("input:enabled")];
    const isAll = here.every((input) => input.checked);
    for (const input of here) input.checked = !isAll;
    tell();
  };
}
form.addEventListener("change", tell);
tell();
