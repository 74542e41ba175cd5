// Keeps a live cluster in sight while the learner works through a notebook, without ever covering a cell.
// In a wide notebook, the whole view moves into a panel beside the cells. In a narrow one, the nodes move into a strip
// below the cells whenever the view is scrolled away. Elements are moved rather than copied, so nothing is drawn twice.
// A view stays in its cell while the notebook is about another run, which the kernel decides (see subject.py).

import { button, html, put, putText } from "../dom.js";
import { keepChartsFitted } from "../fit_charts.js";
import { keepPlace } from "../keep_place.js";
import { headlineOf } from "../run/headline.js";
import { ClockButtons } from "./clock_buttons.js";
import { PartitionButtons } from "./partition_buttons.js";
import { PastNote } from "./past_note.js";

const IN_VIEW = 0.3; // the fraction of the stage that must be visible for it to count as in sight
const MEASURE_MS = 100; // how often the notebook's size is checked
const SIDE_MIN_WIDTH = 940; // px; a narrower notebook gets the strip instead of the side panel
const STRIP_MIN_HEIGHT = 560; // px; in a shorter notebook, the strip shrinks to one line
const USES_ESCAPE = ".cl-tapehead, .cl-tape, .cl-panels"; // elsewhere, Escape leaves the side panel

// The docks of all live views on the page, the latest subject last. Every widget has its own copy of this script.
const allDocks = () => (window[Symbol.for("clusterlab.docks")] ??= []);

// Decide where each live view belongs. A notebook has at most one side panel or strip.
export function settleDocks() {
  if (document.fullscreenElement?.matches(".clusterlab-view")) return; // moving a view would end its full screen
  const docks = allDocks();
  for (const [notebook, group] of Map.groupBy(docks, (dock) => dock.notebook)) {
    if (!notebook?.clientWidth) continue; // outside a notebook, or in a hidden tab
    const boxWidth = notebook.clientWidth >= SIDE_MIN_WIDTH;
    const running = group.filter((dock) => dock.isRunning && dock.isSubject);
    const visible = running.filter((dock) => dock.inView).map((dock) => dock.view.cursor);
    const chosen = running.findLast((dock) => boxWidth || !visible.includes(dock.view.cursor));
    const place = !chosen || chosen.closed ? "cell" : boxWidth ? "side" : "strip";
    if (group.some((dock) => (dock.place === "side") !== (dock === chosen && place === "side"))) keepPlace(notebook);
    put(notebook, "data-clusterlab-dock", place);
    keepChartsFitted(notebook);
    for (const dock of group) {
      dock.moveTo(dock === chosen ? place : "cell");
      dock.reopen.hidden = !(boxWidth && dock.isRunning && dock.place === "cell");
    }
  }
}

export class Dock {
  constructor(view, scene) {
    this.view = view;
    this.scene = scene; // the stage's parent in the full view
    this.place = "cell"; // "cell", "side" or "strip"
    this.closed = false;
    this.inView = this.rootInView = true;
    this.summary = html("span", { class: "cl-dockwords" });
    this.pastNote = new PastNote(view);
    this.head = html(
      "div",
      { class: "cl-dockhead" },
      this.summary,
      view.source.create(),
      view.slowMotion.createBanner(),
      this.pastNote.words,
      this.pastNote.button,
      button("close", "×", "Close this panel and show the cluster in its cell", () => this.close()),
    );
    this.reopen = button("beside", "◫", "Show the cluster beside the notebook", () => this.open());
    this.reopen.hidden = true;
    const focusHandlers = {
      onfocusin: (event) => {
        const own = [event.currentTarget, view.why.element];
        if (!own.some((element) => element.contains(event.relatedTarget))) this.returnFocusTo = event.relatedTarget;
      },
      onkeydown: (event) => this.escape(event),
    };
    this.side = html("div", { class: "clusterlab-side" });
    this.side.clusterView = view;
    this.placeholder = html(
      "div",
      { class: "cl-placeholder" },
      `${view.past.source?.subject ?? "The cluster"} is in the panel on the right. `,
      button("to-cluster", "Go to the cluster", "Go to the cluster", () => this.focusNode()),
    );
    this.frame = html("div", { class: "cl-dockframe" });
    this.partitionButtons = new PartitionButtons(view);
    this.clockButtons = new ClockButtons(view);
    if (view.past.can_pace) this.partitionButtons.element.append(this.clockButtons.play, this.clockButtons.step);
    this.strip = html(
      "div",
      {
        class: "clusterlab-view cl-dock",
        role: "region",
        "aria-label": "compact cluster view",
        onkeydown: (event) => view.key(event, view.stage.selected),
      },
      this.frame,
      this.partitionButtons.element,
    );
    // Listen in the capture phase, because the view stops these events from bubbling.
    for (const element of [this.side, this.strip])
      for (const [name, handler] of Object.entries(focusHandlers))
        element.addEventListener(name.slice(2), handler, true);
    this.observer = new IntersectionObserver((entries) => this.onScroll(entries), { threshold: [0, IN_VIEW] });
    this.observer.observe(scene);
    this.observer.observe(view.root);
    allDocks().push(this);
    const isSubject = () => view.channel.get?.("_subject")?.is_subject ?? true;
    this.isSubject = isSubject();
    this.onSubject = () => this.setSubject(isSubject());
    view.channel.on("change:_subject", this.onSubject);
  }

  // Remove the panel or strip, because the view was closed.
  end() {
    this.observer.disconnect();
    this.view.channel.off("change:_subject", this.onSubject);
    if (this.place === "side") {
      keepPlace(this.notebook);
      keepChartsFitted(this.notebook);
    }
    this.moveTo("cell");
    this.notebook?.removeAttribute("data-clusterlab-dock");
    allDocks().splice(allDocks().indexOf(this), 1);
    settleDocks();
  }

  // A silent kernel may only be busy, so the layout doesn't change for it.
  get isRunning() {
    return this.view.live || Boolean(this.view.silent && !this.view.lost);
  }

  // Whether the strip is showing.
  get docked() {
    return this.place === "strip";
  }

  // Whether the strip is the only part of the view that has to be drawn.
  get alone() {
    return this.docked && !this.rootInView;
  }

  onScroll(entries) {
    const wasInSight = this.inView;
    for (const { target, isIntersecting, intersectionRatio } of entries) {
      if (target === this.scene) this.inView = isIntersecting && intersectionRatio >= IN_VIEW;
      else this.rootInView = isIntersecting;
    }
    // A strip that was closed comes back once the learner has scrolled to the view again.
    if (this.inView && !wasInSight && this.notebook?.clientWidth < SIDE_MIN_WIDTH) this.closed = false;
    this.measure();
  }

  moveTo(place) {
    if (place === this.place) return;
    const { root, host, stage, status, statusPlace } = this.view;
    if (this.place === "side") for (const panel of [this.view.why, this.view.outlook]) panel.close(); // or it stays behind
    const focused = document.activeElement;
    if (this.place === "side") {
      this.placeholder.replaceWith(root);
      this.side.remove();
    } else if (this.place === "strip") {
      if (this.frame.contains(stage.element)) this.scene.prepend(stage.element);
      statusPlace.append(status.element);
      this.strip.remove();
    }
    this.head.remove();
    this.place = place;
    if (place === "side") {
      host.append(this.placeholder);
      root.prepend(this.head);
      this.side.append(root);
      this.notebook.append(this.side);
    } else if (place === "strip") {
      this.strip.prepend(this.head);
      this.notebook.append(this.strip);
    }
    this.fit();
    if (root.contains(focused) || this.strip.contains(focused)) focused.focus({ preventScroll: true });
  }

  // Escape returns the focus to the notebook and closes the strip, unless it has something else to cancel first.
  escape(event) {
    const { stage, help, why, slowMotion } = this.view;
    const { busy, marked, menu } = stage.pointerInput;
    if (event.key !== "Escape" || busy || marked.size || menu.isOpen || help.open) return;
    if (event.target.closest(USES_ESCAPE)) return;
    if (this.docked && why.element.hidden && !slowMotion.isPlaying) this.close();
    this.returnFocusTo?.focus?.({ preventScroll: true });
  }

  open() {
    this.closed = false;
    this.setSubject(true);
  }

  setSubject(isSubject) {
    this.isSubject = isSubject;
    if (isSubject) allDocks().push(...allDocks().splice(allDocks().indexOf(this), 1));
    settleDocks();
  }

  close() {
    const hadFocus = [this.side, this.strip].some((element) => element.contains(document.activeElement));
    this.closed = true;
    settleDocks();
    if (hadFocus) this.view.root.focus({ preventScroll: true });
  }

  focusNode() {
    const { stage, model } = this.view;
    stage.nodes.elementOf(stage.selected ?? model.servers[0])?.focus();
  }

  // Called before each frame.
  update(at) {
    if (at - (this.measuredAt ?? -Infinity) < MEASURE_MS) return;
    this.measuredAt = at;
    this.measure();
  }

  // Called with each frame of the stage, so that the title describes the same moment.
  draw(model) {
    if (this.place === "cell") return;
    this.pastNote.update();
    put(this.head, "data-past", this.view.isInPast);
    if (this.docked) this.partitionButtons.update(model);
    if (this.docked) this.clockButtons.update();
    putText(this.summary, headlineOf(model));
  }

  measure() {
    this.notebook = this.view.host.closest(".jp-NotebookPanel") ?? this.notebook;
    if (!this.notebook) return;
    settleDocks();
    this.fit();
  }

  // Line the panel or strip up with the cells, which are below the notebook's toolbar.
  fit() {
    if (this.place === "cell") return;
    const outer = this.notebook.getBoundingClientRect();
    const cells = (this.notebook.querySelector(".jp-Notebook") ?? this.notebook).getBoundingClientRect();
    const bottom = `bottom: ${outer.bottom - cells.bottom}px;`;
    if (this.place === "side") {
      put(this.side, "style", `top: ${cells.top - outer.top}px; ${bottom}`);
      return;
    }
    put(this.strip, "style", bottom);
    // A strip of one line can't show the nodes, so they stay in their cell, where the keyboard reaches them.
    const isLine = cells.height < STRIP_MIN_HEIGHT;
    const { stage, status, statusPlace } = this.view;
    put(this.strip, "data-form", isLine ? "line" : "strip");
    if (this.frame.contains(stage.element) === isLine) {
      (isLine ? this.scene : this.frame).prepend(stage.element);
      (isLine ? statusPlace : this.strip).append(status.element);
    }
    this.notebook.style.setProperty("--clusterlab-strip", `${this.strip.offsetHeight}px`);
    this.width = this.strip.clientWidth;
  }
}
