// Resubmits a request until its result is known; the transaction id makes this idempotent. The result page replaces
// this one in the browser history.

import { fetched } from "/static/live.js";

const REST_MS = 1000;
const form = document.getElementById("again");

async function ask() {
  try {
    if (!(await fetched(location.href))) return; // redirected to the login page, which returns here
    const answer = await fetch(form.action, { method: "POST", body: new URLSearchParams(new FormData(form)) });
    if (answer.ok && new URL(answer.url).pathname !== location.pathname) return location.replace(answer.url);
  } catch {
    // the server is unreachable; retry after the delay
  }
  setTimeout(ask, REST_MS);
}

setTimeout(ask, REST_MS);
