// Sizes that several parts of the topology view share.

export const STAGE_HEIGHT = 380;
export const SLIM = 500; // px; a narrower view is laid out for a phone
export const CLIENT_RADIUS = 15;
export const MIN_NAMED_RADIUS = 13; // px; the name doesn't fit inside a node with a smaller radius
export const LABELED_NODES_MAX = 9; // with more nodes than this, there is no room for labels
export const LINE_HEIGHT = 15; // px for a line of a node's label
export const CLIENT_CHARS = 8; // characters in a client's box, which grows with the name

export const FIGURE_HEIGHT = 44; // px for a figure with a caption
export const BODY_TOP = 14; // px; the caption is above the body
export const BODY_HEIGHT = 29;
export const COMPACT_HEIGHT = 22; // px for a figure in a table, whose header has the caption

export const clientHalfWidth = (name) => Math.max(18, 7 + 4.1 * Math.min(name.length, CLIENT_CHARS));
// The number of characters that fit inside a server.
export const nameChars = (radius) => Math.max(3, Math.min(6, Math.floor(radius / 3.8)));
