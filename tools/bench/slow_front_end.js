// Imitates a busy front end, which handles only `messagesPerS` of the kernel's messages per second, of any kind.
// It has to run before the page's own scripts.
const frontEnd = { messagesPerS: Infinity, received: 0 };
window.frontEnd = frontEnd;

const onmessage = Object.getOwnPropertyDescriptor(WebSocket.prototype, "onmessage");
Object.defineProperty(WebSocket.prototype, "onmessage", {
  set(handle) {
    const waiting = [];
    let dueAt = 0;
    const costMs = () => 1000 / frontEnd.messagesPerS;
    const next = () => {
      while (waiting.length && (!costMs() || performance.now() >= dueAt)) {
        handle(waiting.shift());
        dueAt += costMs();
      }
      if (waiting.length) setTimeout(next, dueAt - performance.now());
    };
    onmessage.set.call(this, (event) => {
      frontEnd.received++;
      if (waiting.push(event) > 1) return;
      dueAt = performance.now() + costMs();
      next();
    });
  },
});
