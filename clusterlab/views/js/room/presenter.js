// The teacher's private page: a copy of the projector's screen, the notes, the time, and the votes as they come in.

import { download } from "../diagram/svg_canvas.js";
import { html, put, putText } from "../dom.js";
import { letterOf, optionList, paragraphs, total } from "./poll.js";
import { Screen } from "./screen.js";
import { setHtml } from "./slide.js";

const AFRESH = "Every question starts again without votes. Save votes still includes the earlier ones.";
const control = (text, onclick) => html("button", { class: "cl-room-button", text, onclick });

// The usual rule of Peer Instruction: a discussion helps most if 30 to 70% of the class is correct.
function advice({ open, discuss }, { counts, answer }) {
  if (answer === null || !total(counts)) return "";
  const percent = Math.round((100 * counts[answer]) / total(counts));
  const next = percent > 70 ? "Go on." : percent < 30 ? "Give a hint, and let them discuss." : "Let them discuss.";
  return `${percent}% are correct. ${open && !discuss ? next : ""}`;
}

export class Presenter {
  constructor(main, send) {
    this.send = send;
    const left = html("div", { class: "cl-desk" });
    this.screen = new Screen(left, send);
    this.back = control("‹ Back", () => this.screen.command("back"));
    this.next = control("Next ›", () => this.screen.command("next"));
    put(this.next, "data-primary", true);
    this.discuss = control("Discuss (D)", () => send({ do: "discuss" }));
    this.again = control("New round (R)", () => send({ do: "again" }));
    this.close = control("Show votes", () => send({ do: "close_vote" }));
    const save = control("Save votes", () => send({ do: "save" }));
    const project = control("Open projector", () => window.open("?screen", "projector", "width=1024,height=768"));
    this.slides = html("select", { "aria-label": "Go to a slide", onchange: () => this.jump() });
    this.status = html("p", { role: "alert", class: "cl-discuss" });
    this.warnings = html("div", { role: "status" });
    [this.upNext, this.clock, this.notes, this.tally] = ["next", "clock", "notes", "tally"].map((part) =>
      html("div", { class: `cl-desk-${part}` }),
    );
    const buttons = html("nav", {}, this.back, this.next, this.discuss, this.again, this.close, save, project);
    // After a click, the space bar should still move on, and not press that button again.
    buttons.addEventListener("click", (event) => event.detail && event.target.blur());
    left.append(buttons, this.upNext, this.status, this.warnings);
    main.append(left, html("aside", {}, this.clock, this.slides, this.notes, this.tally));
    setInterval(() => this.drawClock(), 1000);
  }

  greet() {
    this.screen.greet(false);
  }

  disconnected(text) {
    putText(this.status, text);
  }

  jump() {
    this.send({ do: "jump", slide: this.slides.selectedIndex });
    this.slides.blur();
  }

  receive(content) {
    this.screen.receive(content);
    if (content.type === "votes") download("votes.csv", `\ufeff${content.csv}`, "text/csv");
    else if (content.type === "error") putText(this.status, content.text);
    else if (content.type === "screen") this.draw(content);
  }

  draw(changes) {
    const { lecture, question, tally, blank, warnings } = this.screen.state;
    const notice = lecture?.is_afresh ? AFRESH : "";
    putText(this.status, blank ? "The projector is blank. Press B to show it again." : notice);
    if (changes.warnings) this.warnings.replaceChildren(...paragraphs("cl-discuss", ...warnings));
    this.again.disabled = !question;
    this.discuss.disabled = !question || question.discuss || question.correct !== null;
    this.close.disabled = !question?.open;
    this.close.hidden = Boolean(lecture);
    for (const part of [this.back, this.next, this.again, this.slides]) part.hidden = !lecture;
    if (changes.lecture) this.drawLecture(lecture);
    if (!question) return this.tally.replaceChildren();
    const runs = question.options.map((_, option) =>
      control(letterOf(option), () => this.send({ do: "choose", option })),
    );
    this.tally.replaceChildren(
      html("h3", { text: "Only you see this" }),
      ...paragraphs("cl-discuss", advice(question, tally)),
      ...optionList({ ...question, ...tally, correct: question.correct ?? tally.answer }),
      lecture?.has_runs ? html("nav", {}, "Show the run of", ...runs) : "",
    );
  }

  drawLecture({ headings, slide, notes, next, may_go_back }) {
    this.slides.replaceChildren(...headings.map((heading, i) => html("option", { text: `${i + 1}. ${heading}` })));
    this.slides.selectedIndex = slide;
    setHtml(this.notes, notes);
    putText(
      this.upNext,
      next ? `Next: ${next}` : "This is the end. Save the votes if you want a spreadsheet with names.",
    );
    this.back.disabled = !may_go_back;
    this.next.disabled = !next;
    this.drawClock();
  }

  drawClock() {
    const { lecture } = this.screen.state;
    if (!lecture) return;
    const seconds = lecture.began_s ? Math.max(0, Math.floor(Date.now() / 1000 - lecture.began_s)) : 0;
    const [due, all] = [lecture.minutes.slice(0, lecture.slide + 1), lecture.minutes].map(total).map(Math.round);
    const late = Math.floor(seconds / 60) - due;
    const plan = late > 0 ? `${late} min behind` : `move on at minute ${due} of ${all}`;
    const time = html("b", { text: `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}` });
    this.clock.replaceChildren(time, due ? plan : "");
  }
}
