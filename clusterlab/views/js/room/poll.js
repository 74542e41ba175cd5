// The parts of a poll that the phones and the screens share.

import { html } from "../dom.js";

export const letterOf = (place) => String.fromCharCode(65 + place);
export const badge = (place) => html("span", { class: "cl-letter", text: letterOf(place) });
export const total = (counts) => counts.reduce((sum, count) => sum + count, 0);
export const paragraphs = (kind, ...texts) => texts.filter(Boolean).map((text) => html("p", { class: kind }, text));

// One of a poll's texts, with its formulas and emphasis. The server has made their HTML, and has escaped the rest.
export function styled({ markup }, text) {
  const innerHTML = new Map(markup).get(text);
  return innerHTML ? Object.assign(html("span"), { innerHTML }) : text;
}

export const invitation = ({ open, discuss }) =>
  paragraphs("cl-discuss", open && discuss && "Convince a neighbor who chose differently. Then vote again.");

// The options, with a bar for each if there are votes to show.
export function optionList({ options, counts, earlier, correct, chosen, markup }) {
  const hasEarlier = total(earlier) > 0;
  const hasVotes = total(counts) > 0 || hasEarlier;
  const rows = options.map((option, place) => {
    const parts = [
      place === correct ? "✓ Correct: " : "",
      styled({ markup }, option),
      place === chosen ? " (you)" : "",
    ];
    const row = html(
      "li",
      { class: "cl-votes", "data-correct": place === correct },
      badge(place),
      html("span", {}, ...parts),
    );
    if (hasVotes)
      row.append(
        html("b", { text: `${hasEarlier ? `${earlier[place]} → ` : ""}${counts[place]}` }),
        html("i", { style: `width: ${(100 * counts[place]) / Math.max(1, total(counts))}%` }),
      );
    return row;
  });
  return [
    html("ul", { class: "cl-options" }, ...rows),
    ...paragraphs("cl-rounds", hasEarlier && "first vote → second vote"),
  ];
}
