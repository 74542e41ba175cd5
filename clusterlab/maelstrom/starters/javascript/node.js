#!/usr/bin/env node
// A Maelstrom node that replies to `echo`. Add a handler for each new type of message.

const TICK_MS = 200;
const node = { id: "", peers: [] };

// Standard output is only for messages, so log with console.error.
function send(dest, body) {
  process.stdout.write(`${JSON.stringify({ src: node.id, dest, body })}\n`);
}

// The reply to a request of type `x` has the type `x_ok`.
function reply(src, request, fields = {}) {
  send(src, { type: `${request.type}_ok`, in_reply_to: request.msg_id, ...fields });
}

const handlers = {
  init(src, body) {
    node.id = body.node_id;
    node.peers = body.node_ids.filter((id) => id !== node.id);
    reply(src, body);
  },

  echo(src, body) {
    reply(src, body, { echo: body.echo });
  },
};

function tick() {
  // Do periodic work here, such as retries.
}

let unfinished = "";
process.stdin.setEncoding("utf8").on("data", (text) => {
  const lines = (unfinished + text).split("\n");
  unfinished = lines.pop();
  for (const { src, body } of lines.map((line) => JSON.parse(line))) {
    if (!handlers[body.type]) throw new Error(`no handler for ${body.type}`);
    handlers[body.type](src, body);
  }
});
setInterval(tick, TICK_MS).unref();
