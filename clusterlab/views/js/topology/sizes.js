// Sizes that several parts of the topology view share.

export const STAGE_HEIGHT = 380;
export const CLIENT_RADIUS = 15;
export const MIN_NAMED_RADIUS = 13; // px; the name doesn't fit inside a node with a smaller radius
export const LABELED_NODES_MAX = 9; // with more nodes than this, there is no room for labels

export const CLIENT_CHARS = 6; // characters in a client's box; more than four use a smaller font
