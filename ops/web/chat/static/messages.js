// Renders messages. Message text is never parsed as HTML; links are built as DOM elements.

import { element, say } from "./elements.js";

export const ANNOUNCER = "aulario"; // the bot that posts to every group; must match ops/chat/bootstrap.py
const LINK = /https?:\/\/[^\s<>"]+[^\s<>".,;:!?)\]}'»”]/gu;

/** Return a message's element. `name` is the current user's name; `parts` are appended below the text. */
export function drawn(message, name, ...parts) {
  const isNotice = message.author === ANNOUNCER;
  const kind = isNotice ? "announced" : message.tipo === "ADVERT" ? "advert" : message.author === name ? "own" : "";
  const item = element("div", kind);
  item.dataset.author = message.author;
  const by = element("p", "by");
  const author = element("b", "", isNotice ? say("announced") : message.author);
  author.dir = "auto";
  by.append(author, ` ${message.clock}`);
  if (message.tipo === "ADVERT") by.append(` · ${say("advert")}`);
  item.append(by, textOf(message.text), ...parts);
  return item;
}

function textOf(text) {
  const said = element("p", "said");
  said.dir = "auto"; // Arabic and Hebrew run from right to left
  let end = 0;
  for (const { 0: address, index } of text.matchAll(LINK)) {
    const link = element("a", "", address);
    link.href = address;
    link.target = "_blank";
    link.rel = "noopener noreferrer";
    said.append(text.slice(end, index), link);
    end = index + address.length;
  }
  said.append(text.slice(end));
  return said;
}

/** Mark messages whose authors are not members of the displayed group. */
export function markOutsiders(messages, members) {
  for (const item of messages.querySelectorAll("[data-author]:not(.advert)")) {
    const isOutside = ![ANNOUNCER, ...members].includes(item.dataset.author);
    const mark = item.querySelector(".outside");
    if (isOutside && !mark) item.querySelector(".by").append(element("span", "outside", ` · ${say("outside")}`));
    if (!isOutside) mark?.remove();
  }
}

/** Return a button that opens a censor's note form. `keep(note)` saves the note and resolves to a status text. */
export function noteButton(keep) {
  const button = element("button", "link", say("note"));
  button.onclick = () => {
    const form = element("form", "note");
    const label = element("label", "", say("note_label"));
    const input = element("input");
    input.required = true;
    label.append(input);
    const cancel = element("button", "", say("cancel"));
    cancel.type = "button";
    cancel.onclick = () => form.replaceWith(noteButton(keep));
    form.append(label, element("button", "main", say("keep")), cancel);
    form.onsubmit = async (event) => {
      event.preventDefault();
      form.replaceWith(element("p", "told", await keep(input.value)));
    };
    form.onkeydown = ({ key }) => {
      if (key === "Escape") cancel.click();
    };
    button.replaceWith(form);
    input.focus();
  };
  return button;
}
