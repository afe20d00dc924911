// Chat state saved in localStorage. Each item has its own key, so that open windows do not overwrite each other.

const place = `chat:${document.getElementById("chat").dataset.name}:`;

export const kept = (what) => JSON.parse(localStorage.getItem(place + what));

/** Save a value, or remove the item if the value is empty. */
export function keep(what, value) {
  if (value) localStorage.setItem(place + what, JSON.stringify(value));
  else localStorage.removeItem(place + what);
}

const keysOf = (kind) => Object.keys(localStorage).filter((key) => key.startsWith(`${place}${kind}:`));

/** Return all saved values of a kind, sorted by key. */
export const keptOf = (kind) => keysOf(kind).sort().map((key) => JSON.parse(localStorage.getItem(key)));

/** Delete drafts and unsent messages, so that the next person at this computer cannot read them. */
export function forgetTexts() {
  for (const key of [...keysOf("draft"), ...keysOf("sending")]) localStorage.removeItem(key);
}
