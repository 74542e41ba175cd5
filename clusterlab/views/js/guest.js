// A guest's page in a shared room, with the cluster view and the current poll. It receives the same messages as a
// notebook widget, but over a WebSocket.

import { channelTo } from "./channel.js";
import clusterView from "./cluster_view.js";
import { html, putText } from "./dom.js";

const RECONNECT_MS = 1500; // the delay before reconnecting
// A screen that fits both the results and the cluster, either side by side or one above the other.
const LARGE_SCREEN = "(min-width: 1000px), (min-width: 700px) and (min-height: 900px)";
const RIGHTS = {
  appearance: "You are watching.",
  vote: "Watch the cluster, and answer questions when they appear.",
  act: "You can inject faults. Click a node to kill it.",
};

function gameRights({ may, game }) {
  if (may === "play") return "You are the player. Everyone can see your moves.";
  return game.player ? `${game.player} is playing.` : "Your teacher will choose a player.";
}

// Return an ID for this browser, which all of its tabs share.
function browser() {
  const fresh = Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join("");
  try {
    localStorage.clusterlabGuest ??= fresh;
    return localStorage.clusterlabGuest;
  } catch {
    return fresh; // storage may be disabled
  }
}

const browserId = browser();
let socket = null;
let over = false;
const send = (content) => {
  if (socket?.readyState === WebSocket.OPEN) socket.send(JSON.stringify(content));
};
const channel = channelTo(send);

const name = html("input", {
  id: "name",
  maxlength: 30,
  autocomplete: "off",
  placeholder: "optional",
  onchange: () => send({ do: "name", name: name.value }),
});
const statusLine = html("p", { class: "cl-room-said", role: "status" });
const announcement = html("p", { class: "cl-spoken", "aria-live": "polite" });
const pollSummary = html("summary", { id: "poll-summary" });
const pollBody = html("div", {});
const poll = html("details", { class: "cl-poll", hidden: true }, pollSummary, pollBody);
const viewElement = html("div", { class: "cl-room-view" });
const nameRow = html("header", {}, html("label", { for: "name", text: "Your name: " }), name);
document.getElementById("clusterlab").append(nameRow, statusLine, announcement, poll, viewElement);

function pollOptions(vote) {
  const options = vote.options.map((option, place) => {
    const onchange = () => send({ do: "vote", option: place, poll: vote.number });
    return html("label", {}, html("input", { type: "radio", name: "option", onchange }), option);
  });
  return [html("div", { role: "radiogroup", "aria-labelledby": pollSummary.id }, ...options)];
}

function pollResults(vote) {
  const most = Math.max(1, ...vote.counts);
  const rows = vote.options.map((option, place) => {
    const isCorrect = place === vote.correct;
    const earlier = vote.earlier.length ? `${vote.earlier[place]} → ` : "";
    return html(
      "li",
      { class: "cl-votes", "data-correct": isCorrect },
      html("span", { text: `${isCorrect ? "✓ Correct: " : ""}${option}${place === vote.chosen ? " (you)" : ""}` }),
      html("b", { text: `${earlier}${vote.counts[place]}` }),
      html("i", { style: `width: ${(100 * vote.counts[place]) / most}%` }),
    );
  });
  const key = vote.earlier.length ? [html("p", { text: "Votes: previous poll → this poll" })] : [];
  return [html("p", { text: vote.asked }), ...key, html("ul", {}, ...rows), html("p", { text: vote.explanation })];
}

// The text that stays visible when the poll is collapsed.
function pollHeadline({ open, asked, options, counts, chosen, correct }) {
  if (open) return asked;
  if (correct !== null) return `${chosen === correct ? "✓ You were right" : "Correct answer"}: ${options[correct]}`;
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (chosen === null) return `Results: ${total} voted`;
  return `Results: ${counts[chosen]} of ${total} chose your answer`;
}

// Rebuild the poll only when it opens, closes or is revealed, so that voting doesn't move the keyboard focus.
let pollPhase = "";
function drawPoll(vote, may) {
  if (!vote) return;
  const phase = JSON.stringify([vote.number, vote.open, vote.correct]);
  if (phase !== pollPhase) {
    pollPhase = phase;
    const hadFocus = pollBody.contains(document.activeElement);
    putText(pollSummary, pollHeadline(vote));
    announcement.textContent = `${vote.open ? `Question ${vote.number}: ` : ""}${pollHeadline(vote)}`;
    pollBody.replaceChildren(...(vote.open ? pollOptions(vote) : pollResults(vote)));
    poll.hidden = false;
    poll.open = vote.open || matchMedia(LARGE_SCREEN).matches;
    if (hadFocus) pollSummary.focus({ preventScroll: true });
    if (vote.open) poll.scrollIntoView({ block: "nearest" });
  }
  for (const [place, radio] of pollBody.querySelectorAll("input").entries()) {
    radio.checked = place === vote.chosen;
    radio.disabled = may === "look";
  }
}

let rights = "";
let guest = "";
let close = null;
function draw() {
  close?.();
  close = clusterView.render({ model: channel, el: viewElement });
}

function handleMessage(content) {
  if (content.type === "room") {
    if (document.activeElement !== name) name.value = content.name;
    guest = content.guest;
    rights = content.game ? gameRights(content) : RIGHTS[content.may];
    putText(statusLine, rights);
    viewElement.classList.toggle("cl-looks-on", content.may !== (content.game ? "play" : "act"));
    drawPoll(content.question, content.may);
    if (!close) draw();
  } else if (content.type === "again") {
    if (close) draw();
  } else if (content.type === "full") {
    over = true;
    putText(statusLine, "This room is full.");
  } else if (content.type === "closed") {
    over = true;
    putText(statusLine, "The room is closed. You can still replay the run.");
    channel.deliver({ type: "stopped" });
  } else {
    // The view shows errors too, but so far down that they would be off screen on a phone.
    if (content.type === "error") putText(statusLine, content.text);
    else if (content.type === "said" && content.text.startsWith(`${guest}: `)) putText(statusLine, rights);
    channel.deliver(content);
  }
}

function connect() {
  socket = new WebSocket(`${location.href.replace(/^http/, "ws").replace(/[?#].*/, "")}/socket`);
  socket.onopen = () => {
    send({ do: "hello", browser: browserId });
    if (close) draw();
  };
  socket.onmessage = (event) => handleMessage(JSON.parse(event.data));
  socket.onclose = () => {
    if (over) return;
    putText(statusLine, "The room isn't responding. Reconnecting …");
    setTimeout(connect, RECONNECT_MS);
  };
}
connect();
