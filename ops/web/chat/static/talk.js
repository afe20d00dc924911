// The displayed group's messages, followed by the user's pending outgoing messages.

import { element, say } from "./elements.js";
import { keep, kept, keptOf } from "./kept.js";
import { ANNOUNCER, drawn, noteButton } from "./messages.js";
import { ask } from "./socket.js";

const AT_END_PX = 60;

const { role, name } = document.getElementById("chat").dataset;
const [view, messages, newer] = ["view", "messages", "newer"].map((id) => document.getElementById(id));
const items = new WeakMap(); // the element of each message
const said = []; // messages of all groups, sorted by number within each group
let shown = null; // the displayed group

export let sending = keptOf("sending"); // outgoing messages that have not been confirmed
for (const one of sending) one.why ??= say("not_known"); // the page was closed before the reply arrived

const isShown = ({ group }) => group === shown;
const isOwn = ({ author }) => author === name;

/** Show a group's messages, scrolled to the newest. */
export function showTalk(group) {
  shown = group;
  messages.replaceChildren(...said.filter(isShown).map(itemOf));
  showSending();
  toEnd();
}

/** Insert messages in order, skipping duplicates. Return the number of new messages from other people. */
export function add(...found) {
  const added = found.filter(place);
  const wasAtEnd = isAtEnd();
  let next = messages.querySelector(".sending");
  for (const one of said.filter(isShown).reverse()) {
    if (added.includes(one)) messages.insertBefore(itemOf(one), next);
    next = items.get(one);
  }
  const here = added.filter(isShown);
  if (wasAtEnd || here.some(isOwn)) toEnd();
  else if (here.length) newer.hidden = false;
  return added.filter((one) => !isOwn(one)).length;
}

/** Return the number of the last message received in a group. */
export const lastNumber = (group) => said.findLast((one) => one.group === group && one.number)?.number;

/** Insert a message into the list. Return false if it is already there. */
function place(message) {
  if (message.number && (isKnown(message) || (isOwn(message) && hasPlace(message)))) return false;
  const next = said.findIndex((one) => one.group === message.group && one.number > message.number);
  said.splice(next < 0 ? said.length : next, 0, message);
  return true;
}

const isKnown = ({ group, number, author }) =>
  said.some((one) => one.number === number && one.group === group && one.author === author);

/** Match the echo of the user's own message to its local copy. Return true if that copy is already in the list;
 * otherwise remove it from the pending messages. */
function hasPlace(message) {
  const isIt = ({ group, text, after }) => group === message.group && text === message.text && message.number > after;
  const underWay = sending.find((one) => isIt(one) && !one.why);
  const confirmed = said.findLast((one) => isIt(one) && isOwn(one) && !one.number);
  if (!underWay && confirmed) {
    Object.assign(confirmed, message);
    return true;
  }
  drop(underWay ?? sending.find(isIt));
  return false;
}

// --- outgoing messages

/** Send a message. It is shown as pending below the others until it is sent or the user dismisses it. */
export function send(group, text) {
  const id = [Date.now(), ...crypto.getRandomValues(new Uint32Array(3))].join("-");
  const one = { id, group, text, after: lastNumber(group) ?? 0 }; // its number will be higher
  sending = [...sending, one];
  attempt(one);
  toEnd();
}

async function attempt(one) {
  delete one.why;
  showSending();
  const { id, group, text, after } = one;
  const { tipo, why, clock, screens } = await ask({ do: "send", group, text, name: id });
  if (!sending.includes(one)) return; // its echo has already arrived
  if (tipo === "DONE") {
    drop(one);
    const comesBack = group in (kept("read") ?? {});
    add({ tipo: role === "user" ? "MESSAGE" : "ADVERT", group, author: name, text, clock, after, ...(!comesBack && { screens }) });
  } else {
    one.why = why;
    showSending();
  }
}

function drop(one) {
  if (!one) return;
  sending = sending.filter((other) => other !== one);
  keep(`sending:${one.id}`);
  showSending();
}

function showSending() {
  for (const one of sending) keep(`sending:${one.id}`, one);
  for (const item of messages.querySelectorAll(".sending")) item.remove();
  messages.append(...sending.filter(isShown).map(sendingItem));
}

function sendingItem(one) {
  const parts = one.why ? [element("p", "error", one.why), again(one), dismiss(one)] : [];
  const item = drawn({ author: name, text: one.text, clock: one.why ? "" : say("sending") }, name, ...parts);
  item.classList.add("sending", ...(one.why ? ["unsure"] : []));
  return item;
}

function again(one) {
  const button = element("button", "", say("again"));
  button.onclick = () => attempt(one);
  return button;
}

function dismiss(one) {
  const button = element("button", "link", say("dismiss"));
  button.onclick = () => drop(one);
  return button;
}

// --- message elements

function itemOf(message) {
  const isLost = message.tipo === "MISSED";
  const item = isLost ? element("p", "told", say("missed", message)) : drawn(message, name, ...partsOf(message));
  items.set(message, item);
  return item;
}

function partsOf(message) {
  if (message.note) return [element("p", "told", say("noted", message))];
  if (role === "censor" && message.author !== ANNOUNCER) {
    const keepNote = async (note) => {
      const { why } = await ask({ ...message, do: "note", note });
      if (!why) message.note = note;
      return why ?? say("noted", { note });
    };
    return [noteButton(keepNote)];
  }
  return "screens" in message ? [element("p", "told", say("screens", message))] : [];
}

// --- scrolling

const isAtEnd = () => view.scrollTop > -AT_END_PX; // scrollTop is 0 at the bottom (column-reverse)

export function toEnd() {
  view.scrollTop = 0;
  newer.hidden = true;
}

newer.onclick = toEnd;
view.onscroll = () => {
  if (isAtEnd()) newer.hidden = true;
};
