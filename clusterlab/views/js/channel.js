// A replacement for a widget's channel to its kernel. `deliver` passes a message to the view.
export function channelTo(send) {
  const listeners = new Set();
  return {
    send,
    deliver: (content) => listeners.forEach((listener) => listener(content, [])),
    on: (name, listener) => name === "msg:custom" && listeners.add(listener),
    off: (name, listener) => listeners.delete(listener),
  };
}
