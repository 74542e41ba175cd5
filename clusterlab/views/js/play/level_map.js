// The map of all levels, with the player's stars. Every level is open from the start.

import { html } from "../dom.js";
import { actionButton, heading, starRow } from "./screen.js";
import { isPuzzle, nameOf } from "./text.js";

const explainerLink = (one) => (one ? html("a", { href: `#/opening/${one.id}`, text: one.title }) : null);

export function levelMap({ chapters, levels, explainers, progress }) {
  const next = levels.find((level) => !isPuzzle(level) && !progress.of(level.id));
  const earned = progress.count(levels);
  const tile = (level) =>
    html(
      "a",
      {
        class: "pl-tile",
        href: `#/level/${level.id}`,
        "data-state": progress.of(level.id) ? "won" : level === next ? "next" : "new",
      },
      html("span", { class: "pl-number", text: level.number }),
      html("b", { text: isPuzzle(level) ? `Puzzle: ${level.title}` : level.title }),
      html("span", { class: "pl-goal", text: level.goal }),
      starRow(progress.stars(level)),
    );
  const chapterSection = ({ title, levels: own }, i) =>
    html(
      "section",
      { style: `--shade: ${PALETTE.cells[i % PALETTE.cells.length].color}` },
      html("h2", { text: title }),
      ...own.map(tile),
      html(
        "p",
        { class: "pl-small" },
        explainerLink(explainers.find((one) => own.some((level) => level.id === one.level))),
        progress.count(own) ? html("a", { href: `#/chapter/${i + 1}`, text: "Summary" }) : null,
      ),
    );
  const header = html(
    "header",
    {},
    heading("Break the cluster"),
    html("p", { text: "These servers run real protocols. Make them fail, and then fix them." }),
    html(
      "nav",
      { class: "pl-actions" },
      next
        ? actionButton("continue", "play", `Play ${nameOf(next)}`, `#/level/${next.id}`, "pl-primary")
        : actionButton("ending", "star", "See your result", "#/ending", "pl-primary"),
      actionButton("sandbox", "crash", "Sandbox", "#/sandbox"),
    ),
    html(
      "p",
      { class: "pl-small" },
      html("b", { text: `${earned} of ${3 * levels.length} stars.` }),
      " Each level has one for breaking it, one for matching par, and one for fixing it.",
    ),
  );
  const list = html("div", { class: "pl-chapters" }, ...chapters.map(chapterSection));
  return { title: "Levels", element: html("main", { class: "pl-map" }, header, list) };
}
