// Submits the sign-in code from the URL fragment, which never reaches servers or logs, and clears the address bar.
// The field `automatico` makes the server ask for a button press before it uses a named link.

const form = document.getElementById("sign-in");

function returnTo(address) {
  form.elements.to.value = address;
  const oidc = document.getElementById("oidc");
  if (oidc) oidc.search = new URLSearchParams({ to: address });
}

function enter() {
  const fragment = decodeURIComponent(location.hash.slice(1));
  if (!fragment || fragment === "content") return;
  // The redirect from another page keeps the fragment of a link to its section. Codes have capital letters.
  const origin = new URLSearchParams(location.search).get("to");
  if (origin && fragment === fragment.toLowerCase()) {
    if (!kept) returnTo(origin + location.hash);
    return;
  }
  history.replaceState(null, "", location.pathname + location.search);
  form.elements.code.value = fragment;
  form.append(Object.assign(document.createElement("input"), { type: "hidden", name: "automatico", value: "si" }));
  form.requestSubmit();
}

const kept = JSON.parse(sessionStorage.getItem("form")); // must match forms.js
if (kept) returnTo(kept.page);
addEventListener("hashchange", enter);
enter();
