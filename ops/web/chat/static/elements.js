// Shared by the chat scripts: translations, and creating elements without parsing text as HTML.

const words = JSON.parse(document.getElementById("chat").dataset.words);

/** Return a translated text with its placeholders filled in. `count` selects the plural form. */
export function say(key, fields = {}) {
  const found = words[key];
  const text = typeof found === "string" ? found : ((fields.count === 1 && found.one) || found.other);
  return text.replace(/{(\w+)}/g, (_, field) => fields[field]);
}

/** Create an element with an optional class and text content. */
export function element(tag, className = "", text = "") {
  const made = document.createElement(tag);
  if (className) made.className = className;
  if (text) made.textContent = text;
  return made;
}
