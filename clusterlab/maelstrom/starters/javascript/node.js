#!/usr/bin/env node
// A Maelstrom node that replies to `echo`. Add a handler for each new type of message.

const TICK_MS = 200;
const RPC_TIMEOUT_MS = 1000;
const [TIMEOUT, CRASH, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED] = [0, 13, 20, 22];
const node = { id: "", peers: [] };

// To wait for a reply, make a handler `async`. Other handlers can run at each `await`.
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

// Standard output is only for messages, so log with console.error.
function send(dest, body) {
  process.stdout.write(`${JSON.stringify({ src: node.id, dest, body })}\n`);
}

// The reply to a request of type `x` has the type `x_ok`.
function reply(src, request, fields = {}) {
  send(src, { type: `${request.type}_ok`, in_reply_to: request.msg_id, ...fields });
}

// An error reply. After the code TIMEOUT, the request may or may not have taken effect.
class RpcError extends Error {
  constructor(code, text) {
    super(`error ${code}: ${text}`);
    this.code = code;
  }
}

const waiting = new Map();
let lastMessageId = 0;

// Sends a request and returns the body of its reply, or throws an RpcError.
async function rpc(dest, body, timeoutMs = RPC_TIMEOUT_MS) {
  const id = ++lastMessageId;
  const timeout = { type: "error", code: TIMEOUT, text: `${dest} didn't reply to ${body.type}` };
  let timer;
  const result = await new Promise((resolve) => {
    waiting.set(id, resolve);
    timer = setTimeout(resolve, timeoutMs, timeout);
    send(dest, { ...body, msg_id: id });
  });
  clearTimeout(timer);
  waiting.delete(id);
  if (result.type === "error") throw new RpcError(result.code, result.text);
  return result;
}

// The store is "lin-kv", "seq-kv" or "lww-kv".
// biome-ignore lint/correctness/noUnusedVariables: your handlers will use it
const kv = {
  // Returns `fallback` if the key doesn't exist.
  async read(store, key, fallback = null) {
    try {
      return (await rpc(store, { type: "read", key })).value;
    } catch (error) {
      if (error.code !== KEY_DOES_NOT_EXIST) throw error;
      return fallback;
    }
  },

  async write(store, key, value) {
    await rpc(store, { type: "write", key, value });
  },

  // Sets a key to `to` if its value is `from` or it doesn't exist. Returns whether it was set.
  async cas(store, key, from, to) {
    try {
      await rpc(store, { type: "cas", key, from, to, create_if_not_exists: true });
      return true;
    } catch (error) {
      if (error.code !== PRECONDITION_FAILED) throw error;
      return false;
    }
  },
};

// You shouldn't need to change the rest of this file.

// Runs a handler. If it doesn't catch an RpcError, its request has an unknown outcome.
async function call(handler, src, body = {}) {
  try {
    await handler(src, body);
  } catch (error) {
    if (!(error instanceof RpcError)) throw error;
    console.error(error.message);
    if (body.msg_id !== undefined) {
      reply(src, body, { type: "error", code: CRASH, text: error.message });
    }
  }
}

function receive({ src, body }) {
  if (waiting.has(body.in_reply_to)) {
    waiting.get(body.in_reply_to)(body);
  } else if (handlers[body.type]) {
    call(handlers[body.type], src, body);
  } else if (body.in_reply_to === undefined) {
    // Only a reply that nothing waits for, perhaps after a timeout, needs no handler.
    throw new Error(`no handler for ${body.type}`);
  }
}

let unfinished = "";
process.stdin.setEncoding("utf8").on("data", (text) => {
  const lines = (unfinished + text).split("\n");
  unfinished = lines.pop();
  for (const line of lines) receive(JSON.parse(line));
});
setInterval(() => call(tick), TICK_MS).unref();
