//! A Maelstrom node that replies to `echo`. Add an arm to `handle` for each new type of message.

use serde_json::{json, Value};
use std::sync::{Arc, Mutex};
use std::{io, thread, time::Duration};

const TICK: Duration = Duration::from_millis(200);

/// The node's state. Only one of its methods runs at a time.
#[derive(Default)]
struct Node {
    id: String,
    peers: Vec<String>,
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

impl Node {
    /// Standard output is only for messages, so log with `eprintln!`.
    fn send(&self, dest: &str, body: Value) {
        println!("{}", json!({"src": self.id, "dest": dest, "body": body}));
    }

    /// The reply to a request of type `x` has the type `x_ok`.
    fn reply(&self, src: &str, request: &Value, mut body: Value) {
        body["type"] = json!(format!("{}_ok", text(&request["type"])));
        body["in_reply_to"] = request["msg_id"].clone();
        self.send(src, body);
    }

    fn handle(&mut self, src: &str, body: &Value) {
        match text(&body["type"]) {
            "init" => {
                self.id = text(&body["node_id"]).to_owned();
                let ids = body["node_ids"].as_array().expect("a list").iter().map(text);
                self.peers = ids.filter(|id| *id != self.id).map(String::from).collect();
                self.reply(src, body, json!({}));
            }
            "echo" => self.reply(src, body, json!({"echo": body["echo"]})),
            other => panic!("no handler for {other}"),
        }
    }

    fn tick(&mut self) {
        // Do periodic work here, such as retries.
    }
}

fn main() -> io::Result<()> {
    let node = Arc::new(Mutex::new(Node::default()));
    let ticking = Arc::clone(&node);
    thread::spawn(move || loop {
        thread::sleep(TICK);
        ticking.lock().unwrap().tick();
    });
    for line in io::stdin().lines() {
        let message: Value = serde_json::from_str(&line?)?;
        node.lock().unwrap().handle(text(&message["src"]), &message["body"]);
    }
    Ok(())
}
