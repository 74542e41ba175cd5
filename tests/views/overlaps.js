// Finds words in the picture of the nodes that are covered or cut off. Returns the number of words, and a sentence for each problem.
window.covered = () => {
  const stage = document.querySelector(".cl-stage");
  const frame = stage.getBoundingClientRect();
  const parts = [];
  const add = (kind, owner, element) => {
    const { left, top, right, bottom } = element.getBoundingClientRect();
    if (right - left < 1 || element.closest("[display=none]")) return;
    const [x, y] = [frame.left, frame.top];
    parts.push({
      kind,
      owner,
      text: element.textContent,
      left: left - x,
      right: right - x,
      top: top - y,
      bottom: bottom - y,
    });
  };
  const nodes = [...stage.querySelectorAll(".cl-node")];
  for (const node of nodes) {
    add("node", node.dataset.node, node.querySelector(".cl-body"));
    add("crown", node.dataset.node, node.querySelector(".cl-crown"));
    for (const text of node.querySelectorAll(".cl-skew")) add("words", node.dataset.node, text);
  }
  [...stage.querySelectorAll(".cl-tag")].forEach((tag, i) => {
    for (const text of tag.querySelectorAll("text")) if (text.textContent) add("words", nodes[i].dataset.node, text);
  });
  for (const text of stage.querySelectorAll(".cl-regionname, .cl-linkwords")) add("words", "", text);
  for (const button of stage.querySelectorAll(".cl-corner > *")) add("button", "", button);
  const found = new Set();
  const name = ({ kind, owner, text }) => `${kind} ${kind === "words" ? `"${text}"` : ""} ${owner}`.trim();
  parts.forEach((a, i) => {
    if (a.left < -1 || a.top < -1 || a.right > frame.width + 1 || a.bottom > frame.height + 1)
      found.add(`${name(a)} leaves the picture`);
    for (const b of parts.slice(i + 1)) {
      if (a.kind !== "words" && b.kind !== "words") continue;
      if (a.owner && a.owner === b.owner && a.kind === b.kind) continue;
      const wide = Math.min(a.right, b.right) - Math.max(a.left, b.left);
      const high = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
      // Boxes of text have some air above and below the letters.
      if (wide > 2 && high > 3) found.add(`${name(a)} and ${name(b)} cover each other`);
    }
  });
  for (const wall of stage.querySelectorAll(".cl-bricks")) {
    for (let at = 0; at <= wall.getTotalLength(); at += 6) {
      const { x, y } = wall.getPointAtLength(at);
      for (const part of parts)
        if (part.kind !== "button" && x > part.left && x < part.right && y > part.top && y < part.bottom)
          found.add(`the wall covers ${name(part)}`);
    }
  }
  return [parts.filter(({ kind }) => kind === "words").length, [...found]];
};
