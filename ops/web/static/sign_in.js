// Submits the sign-in code from the URL fragment, which never reaches servers or logs, and clears the address bar.
// The field `automatico` makes the server ask for a button press before it uses a named link.

function enter() {
  const code = decodeURIComponent(location.hash.slice(1));
  if (!code || code === "content") return;
  history.replaceState(null, "", location.pathname + location.search);
  const form = document.getElementById("sign-in");
  form.elements.code.value = code;
  form.append(Object.assign(document.createElement("input"), { type: "hidden", name: "automatico", value: "si" }));
  form.requestSubmit();
}

const kept = JSON.parse(sessionStorage.getItem("form")); // must match forms.js
if (kept) document.getElementById("sign-in").elements.to.value = kept.page;
const oidc = document.getElementById("oidc");
if (kept && oidc) oidc.search = new URLSearchParams({ to: kept.page });
addEventListener("hashchange", enter);
enter();
