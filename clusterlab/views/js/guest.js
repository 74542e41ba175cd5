// The pages of a shared room: a guest's phone, the projector, and the teacher's private page. The server decides what
// each of them may see and do. A saved moment and a handout have no server.

import { drawHandout } from "./room/handout.js";
import { Moment } from "./room/moment.js";
import { Phone } from "./room/phone.js";
import { Presenter } from "./room/presenter.js";
import { Screen } from "./room/screen.js";
import { urlInRoom } from "./room/slide.js";
import { Notice } from "./room/status.js";

const RECONNECT_MS = 1500;
const REOPEN_MS = 2500; // after the room was closed, because it may open again with the same code
const PROBE_MS = 10000;
const NO_WEBSOCKETS =
  "This page has loaded, but its WebSocket can't connect. A proxy or a firewall may block WebSockets, so tell your " +
  "teacher, or try another network.";
// Sending it later could skip a step, because people repeat a press that seems to do nothing.
const UNSENT = "That had no effect, because this page wasn't connected to the room. Try again.";
const AUTOMATIC = ["ready", "bye", "ack", "values", "position"]; // the requests that a view makes by itself

const main = document.getElementById("clusterlab");
const { reader } = main.dataset;
const isProjector = ["moment", "handout"].includes(reader) || new URLSearchParams(location.search).has("screen");
const kind = isProjector ? "projector" : reader;
document.body.dataset.page = kind;

const notice = new Notice(document.body);
let page = null;
let socket = null;
let ending = "";
let hasConnected = false;
function send(content) {
  if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify(content));
  else if (content && !AUTOMATIC.includes(content.do)) notice.show(UNSENT);
}

const ENDINGS = {
  closed: "The room is closed.",
  replaced: "The room is open in another tab. Reload this page to continue here.",
  full: "",
};

function connect() {
  socket = new WebSocket(`${location.origin.replace(/^http/, "ws")}${urlInRoom("socket")}`);
  socket.onopen = () => {
    ending = "";
    hasConnected = true;
    page.greet();
  };
  socket.onmessage = (event) => {
    const content = JSON.parse(event.data);
    if (!(content.type in ENDINGS)) return page.receive(content);
    ending = content.type;
    page.receive({ type: "stopped" });
    page.disconnected(content.text ?? ENDINGS[ending]);
  };
  socket.onclose = () => {
    if (ending && ending !== "closed") return;
    if (!ending) page.disconnected(hasConnected ? "The room isn't responding. Reconnecting …" : NO_WEBSOCKETS);
    setTimeout(connect, (ending ? REOPEN_MS : RECONNECT_MS) * (0.5 + Math.random()));
  };
}

if (reader === "moment") page = new Moment(main);
else if (reader === "handout") drawHandout(main);
else {
  page = new { projector: Screen, teacher: Presenter, guest: Phone }[kind](main, send, notice);
  // A phone that has been asleep notices a broken connection only when it sends something.
  setInterval(() => send(null), PROBE_MS);
  document.addEventListener("visibilitychange", () => send(null));
  connect();
}
