// A Maelstrom node that replies to "echo". Add a case to handle for each new type of message.
package main

import (
	"encoding/json"
	"io"
	"log"
	"os"
	"time"
)

const tickInterval = 200 * time.Millisecond

// Body is a JSON object. Its numbers are float64, and its lists are []any.
type Body map[string]any

type Message struct {
	Src  string `json:"src"`
	Dest string `json:"dest"`
	Body Body   `json:"body"`
}

// Node holds the state. Only one of its methods runs at a time.
type Node struct {
	id    string
	peers []string
}

// Standard output is only for messages, so log with log.Printf.
func (n *Node) send(dest string, body Body) {
	if err := json.NewEncoder(os.Stdout).Encode(Message{n.id, dest, body}); err != nil {
		log.Fatal(err)
	}
}

// The reply to a request of type "x" has the type "x_ok".
func (n *Node) reply(request Message, body Body) {
	body["type"] = request.Body["type"].(string) + "_ok"
	body["in_reply_to"] = request.Body["msg_id"]
	n.send(request.Src, body)
}

func (n *Node) handle(m Message) {
	switch m.Body["type"] {
	case "init":
		n.id = m.Body["node_id"].(string)
		for _, id := range m.Body["node_ids"].([]any) {
			if id != n.id {
				n.peers = append(n.peers, id.(string))
			}
		}
		n.reply(m, Body{})
	case "echo":
		n.reply(m, Body{"echo": m.Body["echo"]})
	default:
		log.Fatalf("no handler for %v", m.Body["type"])
	}
}

func (n *Node) tick() {
	// Do periodic work here, such as retries.
}

func read(messages chan<- Message) {
	input := json.NewDecoder(os.Stdin)
	for {
		var m Message
		if err := input.Decode(&m); err == io.EOF {
			close(messages)
			return
		} else if err != nil {
			log.Fatal(err)
		}
		messages <- m
	}
}

func main() {
	node, messages, ticker := &Node{}, make(chan Message), time.NewTicker(tickInterval)
	go read(messages)
	for {
		select {
		case m, open := <-messages:
			if !open {
				return
			}
			node.handle(m)
		case <-ticker.C:
			node.tick()
		}
	}
}
