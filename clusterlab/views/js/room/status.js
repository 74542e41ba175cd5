// What a room's page says about the room. A status follows from the room's state alone, and a notice is shown beside it.

import { html, putText } from "../dom.js";
import { letterOf } from "./poll.js";

const NOTICE_MS = 5000;
const SIGNS = { paused: "Paused", past: "In the past" };

// Why a running cluster stands still, or "".
export const signOf = ({ clock }) => SIGNS[clock] ?? "";

function describeFaults({ faults_left, clock }, showsCluster) {
  if (!faults_left) return "You have no faults left. Watch what the others do.";
  const count = `You have ${faults_left} ${faults_left === 1 ? "fault" : "faults"} left.`;
  if (clock === "past") return `${count} Wait for your teacher to return.`;
  return `${count} ${showsCluster ? "Tap a node to kill or restart it." : "Press “Attack the cluster”."}`;
}

// What a guest may do now.
export function statusOf(room, showsCluster) {
  const { may, game, question } = room;
  if (may === "play") return "You are the player. Everyone can see your moves.";
  if (question?.open && may !== "look")
    return question.chosen === null
      ? "Choose an answer."
      : `Your vote for ${letterOf(question.chosen)} is in. You can change it.`;
  if (game) return game.player ? `${game.player} is playing.` : "Your teacher will choose a player.";
  if (may === "act") return describeFaults(room, showsCluster);
  if (may === "look") return "You are watching.";
  return question ? "The vote is closed." : "You have joined. Questions appear here.";
}

// Says for a few seconds why a tap or a key press had no effect.
export class Notice {
  constructor(parent) {
    this.element = parent.appendChild(html("p", { class: "cl-room-notice", role: "alert" }));
  }

  show(text) {
    clearTimeout(this.timer);
    putText(this.element, text);
    if (text) this.timer = setTimeout(() => this.show(""), NOTICE_MS);
  }
}
