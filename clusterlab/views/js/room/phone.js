// A guest's page. It shows the slide and the poll. Outside a lecture, a small screen shows the cluster only on request.

import { html, put, putText } from "../dom.js";
import { badge, invitation, letterOf, optionList, paragraphs, styled, total } from "./poll.js";
import { SharedView } from "./shared_view.js";
import { drawBody, drawHeading, urlInRoom } from "./slide.js";
import { signOf, statusOf } from "./status.js";

// A screen that fits both the results and the cluster, either side by side or one above the other.
const LARGE_SCREEN = "(min-width: 1000px), (min-width: 700px) and (min-height: 900px)";
const RETRY_MS = 2000;

// Reduce each block that is wider than the page, such as a table or a formula. A reader can zoom in on it.
function fitBlocks(body) {
  for (const block of body.querySelectorAll(":scope > :not(.cl-slide-figure)")) {
    block.style.zoom = "";
    if (block.scrollWidth > body.clientWidth + 1) block.style.zoom = (0.97 * body.clientWidth) / block.scrollWidth;
  }
}

// Return an ID for this browser, which all of its tabs share.
function browserId() {
  const fresh = Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join("");
  try {
    localStorage.clusterlabGuest ??= fresh;
    return localStorage.clusterlabGuest;
  } catch {
    return fresh; // storage may be disabled
  }
}

// The text that stays visible when the poll is collapsed.
function pollHeadline(vote) {
  const { open, asked, options, counts, chosen, correct } = vote;
  if (open) return [styled(vote, asked)];
  if (correct !== null)
    return [`${chosen === correct ? "✓ You were right" : "Correct answer"}: `, styled(vote, options[correct])];
  if (chosen === null) return [`Results: ${total(counts)} voted`];
  return [`Results: ${counts[chosen]} of ${total(counts)} chose your answer`];
}

export class Phone {
  constructor(main, send, notice) {
    this.send = send;
    this.notice = notice;
    this.outage = ""; // why the page has no connection to the room
    this.browser = browserId();
    this.wantsCluster = null; // until the guest has chosen
    this.cluster = new SharedView(send);
    const onchange = () => this.sendName();
    this.name = html("input", { id: "name", maxlength: 30, autocomplete: "off", placeholder: "optional", onchange });
    this.sign = html("b", { class: "cl-clock-sign" });
    this.status = html("span");
    this.announcement = html("p", { class: "cl-spoken", "aria-live": "polite" });
    this.heading = html("h2");
    this.caption = html("p", { class: "cl-narration", "aria-live": "polite" });
    this.body = html("div", { class: "cl-slide" });
    this.body.addEventListener("load", () => fitBlocks(this.body), true);
    this.body.addEventListener("click", ({ target }) =>
      target.closest(".cl-slide-figure")?.toggleAttribute("data-large"),
    );
    window.addEventListener("resize", () => [this.body, this.closeUp].forEach(fitBlocks));
    this.closeUp = html("div", { class: "cl-close-up" });
    this.summary = html("summary", { id: "poll-summary" });
    this.pollBody = html("div");
    this.poll = html("details", { class: "cl-poll", hidden: true }, this.summary, this.pollBody);
    this.toggle = html("button", { class: "cl-room-button", hidden: true, onclick: () => this.toggleCluster() });
    const label = html("label", { for: "name", text: "Your name (your teacher can save it with your votes)" });
    this.topLine = html("p", { class: "cl-room-said", role: "status" }, this.sign, this.status);
    main.append(this.topLine, this.announcement, this.heading, this.caption, this.body, this.closeUp);
    main.append(this.poll, this.cluster.element);
    main.append(html("footer", {}, this.toggle, label, this.name));
  }

  greet() {
    this.cluster.setOpen(false);
    this.send({ do: "hello", browser: this.browser });
    if (this.name.value) this.sendName(); // the room may have restarted
  }

  sendName() {
    this.send({ do: "name", name: this.name.value });
  }

  disconnected(text) {
    this.outage = text;
    this.drawStatus();
    this.cluster.setPosition(null);
    this.toggle.hidden = true;
    for (const radio of this.pollBody.querySelectorAll("input")) radio.disabled = true;
  }

  receive(content) {
    if (content.type === "room") {
      const old = this.state ?? {};
      this.state = content;
      this.outage = "";
      this.notice.show(""); // it was about the previous state
      if (["heading", "caption", "body_version"].some((part) => content[part] !== old[part])) window.scrollTo(0, 0);
      if (content.body_version !== old.body_version) this.loadBody();
      this.draw();
    } else if (content.type === "error") {
      this.notice.show(content.text);
      this.cluster.view?.status.keep("", false, 0); // the view has announced the command
    } else this.cluster.receive(content);
  }

  async loadBody() {
    this.loading?.abort();
    this.loading = new AbortController();
    const { signal } = this.loading;
    this.body.textContent = this.state.body_version && "Loading …";
    if (!this.state.body_version) return;
    try {
      const reply = await fetch(urlInRoom("slide"), { signal });
      if (!reply.ok) throw new Error(reply.statusText);
      drawBody(this.body, await reply.text());
      fitBlocks(this.body);
    } catch {
      setTimeout(() => signal.aborted || this.loadBody(), RETRY_MS);
    }
  }

  // In a lecture, the page shows the cluster whenever the projector does.
  get showsCluster() {
    const { kind, close_up } = this.state;
    return this.wantsCluster ?? (matchMedia(LARGE_SCREEN).matches || Boolean(kind && kind !== "damage" && !close_up));
  }

  toggleCluster() {
    this.wantsCluster = !this.showsCluster;
    this.draw();
  }

  drawStatus() {
    const { outage, state } = this;
    putText(this.sign, outage ? "" : signOf(state));
    putText(this.status, outage || statusOf(state, this.showsCluster));
  }

  draw() {
    const { name, may, game, scene, caption, close_up, question } = this.state;
    const { showsCluster } = this;
    const wasHidden = this.cluster.element.hidden;
    if (document.activeElement !== this.name) this.name.value = name;
    drawHeading(this.heading, this.state);
    putText(this.caption, question?.open || close_up ? "" : caption);
    if (close_up !== this.closeUpHtml) this.closeUp.innerHTML = this.closeUpHtml = close_up; // the server has escaped it
    fitBlocks(this.closeUp);
    this.cluster.element.classList.toggle("cl-looks-on", may !== (game ? "play" : "act"));
    this.cluster.setOpen(scene && (showsCluster || may === "play"));
    this.drawStatus();
    put(this.topLine, "data-may", may);
    this.toggle.hidden = !scene || may === "play";
    const isAttack = may === "act" && !game && !showsCluster;
    putText(this.toggle, `${showsCluster ? "Hide" : isAttack ? "Attack" : "Show"} the cluster`);
    put(this.toggle, "data-primary", isAttack);
    this.poll.hidden = !question;
    if (question) this.drawPoll(question, may);
    else this.phase = this.announcement.textContent = "";
    if (this.cluster.element.hidden !== wasHidden) this.foldPoll();
  }

  foldPoll() {
    this.poll.open = this.state.question?.open || this.cluster.element.hidden || matchMedia(LARGE_SCREEN).matches;
  }

  // Rebuild the poll only when it opens, closes or is revealed, so that voting doesn't move the keyboard focus.
  drawPoll(vote, may) {
    const phase = JSON.stringify({ ...vote, chosen: null });
    if (phase !== this.phase) {
      this.phase = phase;
      const hadFocus = this.pollBody.contains(document.activeElement);
      this.summary.replaceChildren(...pollHeadline(vote));
      this.announcement.textContent = `${vote.open ? `Question ${vote.number}: ` : ""}${this.summary.textContent}`;
      const explanation = paragraphs(
        "",
        vote.caveat,
        styled(vote, vote.explanation),
        vote.hint && `Why not ${letterOf(vote.chosen)}? ${vote.hint}`,
      );
      this.pollBody.replaceChildren(
        ...(vote.open
          ? this.ballot(vote)
          : [...paragraphs("", styled(vote, vote.asked)), ...optionList(vote), ...explanation]),
      );
      this.foldPoll();
      if (hadFocus) this.summary.focus({ preventScroll: true });
      if (vote.open) this.poll.scrollIntoView({ block: "nearest" });
    }
    for (const [place, radio] of this.pollBody.querySelectorAll("input").entries()) {
      radio.checked = place === vote.chosen;
      radio.disabled = may === "look";
    }
  }

  ballot(vote) {
    const options = vote.options.map((option, place) => {
      const onchange = () => this.send({ do: "vote", option: place, poll: vote.number });
      return html(
        "label",
        {},
        badge(place),
        styled(vote, option),
        html("input", { type: "radio", name: "option", onchange }),
      );
    });
    const group = html("div", { role: "radiogroup", "aria-labelledby": this.summary.id }, ...options);
    return [...invitation(vote), group];
  }
}
