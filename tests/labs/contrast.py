"""Measure the contrast of all visible text in a notebook's outputs.

axe skips text in SVG, and text on a drawing. So we hide the text, take a screenshot, and compare
each text's color with the pixels behind it. Text inside a canvas or an image isn't measured.
"""

from io import BytesIO

from PIL import Image, ImageStat
from playwright.sync_api import Page

from tools.browser import wait_for_frames

MINIMUM = 4.5
"""The ratio that WCAG's level AA requires."""
SCROLLER = ".jp-WindowedPanel-outer"
NO_TEXT = """* { -webkit-text-fill-color: transparent !important }
text, tspan { fill-opacity: 0 !important }"""
TEXTS = """() => {
  const probe = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
  const rgba = (color) => {
    probe.clearRect(0, 0, 1, 1);
    probe.fillStyle = color;
    probe.fillRect(0, 0, 1, 1);
    return [...probe.getImageData(0, 0, 1, 1).data];
  };
  const found = [];
  for (const root of document.querySelectorAll(".jp-OutputArea")) {
    const { top, bottom } = root.getBoundingClientRect();
    if (bottom < 0 || top > innerHeight) continue;
    const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    while (walker.nextNode()) {
      const node = walker.currentNode, element = node.parentElement;
      if (!/[\\p{L}\\d]/u.test(node.data) || !element.checkVisibility({ visibilityProperty: true })
        || element.closest(":disabled, [aria-disabled=true], .jp-OutputPrompt")) continue;
      const range = new Range();
      range.selectNode(node);
      const box = range.getClientRects()[0], style = getComputedStyle(element);
      const isSvg = element instanceof SVGElement;
      let opacity = isSvg ? Number(style.fillOpacity) : 1, isWhole = box?.width > 2;
      for (let outer = element; outer !== document.body && isWhole; outer = outer.parentElement) {
        const own = getComputedStyle(outer), clip = outer.getBoundingClientRect();
        opacity *= own.opacity;
        if (own.overflow !== "visible" && clip.width && clip.height)
          isWhole = box.top > clip.top - 3 && box.bottom < clip.bottom + 3
            && box.left > clip.left - 3 && box.left < clip.right - 3;
      }
      if (!isWhole || !opacity || box.top < 0 || box.bottom > innerHeight) continue;
      const [red, green, blue, alpha] = rgba(isSvg ? style.fill : style.color);
      found.push({
        text: node.data.trim().slice(0, 40),
        where: element.closest("[class]").getAttribute("class"),
        color: [red, green, blue],
        opacity: (opacity * alpha) / 255,
        box: [box.left, box.top + box.height / 4, box.right, box.bottom - box.height / 4],
      });
    }
  }
  return found;
}"""


def luminance(color: list[float]) -> float:
    linear = (c / 3294.6 if c <= 10.31 else ((c / 255 + 0.055) / 1.055) ** 2.4 for c in color)
    return sum(weight * c for weight, c in zip((0.2126, 0.7152, 0.0722), linear, strict=True))


def in_window(page: Page) -> dict[str, float]:
    """The contrast ratio of each text that is in the window."""
    texts = page.evaluate(TEXTS)
    screenshot = Image.open(BytesIO(page.screenshot(style=NO_TEXT))).convert("RGB")
    # A text that has moved in the meantime may have had another background.
    still = page.evaluate(TEXTS)
    ratios: dict[str, float] = {}
    for text in (text for text in texts if text in still):
        left, top, right, bottom = map(round, text["box"])
        box = (left, top, min(right, screenshot.width), max(bottom, top + 1))
        behind, share = ImageStat.Stat(screenshot.crop(box)).median, text["opacity"]
        color = [share * a + (1 - share) * b for a, b in zip(text["color"], behind, strict=True)]
        dark, light = sorted(map(luminance, (color, behind)))
        name = f"{text['where']}: {text['text']!r}"
        ratios[name] = min(ratios.get(name, 21), round((light + 0.05) / (dark + 0.05), 2))
    return ratios


def in_notebook(page: Page) -> dict[str, float]:
    """Scroll through the notebook, and return the lowest contrast ratio of each text."""
    scroller, ratios = page.locator(SCROLLER), {}
    scroller.evaluate("cells => cells.scrollTo(0, 0)")
    turn_page = """cells => {
      const before = cells.scrollTop;
      cells.scrollBy(0, cells.clientHeight - 60);
      return cells.scrollTop > before;
    }"""
    while True:
        wait_for_frames(page, 12)  # a view that comes into sight draws itself
        for name, ratio in in_window(page).items():
            ratios[name] = min(ratio, ratios.get(name, ratio))
        if not scroller.evaluate(turn_page):
            return ratios


def too_low(ratios: dict[str, float]) -> dict[str, float]:
    assert ratios, "no text was measured"
    return {name: ratio for name, ratio in ratios.items() if ratio < MINIMUM}
