// A Maelstrom node that replies to "echo". Add a case to handle for each new type of message.
// The helpers for replies, RPC and the key-value stores are in network.go.
package main

import (
	"log"
	"time"
)

const (
	tickInterval = 200 * time.Millisecond
	rpcTimeout   = time.Second
)

// Node holds the state. Only one of its methods runs at a time, but others can run while one is
// waiting in rpc, kvRead, kvWrite or kvCas.
type Node struct {
	Network
	peers []string
}

// If handle returns an error, the client is told that its request has an unknown outcome.
func (n *Node) handle(m Message) error {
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
		// A reply that nothing waits for, perhaps after a timeout, needs no handler.
		if m.Body["in_reply_to"] == nil {
			log.Fatalf("no handler for %v", m.Body["type"])
		}
	}
	return nil
}

func (n *Node) tick() {
	// Do periodic work here, such as retries.
}

func main() {
	node := &Node{}
	node.serve(node.handle, node.tick)
}
