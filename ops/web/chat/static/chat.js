// Main script of a chat page: the group list, unread counts, presence and the message form.

import { element, say } from "./elements.js";
import { forgetTexts, keep, kept } from "./kept.js";
import { markOutsiders } from "./messages.js";
import { ageRooms, showRooms } from "./rooms.js";
import { ask, connect, heardAt } from "./socket.js";
import { add, lastNumber, send, sending, showTalk, toEnd } from "./talk.js";

const NOTICE_MS = 5000;
const NAMED_MAX = 3;
const LENGTH_MAX = 2000; // must match nodes/chat/wire.py

const page = document.getElementById("chat");
const { role, name } = page.dataset;
const [filter, list, others, title, here, messages, write, text, problem, notice, state, over, leave, stop] = [
  "filter", "groups", "others", "group", "here", "messages", "write", "text", "problem", "notice", "state", "over", "leave", "stop",
].map((id) => document.getElementById(id));
const pageTitle = document.title;

let open = null; // the displayed group
let isLoaded = false; // whether its history has been loaded
let own = [];
let every = [];
let present = { members: [], here: [], count: 0 }; // members of the displayed group
let counts = {}; // number of online users in each large group
let silentSince = ""; // time of the last contact, while disconnected
const unread = new Map();

const plain = (text) => text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();

// --- incoming events

const changed = (numbers, change) =>
  Object.fromEntries(Object.entries(numbers).map(([group, number]) => [group, change(group, number)]));

/** Return the number of the last message that the user has read in each of their groups. */
const read = () => kept("read") ?? {};

/** Return the number of the last message that this page has received in each of the user's groups. */
const received = () => changed(read(), (group, number) => lastNumber(group) ?? number);

async function enter() {
  const answer = await ask({ do: "enter", shown: received() });
  if (answer.tipo === "NOT_KNOWN") return; // disconnected; enter() runs again on reconnect
  if (answer.tipo !== "DONE") return tell("silent", answer.why);
  ({ every } = answer);
  own = answer.own;
  showGroups();
  const last = open ?? kept("chosen");
  hearAgain(every.includes(last) ? last : role === "user" && own[0]);
}

function hearAgain(group) {
  silentSince = "";
  tell("live", say("here"));
  if (group) show(group);
}

function hear(frame) {
  switch (frame.tipo) {
    case "MESSAGE":
    case "ADVERT":
      count(frame.group, add(frame));
      break;
    case "ROOMS":
      if (frame.group === open) showRooms(frame);
      break;
    case "GROUPS":
      keep("read", changed(frame.shown, (group, last) => Math.min(read()[group] ?? last, last)));
      if (role === "user") changeGroups(frame.own);
      break;
    case "HERE":
    case "GONE":
      comeOrGo(frame.user, frame.tipo === "HERE");
      break;
    case "PRESENT":
      countPeople(frame.here);
      break;
    case "MISSED":
      hearMissed(frame);
      break;
    case "AWAY":
      fallSilent("away");
      break;
    case "BACK":
      hearAgain(open);
  }
}

/** Add messages sent while this page was closed or offline. `count` is how many of them others wrote, if known. */
function hearMissed({ group, count: all, messages: found }) {
  const lost = all - found.filter(({ author }) => author !== name).length;
  const news = add(...found);
  if (lost) add({ tipo: "MISSED", group, count: lost });
  count(group, news + lost);
}

/** Add `news` messages from other people to a group's unread count, unless the group is in view. */
function count(group, news) {
  markMembers();
  if (group === open && !document.hidden) return markRead();
  if (!news) return;
  unread.set(group, (unread.get(group) ?? 0) + news);
  showGroups();
}

/** Mark the displayed group as read. */
function markRead() {
  if (open in read()) keep("read", { ...read(), [open]: received()[open] });
  if (unread.delete(open)) showGroups();
}

function fallSilent(why) {
  tell("silent", say(why));
  silentSince ||= heardAt;
  showPresent();
}

function disconnected(why) {
  fallSilent(why);
  if (silentSince) ageRooms(silentSince);
  if (why !== "over") return;
  over.hidden = false;
  if (write) write.hidden = true;
}

function tell(kind, what) {
  state.className = `state ${kind}`;
  state.textContent = what;
}

// --- groups

function showGroups() {
  const wanted = plain(filter.value.trim());
  const found = wanted || role !== "user" ? every.filter((group) => plain(group).includes(wanted)) : own;
  const unsent = new Set(sending.filter((one) => one.why && one.group !== open).map((one) => one.group));
  const more = wanted ? [] : [open, ...unsent].filter((group) => group && !found.includes(group));
  const none = found.length || !wanted ? [] : [element("li", "soft", say("no_group"))];
  list.replaceChildren(
    ...[...more, ...found].map((group) => {
      const button = element("button", "", group);
      if (group === open) button.setAttribute("aria-current", "true");
      if (unread.get(group)) button.append(element("span", "unread", String(unread.get(group))));
      if (unsent.has(group)) button.append(element("span", "error", say("unsent")));
      button.onclick = () => {
        filter.value = "";
        page.dataset.shows = "talk";
        show(group);
        toEnd();
      };
      const item = element("li");
      item.append(button);
      return item;
    }),
    ...none,
  );
  const news = [...unread.values()].reduce((sum, one) => sum + one, 0);
  document.title = news ? `(${news}) ${pageTitle}` : pageTitle;
  others.querySelector(".unread").textContent = news || "";
}

/** Update the page after the user was added to or removed from a group. */
function changeGroups(groups) {
  const joined = groups.filter((group) => !own.includes(group));
  const left = own.filter((group) => !groups.includes(group));
  if (!joined.length && !left.length) return;
  if (joined.length && own.length) inform(say("joined", { groups: joined.join(", ") }));
  if (left.length) inform(say("removed", { groups: left.join(", ") }));
  own = groups;
  showGroups();
  if (joined.includes(open)) {
    isLoaded = false;
    show(open);
  } else showMembers();
}

function showChosen() {
  list.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest" });
}

/** Display a group, or refresh it after a reconnect. */
async function show(group) {
  let notes = []; // the censor's notes, each with its message
  if (role === "censor") {
    if (open && open !== group) await ask({ do: "leave" });
    const shown = group in read() ? { [group]: received()[group] } : {};
    const answer = await ask({ do: "follow", group, shown });
    if (answer.tipo !== "DONE") return inform(answer.why);
    stop.hidden = false;
    ({ notes } = answer);
  }
  if (!document.hidden) unread.delete(group);
  page.dataset.shows ??= "talk";
  if (group !== open) {
    open = group;
    isLoaded = false;
    keep("chosen", group);
    title.textContent = group;
    endNotice();
    showRooms();
    showTalk(group);
    if (write) {
      write.hidden = false;
      text.value = kept(`draft:${group}`) ?? "";
      problem.textContent = "";
    }
  }
  showGroups();
  showChosen();
  showMembers();
  const answer = await ask({ do: "show", group, earlier: !isLoaded });
  if (group !== open) return;
  if (answer.tipo !== "DONE") return silentSince || inform(answer.why);
  isLoaded = true;
  add(...notes, ...(answer.messages ?? []));
  count(group, 0);
}

// --- presence

async function showMembers() {
  present = { members: [], here: [], count: 0 };
  if (role === "user" && own.includes(open)) {
    const group = open;
    const answer = await ask({ do: "members", group });
    if (answer.tipo !== "DONE" || group !== open) return;
    present = answer;
    markMembers();
  }
  showPresent();
}

/** Mark messages from non-members, unless the group is too large for its member list to be complete. */
function markMembers() {
  if (present.count && present.members.length === present.count) markOutsiders(messages, present.members);
}

function showPresent() {
  if (!open) return;
  if (silentSince) here.textContent = say("unknown", { clock: silentSince });
  else if (role === "censor") here.textContent = say("following");
  else if (!own.includes(open)) here.textContent = role === "user" ? say("stranger") : "";
  else if (open in counts) here.textContent = say("many_present", { here: counts[open], count: present.count });
  else here.textContent = say("present", { here: present.here.join(", "), count: present.count });
}

const came = new Set();
const went = new Set();
let crowd = 0; // change in the online count of a large group, whose users are not announced by name
let noticed; // timer that clears the notice

function comeOrGo(user, isHere) {
  if (!present.members.includes(user)) return; // the event concerns another group
  present.here = present.here.filter((one) => one !== user).concat(isHere ? [user] : []);
  showPresent();
  if (user === name) return;
  (isHere ? went : came).delete(user);
  (isHere ? came : went).add(user);
  informOfPeople();
}

function countPeople(now) {
  const more = (now[open] ?? 0) - (counts[open] ?? now[open] ?? 0);
  counts = now;
  showPresent();
  crowd += more;
  if (more) informOfPeople();
}

/** Show one notice for everyone who has arrived or left since the notice appeared. */
function informOfPeople() {
  const parts = [[came, "arrived", "many_arrived"], [went, "left", "many_left"]].flatMap(([users, one, many]) =>
    users.size > NAMED_MAX ? say(many, { count: users.size }) : [...users].map((user) => say(one, { user })),
  );
  if (crowd) parts.push(say(crowd > 0 ? "many_arrived" : "many_left", { count: Math.abs(crowd) }));
  inform(parts.join(" · "));
}

function inform(what) {
  notice.textContent = what;
  clearTimeout(noticed);
  noticed = setTimeout(endNotice, NOTICE_MS);
}

function endNotice() {
  notice.textContent = "";
  came.clear();
  went.clear();
  crowd = 0;
}

// --- writing

if (write) {
  write.onsubmit = (event) => {
    event.preventDefault();
    const typed = text.value.trim();
    const { length } = [...typed];
    problem.textContent = length > LENGTH_MAX ? say("too_long", { length, most: LENGTH_MAX }) : "";
    text.focus();
    if (!length || length > LENGTH_MAX) return;
    text.value = ""; // clear now: further typing belongs to the next message
    keep(`draft:${open}`);
    send(open, typed);
  };
  text.oninput = () => keep(`draft:${open}`, text.value);
  text.onkeydown = (event) => {
    if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
    event.preventDefault();
    write.requestSubmit();
  };
}

// --- page controls

filter.oninput = showGroups;
filter.onkeydown = ({ key }) => {
  if (key === "Enter") list.querySelector("button")?.click();
};
others.onclick = () => {
  page.dataset.shows = "groups";
  showChosen();
};
over.querySelector("button").onclick = () => location.reload();
document.onvisibilitychange = () => {
  if (!document.hidden) markRead();
};
if (stop) {
  stop.onclick = async () => {
    const answer = await ask({ do: "leave" });
    if (answer.tipo !== "DONE") return inform(answer.why);
    keep("chosen");
    location.reload();
  };
}
if (leave) {
  leave.onsubmit = async (event) => {
    event.preventDefault();
    forgetTexts();
    if (role !== "advertiser") await ask({ do: "leave" });
    leave.submit();
  };
}
connect(enter, hear, disconnected);
