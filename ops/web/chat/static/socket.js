// The chat page's WebSocket: requests with their replies, and pushed events.

import { leadsAway } from "/static/session.js";
import { say } from "./elements.js";

const OVER = 4001; // must match ops/web/chat/websocket_session.py
const LOAD_ANEW = 4000; // must match ops/web/sessions.py
const TRY_LATER = 1013; // must match ops/web/chat/app.py
const LOST = 1006;
const AGAIN_MS = 1000;
const LOOK_MS = 1500;
const SILENT_LOOKS = 3; // counts checks, not time, because browsers throttle timers in hidden pages

const waiting = new Map();
let socket;
let asked = 0;
let silent = 0; // liveness checks since the last frame from the server

export let heardAt = ""; // the latest server time received

/** Send a request. Resolves to the reply, whose `tipo` is DONE, FAILED or NOT_KNOWN. */
export function ask(what) {
  const id = (asked += 1);
  return new Promise((resolve) => {
    if (socket.readyState !== WebSocket.OPEN) return resolve({ tipo: "FAILED", why: say("not_sent") });
    waiting.set(id, resolve);
    socket.send(JSON.stringify({ id, ...what }));
  });
}

/** Connect, and reconnect automatically. Calls `onOpen` on each connect, `hear` with each event, and `onClose` with
 * the reason for a disconnect: "away", "full", or "over" if the session has ended. */
export function connect(onOpen, hear, onClose) {
  let pause = 0; // timer for the next reconnect

  function open() {
    clearTimeout(pause);
    pause = silent = 0;
    socket = new WebSocket(`${location.origin.replace("http", "ws")}${location.pathname}vivo`);
    let wasOpen = false;
    socket.onopen = () => {
      wasOpen = true;
      onOpen();
    };
    socket.onmessage = ({ data }) => {
      silent = 0;
      const frame = JSON.parse(data);
      heardAt = frame.clock ?? heardAt;
      if (!frame.id) return hear(frame);
      waiting.get(frame.id)?.(frame);
      waiting.delete(frame.id);
    };
    socket.onclose = async ({ code }) => {
      socket.onclose = socket.onmessage = null;
      socket.close();
      for (const resolve of waiting.values()) resolve({ tipo: "NOT_KNOWN", why: say("not_known") });
      waiting.clear();
      if (code === LOAD_ANEW || (!wasOpen && (await mustSignIn()))) return location.reload();
      onClose(code === OVER ? "over" : code === TRY_LATER ? "full" : "away");
      if (code !== OVER) pause = setTimeout(open, AGAIN_MS);
    };
  }

  /** Treat the connection as lost. Browsers take a minute or more to notice a dead connection. */
  const giveUp = () => socket.onclose?.({ code: LOST });

  function look() {
    if (socket.readyState !== WebSocket.OPEN) return;
    if (silent === SILENT_LOOKS) return giveUp();
    if (silent) ask({ do: "answer" });
    silent += 1;
  }

  open();
  setInterval(look, LOOK_MS);
  addEventListener("offline", giveUp);
  for (const event of ["online", "visibilitychange"]) addEventListener(event, () => pause && open());
}

/** Return whether the user must sign in, which is one reason for a proxy to refuse the WebSocket. */
async function mustSignIn() {
  try {
    return leadsAway(await fetch(location.pathname, { redirect: "manual" }));
  } catch {
    return false;
  }
}
