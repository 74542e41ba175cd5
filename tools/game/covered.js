// Returns a sentence for each text on the game's screen that is cut off, or that something else covers.
(async () => {
  await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))); // after a resize
  const CONTAINERS = ".pl-move, .pl-piece, .pl-entry, .pl-logs, .pl-button, .pl-tile, .pl-sheet, body";
  const overlap = (a, b, slack) =>
    Math.min(a.right, b.right) - Math.max(a.left, b.left) > slack &&
    Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > slack;
  const isHidden = (element) =>
    !element.checkVisibility({ visibilityProperty: true }) || getComputedStyle(element).clipPath !== "none";

  const texts = [];
  const walker = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const { parentElement: element, data: text } = walker.currentNode;
    const range = document.createRange();
    range.selectNode(walker.currentNode);
    // Text in an area that scrolls can lie behind the next area, so compare within one area.
    const area = element.closest(".pl-tray, .pl-sheet, .pl-actions, .pl-rules");
    if (text.trim() && !isHidden(element))
      for (const box of range.getClientRects()) texts.push({ element, text, box, area, node: walker.currentNode });
  }

  const problems = texts.length ? [] : ["there is no text"];
  for (const [i, { element, text, box, area, node }] of texts.entries()) {
    const { left, right } = element.closest(CONTAINERS).getBoundingClientRect();
    if (box.left < Math.max(0, left) - 1 || box.right > Math.min(innerWidth, right) + 1)
      problems.push(`"${text}" is wider than its box`);
    for (const other of texts.slice(i + 1)) {
      if (area === other.area && node !== other.node && overlap(box, other.box, 3.5))
        problems.push(`"${text}" and "${other.text}" cover each other`);
    }
  }

  const pieces = [...document.querySelectorAll(".pl-piece")].map((piece) => [piece, piece.getBoundingClientRect()]);
  for (const [i, [piece, box]] of pieces.entries()) {
    for (const [other, otherBox] of pieces.slice(i + 1))
      if (overlap(box, otherBox, 1)) problems.push(`${piece.ariaLabel} and ${other.ariaLabel} cover each other`);
  }
  return problems;
})();
