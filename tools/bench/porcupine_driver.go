// Checks a key-value history with Porcupine, and prints the verdict and the CPU time as JSON.
package main

import (
	"fmt"
	"hash/maphash"
	"log"
	"math"
	"os"
	"regexp"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
)

type request struct{ op, key, value string }

var entry = regexp.MustCompile(
	`:process (\d+), :type :(\w+), :f :(\w+), :key "(.*?)", :value (?:nil|"(.*?)")`)
var seed = maphash.MakeSeed()

// The state is the value of one key, because the history is partitioned by key.
var model = porcupine.Model{
	Partition: byKey,
	Init:      func() any { return "" },
	Hash:      func(state any) uint64 { return maphash.String(seed, state.(string)) },
	Step: func(state, input, output any) (bool, any) {
		switch r := input.(request); r.op {
		case "put":
			return true, r.value
		case "append":
			return true, state.(string) + r.value
		default:
			return output == state, state
		}
	},
}

func byKey(history []porcupine.Operation) (parts [][]porcupine.Operation) {
	index := map[string]int{}
	for _, operation := range history {
		key := operation.Input.(request).key
		if _, known := index[key]; !known {
			index[key] = len(parts)
			parts = append(parts, nil)
		}
		parts[index[key]] = append(parts[index[key]], operation)
	}
	return parts
}

// parse uses the position of each entry as its time. An operation whose outcome is unknown
// returns after all others, which is how Porcupine's own tests represent a timeout.
func parse(text string) (history []porcupine.Operation) {
	pending := map[string]int{}
	for position, match := range entry.FindAllStringSubmatch(text, -1) {
		process, value := match[1], match[5]
		if match[2] == "invoke" {
			pending[process] = len(history)
			input := request{match[3], match[4], value}
			history = append(history, porcupine.Operation{Input: input, Call: int64(position)})
		} else {
			operation := &history[pending[process]]
			operation.Output, operation.Return = value, int64(position)
			if match[2] == "info" {
				operation.Return = math.MaxInt64
			}
		}
	}
	return history
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		log.Fatal(err)
	}
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func main() {
	start := cpuSeconds()
	text, err := os.ReadFile(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	result := porcupine.CheckOperationsTimeout(model, parse(string(text)), 10*time.Second)
	valid := map[porcupine.CheckResult]string{
		porcupine.Ok: "true", porcupine.Illegal: "false", porcupine.Unknown: "null"}[result]
	fmt.Printf("{\"valid\": %s, \"cpu_s\": %f}\n", valid, cpuSeconds()-start)
}
