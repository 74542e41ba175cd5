// Lets a view fill the screen. Everything in it is enlarged, so that the back row of a lecture hall can read it.

import { button, put } from "./dom.js";

const DESIGN_SIZE = [800, 620]; // px; the view is enlarged until one of these just fits

export function toggleFullScreen({ root, status }) {
  if (document.fullscreenElement) document.exitFullscreen();
  else if (document.fullscreenEnabled) root.requestFullscreen();
  else status.error("This page doesn't allow full screen. Use your browser's zoom instead.");
}

// Called when the view enters or leaves full screen.
export function fitToScreen(root) {
  const zoom = Math.min(screen.width / DESIGN_SIZE[0], screen.height / DESIGN_SIZE[1]);
  const isFull = document.fullscreenElement === root;
  put(root, "data-full", isFull);
  root.style.zoom = isFull ? Math.max(1, zoom) / (root.parentElement.currentCSSZoom ?? 1) : "";
}

export const fullScreenButton = (view) => button("full-screen", "⤢", "Full screen (f)", () => toggleFullScreen(view));
