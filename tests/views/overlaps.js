// Finds what is wrong with the picture of the nodes: labels that are covered or cut off, and evidence that isn't shown.
// `window.covered(view)` returns the number of labels, and a sentence for each problem.
(() => {
  const MOVES = ".cl-moves, .cl-marker"; // a puzzle has as many of these as it has possible moves
  const BADGES = ".cl-is-decided, .cl-is-undecided, .cl-is-broken";

  // An element's box, in the pixels of the stage's sheet.
  function boxIn(sheet, element) {
    const frame = sheet.getBoundingClientRect();
    const { left, top, right, bottom } = element.getBoundingClientRect();
    const [x, y] = [frame.left, frame.top].map((edge) => (at) => ((at - edge) * sheet.offsetWidth) / frame.width);
    return { left: x(left), right: x(right), top: y(top), bottom: y(bottom) };
  }

  // Every label, node, tag, badge and button, with its box.
  function partsOf(stage) {
    const boxOf = (element) => boxIn(stage, element);
    const parts = [];
    const add = (kind, owner, element, more) => {
      const box = boxOf(element);
      if (box.right - box.left >= 1 && !element.closest("[display=none], .cl-leaving, [hidden]"))
        parts.push({ kind, owner, text: element.textContent, ...box, ...more });
    };
    const nodes = [...stage.querySelectorAll(".cl-node")];
    for (const node of nodes) {
      add("node", node.dataset.node, node.querySelector(".cl-body"));
      add("crown", node.dataset.node, node.querySelector(".cl-crown"));
      add("name", node.dataset.node, node.querySelector(".cl-name"), { within: boxOf(node.querySelector(".cl-body")) });
      for (const text of node.querySelectorAll(".cl-skew")) add("label", node.dataset.node, text);
    }
    [...stage.querySelectorAll(".cl-tag")].forEach((tag, i) => {
      for (const text of tag.querySelectorAll("text")) add("label", nodes[i].dataset.node, text);
    });
    for (const text of stage.querySelectorAll(".cl-regionname, .cl-linkwords")) add("label", "", text);
    for (const tag of stage.querySelectorAll(".cl-messagetags > *"))
      add("tag", "", tag, { isLost: tag.dataset.state === "lost" });
    for (const badge of stage.querySelectorAll(BADGES)) add("badge", "", badge);
    for (const text of stage.querySelectorAll(`.cl-shape:not(.cl-is-alert, ${BADGES}) > text`)) {
      const rect = text.parentNode.querySelector("rect");
      const kind = text.classList.contains("cl-t-caption") ? "caption" : "data";
      add(kind, text.parentNode.dataset.of ?? "", text, { within: rect && boxOf(rect) });
    }
    for (const button of stage.querySelectorAll(".cl-corner > *")) add("button", "", button);
    return parts;
  }

  const isText = ({ kind }) => ["label", "caption", "data", "tag", "badge"].includes(kind);
  const nameOf = (part) => [part.kind, part.text && `"${part.text}"`, part.owner].filter(Boolean).join(" ");

  // Whether two parts must stay apart. A label has several lines.
  function mustNotTouch(a, b) {
    const kinds = [a.kind, b.kind];
    if (kinds.includes("name")) return false;
    if (kinds.every((kind) => kind === "node")) return true;
    if (a.kind === "label" && b.kind === "label" && a.owner && a.owner === b.owner) return false;
    return isText(a) || isText(b);
  }

  function* problemsOf(parts, stage) {
    for (const [i, a] of parts.entries()) {
      if (a.left < -1 || a.top < -1 || a.right > stage.clientWidth + 1 || a.bottom > stage.clientHeight + 1)
        yield `${nameOf(a)} leaves the picture`;
      if (a.within && (a.left < a.within.left - 1 || a.right > a.within.right + 1))
        yield `${nameOf(a)} is wider than its box`;
      if (!["data", "tag", "name"].includes(a.kind) && a.text.includes("…")) yield `${nameOf(a)} is cut short`;
      for (const b of parts.slice(i + 1)) {
        const wide = Math.min(a.right, b.right) - Math.max(a.left, b.left);
        const high = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
        // Boxes of text have some air above and below the letters.
        if (wide > 2 && high > 3.5 && mustNotTouch(a, b)) yield `${nameOf(a)} and ${nameOf(b)} cover each other`;
      }
    }
    for (const wall of stage.querySelectorAll(".cl-bricks")) {
      for (let at = 0; at <= wall.getTotalLength(); at += 6) {
        const { x, y } = wall.getPointAtLength(at);
        for (const part of parts)
          if (
            part.kind !== "button" &&
            !part.isLost &&
            x > part.left &&
            x < part.right &&
            y > part.top &&
            y < part.bottom
          )
            yield `the wall covers ${nameOf(part)}`;
      }
    }
  }

  const isSeen = (element) => {
    const { width, height } = element.getBoundingClientRect();
    return width > 1 && height > 1 && element.checkVisibility({ opacityProperty: true, visibilityProperty: true });
  };

  // The visible pieces of text, each as [text, size in px].
  function* textsIn(root) {
    const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const { parentElement: element, data } = walker.currentNode;
      if (!/\w/.test(data) || element.closest(MOVES) || !isSeen(element)) continue;
      if (element.matches(".cl-messagetags text ~ text")) continue; // a tag is read as one piece
      yield [data, parseFloat(getComputedStyle(element).fontSize) * (element.getScreenCTM?.().a ?? 1)];
    }
  }

  // The labels through which a link or a message's arrow is drawn.
  function* labelsOnLinks({ under, element, sheet }) {
    const labels = [...element.querySelectorAll(".cl-tag text")].filter(isSeen);
    const boxes = labels.map((label) => boxIn(sheet, label));
    const clip = /"(.*)"/.exec(getComputedStyle(under).clipPath);
    const ruler = document.createElement("canvas").getContext("2d");
    const isDrawn = ({ x, y }) => !clip || ruler.isPointInPath(new Path2D(clip[1]), x, y, "evenodd");
    for (const link of under.querySelectorAll(".cl-mesh, .cl-linkline, .cl-messagearrows path:first-child"))
      for (let at = link.getTotalLength(); at > 0; at -= 10) {
        const point = link.getPointAtLength(at);
        const [x, y] = [point.x, point.y];
        const i = boxes.findIndex(
          (box) => x > box.left + 3 && x < box.right - 3 && y > box.top + 3 && y < box.bottom - 3,
        );
        if (i >= 0 && isDrawn(point)) yield labels[i].textContent;
      }
  }

  // What the limits of the plain view are about.
  window.clutter = ({ root, stage, model }) => {
    const { table } = stage.layout;
    const controls = [...root.querySelectorAll("button, select, input, summary")];
    return {
      texts: [...textsIn(root)],
      controls: controls.filter((control) => isSeen(control) && !control.closest(MOVES)).length,
      nodesHeight: table && table.left < stage.width / 4 ? table.top : stage.height,
      onLinks: [...new Set(labelsOnLinks(stage))],
      topology: JSON.stringify([model.servers, model.clients, stage.withClients(model), stage.front]),
      places: [...stage.targets.values()].flat().map(Math.round),
    };
  };

  // The distance from a point to the arrow of a message.
  function distanceToArrow(arrow, [x, y]) {
    const path = arrow.querySelector("path");
    const points = Array.from({ length: 61 }, (_, i) => path.getPointAtLength((i * path.getTotalLength()) / 60));
    return Math.min(...points.map((point) => Math.hypot(point.x - x, point.y - y)));
  }

  // Each message that a caption declares has an arrow, and a tag with its value that can't be taken for another's.
  function* problemsWithMessages({ stage, timeline }, seqs) {
    const [arrows, tags] = [".cl-messagearrows", ".cl-messagetags"].map((layer) =>
      [...stage.sheet.querySelector(layer).children].filter(isSeen),
    );
    const messageOf = (seq) => {
      const record = timeline.find(Number(seq));
      const { node, data } = record.kind === "duplicate" ? timeline.find(record.cause) : record;
      return { src: node, dst: data.dst, type: data.type, value: typeof data.tag[1] === "string" ? data.tag[1] : "" };
    };
    const linkOf = ({ src, dst }) => String([src, dst].sort());
    for (const message of seqs.map(messageOf)) {
      const { src, dst, type, value } = message;
      if (src === dst || !stage.places.has(src) || !stage.places.has(dst)) continue;
      const isIt = (seq) => JSON.stringify(messageOf(seq)) === JSON.stringify(message);
      const arrow = arrows.find(({ dataset }) => isIt(dataset.seq));
      const tag = tags.find(({ dataset }) => dataset.seqs.split(" ").some(isIt));
      const name = `${type} from ${src} to ${dst}`;
      if (!arrow || !tag) yield `${name} has no ${arrow ? "tag" : "arrow"}`;
      else if (!tag.textContent.includes(value)) yield `${name} doesn't show its value ${value}`;
      else if (!tag.textContent.includes("→") && tag.dataset.state !== "lost") {
        const { left, top, right, bottom } = boxIn(stage.sheet, tag);
        const middle = [(left + right) / 2, (top + bottom) / 2];
        const others = arrows.filter(({ dataset }) => linkOf(messageOf(dataset.seq)) !== linkOf(message));
        const own = distanceToArrow(arrow, middle);
        if (others.some((other) => other.dataset.state !== "pending" && distanceToArrow(other, middle) < own))
          yield `the tag of ${name} is nearer to another arrow`;
        const gapTo = (node) => Math.abs(stage.targets.get(node)[1] - middle[1]);
        const [beside] = [...stage.targets.keys()].sort((a, b) => gapTo(a) - gapTo(b));
        if (stage.layout.route && beside !== src && beside !== dst) yield `the tag of ${name} is beside ${beside}`;
      }
    }
  }

  // The tags and the marks of faulty links that seem to belong to an arrow between other nodes.
  window.misplaced = ({ stage } = document.getElementById("clusterlab").clusterView) => {
    const { sheet, evidence } = stage;
    const messageOf = ({ dataset }) => evidence.messages.find(({ seq }) => seq === Number(dataset.seq));
    const gapTo = (path, { left, top, right, bottom }) => {
      const points = Array.from({ length: 201 }, (_, i) => path.getPointAtLength((i * path.getTotalLength()) / 200));
      const gapOf = ({ x, y }) => Math.hypot(Math.max(0, left - x, x - right), Math.max(0, top - y, y - bottom));
      return Math.min(...points.map(gapOf));
    };
    const arrows = [...sheet.querySelectorAll(".cl-messagearrows > *")].filter(messageOf);
    const rivalsOf = ({ src, dst, says }) =>
      arrows
        .filter((arrow) => [messageOf(arrow).src, messageOf(arrow).dst].some((end) => end !== src && end !== dst))
        .filter((arrow) => messageOf(arrow).says !== says)
        .map((arrow) => arrow.querySelector("path"));
    const tags = [...sheet.querySelectorAll(".cl-messagetags > *")].filter(
      (tag) => messageOf(tag) && !tag.textContent.includes("→"),
    );
    const marks = [...sheet.querySelectorAll(".cl-linksign, .cl-linkwords")];
    return [
      ...tags.filter((tag) => rivalsOf(messageOf(tag)).some((path) => !gapTo(path, boxIn(sheet, tag)))),
      ...marks.filter((mark) => {
        const [link, box] = [mark.parentNode, boxIn(sheet, mark)];
        const own = gapTo(link.querySelector(".cl-linkline"), box);
        return rivalsOf({ ...link.dataset, says: null }).some((path) => gapTo(path, box) <= own);
      }),
    ].map((element) => element.textContent || "a link's sign");
  };

  // A caption's entry is in every log that has it, its value and remarks are shown, and the badges are its counts.
  function* problemsWithData({ stage, model, cursor }, { entry, value, labels = {}, counts }) {
    const drawn = [...stage.data.shapes.drawn].filter(([, { element }]) => isSeen(element));
    for (const name of entry ? model.servers : []) {
      const log = stage.figureHistory.at(name, cursor.seq).find(({ kind }) => kind === "log");
      const has = log && entry > log.start && entry < log.first + log.cells.length;
      const cell = new RegExp(`^${name}\u0000log .*\u0000(hole )?${entry}( |$)`);
      if (has && !drawn.some(([key]) => cell.test(key))) yield `entry ${entry} of ${name} is hidden`;
    }
    const texts = [
      ...textsIn(stage.sheet),
      ...[...stage.sheet.querySelectorAll(".cl-chip")].map((chip) => [chip.textContent]),
    ];
    if (value && !texts.some(([text]) => text.includes(value))) yield `the value ${value} is hidden`;
    for (const [name, remark] of Object.entries(labels)) {
      const label = stage.nodes.parts.get(name).tag.textContent;
      if (!label.replaceAll(" ", "").includes(remark.replaceAll(" ", ""))) yield `${name} doesn't say "${remark}"`;
    }
    if (!counts) return;
    const badges = [...stage.sheet.querySelectorAll(BADGES)].filter(isSeen).map((badge) => badge.textContent);
    const says = (badge, { name, count, of }) => badge.startsWith(`${name}${count} of ${of}`);
    for (const badge of badges)
      if (!badge.includes("is chosen") && !counts.some((count) => says(badge, count)))
        yield `the badge "${badge}" counts something else`;
    for (const one of stage.evidence.counts) {
      const count = counts.find(({ node }) => node === one.node);
      const isFigure = texts.some(([text]) => text.startsWith(`${count.name}: ${count.count}`));
      if (!isFigure && !badges.some((badge) => says(badge, count))) yield `the count of ${count.name} is hidden`;
    }
  }

  window.covered = (view = document.getElementById("clusterlab").clusterView) => {
    const { sheet } = view.stage;
    const parts = partsOf(sheet);
    const caption = view.chapters?.current ?? {};
    const missing = [...problemsWithMessages(view, caption.messages ?? []), ...problemsWithData(view, caption)];
    return [parts.filter(isText).length, [...new Set([...problemsOf(parts, sheet), ...missing])]];
  };
})();
