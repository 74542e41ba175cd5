// Returns where the nodes are, and a sentence for each thing that the player needs but can't see or read.
(() => {
  const FONT_MIN = 9.5; // px
  const shown = (selector) =>
    [...document.querySelectorAll(selector)].filter((one) => one.checkVisibility({ visibilityProperty: true }));
  const nameOf = (element) => element.ariaLabel ?? element.textContent;
  const problems = [];

  // The center of each edge, and the middle. Rounded corners don't count.
  function isInSight(element) {
    const { x, y, width, height } = element.getBoundingClientRect();
    const [xs, ys] = [
      [x + 2, x + width / 2, x + width - 2],
      [y + 2, y + height / 2, y + height - 2],
    ];
    const points = [...xs.map((one) => [one, ys[1]]), ...ys.map((one) => [xs[1], one])];
    return points.every((point) => element.contains(document.elementFromPoint(...point)));
  }

  // The sandbox can have any number of messages, so its tray may scroll.
  const mayScroll = (element) => element.closest(".pl-sandbox .pl-envelope");
  const hasSheet = shown(".pl-sheet").length > 0;
  const tools = hasSheet ? ".pl-sheet .pl-primary" : ".pl-tools .pl-button, .pl-sentence > span";
  for (const element of shown(`.pl-piece, .pl-move, .pl-logs, ${tools}`))
    if (!mayScroll(element) && !isInSight(element)) problems.push(`${nameOf(element)} is out of sight`);
  if (!hasSheet && shown('[data-do="undo"], .pl-sentence').length < 2) problems.push("Undo or the caption is hidden");

  for (const button of shown(".pl-move")) {
    const label = button.querySelector("span");
    const scale = button.getBoundingClientRect().width / button.offsetWidth;
    if (!label.offsetWidth) problems.push(`${nameOf(button)} has no label`);
    if (Number.parseFloat(getComputedStyle(label).fontSize) * scale < FONT_MIN)
      problems.push(`${nameOf(button)} is too small to read`);
    if (button.dataset.opens?.split(" ").length === 1) problems.push(`${nameOf(button)} opens a menu with one entry`);
  }

  // A card begins below the top of its node, where the figure stands.
  for (const path of document.querySelectorAll(".pl-arrow path:not([transform])")) {
    const ends = path.parentNode.dataset.ends.split(" ");
    const matrix = path.getScreenCTM();
    const pairs = path.getAttribute("d").slice(1).split("L");
    const points = pairs.map((pair) => new DOMPoint(...pair.split(",")).matrixTransform(matrix));
    for (const node of shown(".pl-node").filter((one) => !ends.includes(one.dataset.node))) {
      const { left, right, top, bottom } = node.getBoundingClientRect();
      const cardTop = top + matrix.d * (Number.parseFloat(getComputedStyle(node, "::before").top) || 0);
      if (points.some(({ x, y }) => x > left && x < right && y > cardTop && y < bottom))
        problems.push(`the arrow from ${ends.join(" to ")} passes behind ${node.dataset.node}`);
    }
  }

  const boxOf = (element) => Object.values(element.getBoundingClientRect().toJSON()).slice(0, 4).map(Math.round);
  const { size, menus } = document.querySelector(".pl-table").dataset;
  const nodes = Object.fromEntries(shown(".pl-node").map((node) => [node.dataset.node, boxOf(node)]));
  return { problems, layout: { size, menus, nodes } };
})();
