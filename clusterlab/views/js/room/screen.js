// The projector's screen: a heading, the cluster or a figure, the poll, and the way to join.

import { consumeEvent, html, put, putText } from "../dom.js";
import { reportPosition } from "../position.js";
import { figureHistoryOf } from "../topology/figure_history.js";
import { invitation, optionList, paragraphs, styled } from "./poll.js";
import { SharedView } from "./shared_view.js";
import { drawBody, drawHeading } from "./slide.js";
import { signOf } from "./status.js";

const VIEW_SIZE = [640, 450]; // px; the cluster view is enlarged until one of these just fits
const SIZE_WITH_TABLE = [790, 450]; // with a table of the nodes' votes
const SIZE_BESIDE_POLL = [480, 540];
const [FIT_MIN, FIT_LEGIBLE] = [36, 76]; // percent; legible type is 24 px high on a screen of 1024 x 768
const SAVINGS = ["data-tight", "data-keyless"]; // ways to make room, in order (see screen.css)
// A clicker sends Page Down and Page Up, or arrows. Its third button sends B or a period.
const KEYS = {
  next: ["pagedown", "arrowright", "arrowdown", " "],
  back: ["pageup", "arrowleft", "arrowup"],
  blank: ["b", "."],
  discuss: ["d"],
  again: ["r"],
  fill: ["f", "f5"],
  qr: ["q"],
  choose: [..."123456789"],
};
// While a cluster is running, these keys do what its buttons say. Only Page Down and Page Up leave it.
const CLUSTER_KEYS = {
  " ": (view) => view.play(),
  arrowright: (view) => view.step(1),
  arrowleft: (view) => view.step(-1),
  arrowdown: null,
  arrowup: null,
};
const actionOf = (key) => Object.keys(KEYS).find((name) => KEYS[name].includes(key));

// The key as an American keyboard would name it, unless the user's own layout has put a Latin letter or one of our keys
// there. A clicker knows no layout, so its blank button is always recognized by its position.
function keyOf({ key, code }) {
  const typed = key.toLowerCase();
  const position = code === "Period" ? "." : /^(?:Key|Digit)(.)$/.exec(code)?.[1].toLowerCase();
  const isMeant = actionOf(typed) || (/^[a-z]$/.test(typed) && actionOf(position) !== "blank");
  return isMeant ? typed : position;
}

// Reduce an element's type until its contents fit, and return the percentage of its full size.
function fitText(element, largest = 100) {
  for (let percent = largest; ; percent -= 4) {
    element.style.setProperty("--cl-fit", percent / 100);
    const fits = element.scrollHeight <= element.clientHeight + 1 && element.scrollWidth <= element.clientWidth + 1;
    if (fits || percent <= FIT_MIN) return percent;
  }
}

export class Screen {
  constructor(parent, send) {
    this.send = send;
    this.state = {};
    this.cluster = new SharedView(send, () => Boolean(this.state.controls));
    for (const part of ["body", "poll", "caption", "qr", "link", "count"])
      this[part] = html("div", { class: `cl-screen-${part}` });
    this.body.classList.add("cl-slide");
    this.heading = html("h2");
    this.sign = html("b", { class: "cl-clock-sign" });
    this.closeUp = html("div", { class: "cl-close-up" });
    this.place = html("div", { class: "cl-screen-cluster" }, this.cluster.element);
    this.largeQr = html("div", { class: "cl-screen-invite" });
    this.main = html("div", { class: "cl-screen-main" }, this.place, this.body, this.poll, this.largeQr);
    this.element = html(
      "div",
      { class: "cl-screen" },
      html("header", {}, this.heading, this.link, html("div", {}, this.sign, this.count), this.qr),
      this.caption,
      this.main,
    );
    parent.append(html("div", { class: "cl-screen-frame" }, this.element));
    const resized = new ResizeObserver(() => this.fit());
    for (const part of [this.place, this.element, this.largeQr]) resized.observe(part);
    this.body.addEventListener("load", () => this.fit(), true);
    this.qr.onclick = () => this.toggleQr();
    this.cluster.element.addEventListener("pointerdown", () => this.lead(), true);
    this.cluster.element.addEventListener("keydown", () => this.lead(), true);
    window.addEventListener("pointerdown", () => (this.isTabbing = false), true);
    window.addEventListener("keydown", (event) => this.key(event), true);
    setInterval(() => this.report(), 100);
  }

  greet(isProjector = true) {
    this.cluster.setOpen(false);
    this.send({ do: "hello", screen: isProjector });
  }

  disconnected(text) {
    putText(this.link, text);
  }

  // The class follows whichever of the teacher's pages was used last.
  lead() {
    this.leads = this.state.controls;
    if (this.leads) this.cluster.setPosition(null);
  }

  report() {
    const { view } = this.cluster;
    if (this.leads && view && !view.game)
      reportPosition(view, performance.now(), (position) => this.send({ do: "position", position }));
  }

  key(event) {
    if (event.ctrlKey || event.metaKey || event.altKey || event.target.matches("input:not([type=range])")) return;
    const key = keyOf(event);
    const action = actionOf(key);
    this.isTabbing ||= event.key === "Tab";
    const isRunning = this.state.scene && (this.state.slide.kind === "attack" || this.cluster.view?.controlsClock);
    if (isRunning && key in CLUSTER_KEYS) return this.steerCluster(key, event);
    if (!action || (key === " " && event.target.matches("button, a, summary, .cl-node"))) return;
    // A menu that still has the focus mustn't take the clicker's presses.
    if (event.target.matches("select") && [" ", "arrowup", "arrowdown"].includes(key)) return;
    if (["choose", "again"].includes(action) && !this.state.steps) return;
    consumeEvent(event);
    if (event.repeat) return;
    if (action === "fill") document.documentElement.requestFullscreen?.();
    else if (action === "qr") this.toggleQr();
    else if (action === "choose") this.send({ do: action, option: key - 1 });
    else this.command(action);
  }

  // A button or a node that was clicked keeps the focus, but only one that was reached with Tab takes these keys.
  steerCluster(key, event) {
    const { target } = event;
    const isChosen =
      this.isTabbing && (this.cluster.element.contains(target) || (key === " " && target !== document.body));
    if (!CLUSTER_KEYS[key] || isChosen || target.closest("[role=menu]")) return;
    consumeEvent(event);
    if (!this.state.controls || !this.cluster.view || (event.repeat && key === " ")) return;
    this.lead();
    CLUSTER_KEYS[key](this.cluster.view);
  }

  command(action) {
    const { controls, steps, blank } = this.state;
    if (this.wantsQr && !this.largeQr.hidden && action === "back") return this.toggleQr();
    if (!controls) return;
    const chapters = this.cluster.view?.chapters;
    if (action === "next" && !blank && chapters?.travel) {
      // Finish the animation on every page. Moving on would skip its caption.
      chapters.open(chapters.index);
      return this.send({ do: "position", position: { chapter: chapters.index } });
    }
    if (steps || blank || !["next", "back"].includes(action)) return this.send({ do: action });
    this.lead();
    chapters?.step(action === "next" ? 1 : -1);
  }

  toggleQr() {
    this.wantsQr = !this.wantsQr;
    this.draw({ question: this.state.question });
  }

  receive(content) {
    if (["position", "again"].includes(content.type)) this.leads = false;
    if (content.type === "screen") this.draw(content);
    else this.cluster.receive(content);
    if (content.type === "past") this.fit();
  }

  draw(changes) {
    const { slide, scene, question, join, present, voted, blank } = Object.assign(this.state, changes);
    const hasPhones = !join.local || present > 0;
    // Outside a lecture, guests may join at any time. In one, they need the link only to vote or to attack.
    const isInviting = hasPhones && (!slide.kind || slide.invites || ["vote", "attack"].includes(slide.kind));
    putText(this.link, isInviting ? `Join at ${join.link.replace(/^http:\/\//, "")}` : "");
    const turnout = question?.open ? `${voted} of ${Math.max(voted, present)} voted` : `${present} joined`;
    const byHands = question?.open ? "Show of hands" : "";
    putText(this.count, slide.kind === "results" ? "The vote is closed" : isInviting ? turnout : byHands);
    putText(this.sign, signOf(this.state));
    put(this.element, "data-blank", blank);
    // The server has made this HTML from the room's link.
    if (changes.join) this.qr.innerHTML = this.largeQr.innerHTML = join.qr;
    if (changes.slide) drawBody(this.body, slide.body ?? "");
    if (changes.slide) this.closeUp.innerHTML = slide.close_up ?? "";
    if (changes.slide) this.wantsQr = false;
    const invites = Boolean(slide.invites) || (!scene && !slide.kind && Boolean(question?.open));
    this.largeQr.hidden = !(hasPhones && (invites || this.wantsQr));
    this.qr.hidden = !isInviting || !this.largeQr.hidden;
    put(this.largeQr, "data-covers", Boolean(this.wantsQr));
    if (!["slide", "scene", "question"].some((key) => key in changes)) return;
    drawHeading(this.heading, { heading: question ? "What do you think?" : "Watch the cluster", ...slide });
    putText(this.caption, slide.kind && scene && slide.kind !== "damage" ? "" : (slide.caption ?? "")); // a replay has its own
    put(this.element, "data-voting", ["vote", "results"].includes(slide.kind));
    this.place.hidden = !scene || Boolean(slide.close_up);
    this.body.hidden = !slide.body;
    const asks = question && !["replay", "slide"].includes(slide.kind);
    this.poll.hidden = !asks && !slide.close_up;
    this.poll.replaceChildren(this.closeUp, ...(asks ? this.partsOf(question, slide.remark) : []));
    this.fit();
    this.cluster.setOpen(!this.place.hidden);
  }

  partsOf(vote, remark) {
    return [
      html("h3", {}, styled(vote, vote.asked)),
      ...optionList(vote),
      ...invitation(vote),
      ...paragraphs("cl-explanation", vote.caveat, styled(vote, vote.explanation), remark),
    ];
  }

  fit() {
    const { clientWidth, clientHeight } = this.place;
    const { view } = this.cluster;
    const alone = view && figureHistoryOf(view.past).decisionRows ? SIZE_WITH_TABLE : VIEW_SIZE;
    const [width, height] = this.poll.hidden ? alone : SIZE_BESIDE_POLL;
    const zoom = Math.min(clientWidth / width, clientHeight / height);
    if (zoom) this.cluster.element.style.zoom = zoom;
    const isStacked = !this.body.hidden && !this.poll.hidden;
    put(this.main, "data-stacked", isStacked);
    const isLegible = () => {
      for (const part of [this.main, this.body, this.poll]) part.style.removeProperty("--cl-fit");
      const shared = isStacked ? fitText(this.main) : 100;
      fitText(this.body, shared); // a wide table shrinks further, without the poll
      return fitText(this.poll, shared) >= FIT_LEGIBLE;
    };
    this.closeUp.hidden = !this.state.slide?.close_up;
    for (const saving of SAVINGS) put(this.main, saving, false);
    if (isLegible()) return;
    // An explanation matters more than a second look at the evidence.
    if (this.state.slide?.kind === "answer") this.closeUp.hidden = true;
    for (const saving of SAVINGS) {
      if (isLegible()) return;
      put(this.main, saving, true);
    }
    isLegible();
  }
}
