// What is at stake, such as a shop's seats: the things that clients were told they have. Operations declare them (see
// records.py). Those that were granted twice or lost come first and stay, and the latest ones fill the rest of the row.

import { html } from "../dom.js";
import { cellStyle } from "../topology/shapes.js";

const TILE_WIDTH = 112; // px, at least
const TILES = { least: 3, most: 8 };

export class StakesRow {
  constructor(view) {
    this.view = view;
    this.element = html("ul", { class: "cl-stakes", "aria-label": "what the customers were promised", hidden: true });
  }

  update() {
    const { model, history, damage, width } = this.view;
    this.element.hidden = !history.hasStakes && !damage.harmed.size;
    const count = Math.max(TILES.least, Math.min(TILES.most, Math.floor(width / TILE_WIDTH)));
    const wanted =
      !model.granted.length && [...model.nodes.values()].find(({ asked }) => asked[0]?.stake)?.asked[0].stake;
    const shown = [model.granted, damage.harmed, count, wanted];
    if (this.element.hidden || shown.every((part, i) => part === this.shown?.[i])) return;
    this.shown = shown;
    const harmed = [...damage.harmed].sort(([, a], [, b]) => Boolean(a.lost.size) - Boolean(b.lost.size));
    const safe = model.granted.filter(([thing]) => !damage.harmed.has(thing));
    const room = count - Math.min(1, safe.length);
    const kept = harmed.length > room ? harmed.slice(1 - room) : harmed;
    const tiles = kept.map(([thing, harm]) =>
      this.asking(harmedTile(thing, harm), thing, harm.lost.size ? "lost" : "oversold"),
    );
    if (kept.length < harmed.length) tiles.unshift(tile("more", "", `${harmed.length - kept.length} more`));
    const latest = safe.slice(Math.max(0, safe.length + tiles.length - count));
    tiles.push(...latest.map(([thing, owner]) => this.asking(tile("granted", thing, chip("span", owner)), thing)));
    if (!tiles.length && wanted) tiles.push(tile("wanted", wanted[0], "ordered"));
    while (tiles.length < count) tiles.push(html("li", { "aria-hidden": "true" }));
    this.element.replaceChildren(...tiles);
  }

  // The keyboard reaches the same questions through the list that "Why?" offers.
  asking(element, thing, kind) {
    element.onpointerdown = (event) => event.button === 0 && this.view.why.askStake(thing, kind);
    element.classList.toggle("cl-asks", this.view.why.canAsk);
    return element;
  }
}

function harmedTile(thing, { owners, lost }) {
  const names = [...owners].flatMap((text, i) => [i ? " + " : "", chip(lost.has(text) ? "s" : "span", text)]);
  const element = tile("harmed", `${thing}: ${lost.size ? "lost" : "twice"}`, ...names);
  const loss = lost.size ? `, but the servers have lost the record for ${[...lost].join(" and ")}` : "";
  element.title = element.ariaLabel = `${thing} was promised to ${[...owners].join(" and to ")}${loss}`;
  return element;
}

function chip(tag, text) {
  const { color, ink } = cellStyle(undefined, text);
  return html(tag, { class: "cl-owner", style: `background: ${color}; color: ${ink}`, text });
}

const tile = (state, text, ...owners) =>
  html("li", { "data-state": state }, html("span", { text }), html("strong", {}, ...owners));
