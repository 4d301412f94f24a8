// Command history-checker checks a recorded history of etcd clients.
//
// Usage: history-checker [-timeout 1m] history.json
//
// It prints the violations as a JSON array and exits with 0 if there are none, or with 1 if there
// are some. It exits with 2 if it cannot read the history. For each key that is not linearizable,
// it writes Porcupine's visualization next to the history.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"time"
)

// A Violation is one broken guarantee.
type Violation struct {
	Kind    string `json:"kind"`
	Message string `json:"message"`
}

func violation(kind, format string, args ...interface{}) Violation {
	return Violation{Kind: kind, Message: fmt.Sprintf(format, args...)}
}

func main() {
	timeout := flag.Duration("timeout", time.Minute, "time limit of the search for each key")
	flag.Parse()
	path := flag.Arg(0)
	history, err := readHistory(path)
	if err != nil {
		fmt.Fprintf(os.Stderr, "Cannot read the history %q: %v\n", path, err)
		os.Exit(2)
	}
	writes := committedWrites(history)
	violations := []Violation{}
	violations = append(violations, checkLinearizability(history, writes, *timeout, path)...)
	violations = append(violations, checkRevisions(history)...)
	violations = append(violations, checkWatches(history, writes)...)
	if err := json.NewEncoder(os.Stdout).Encode(violations); err != nil {
		fmt.Fprintf(os.Stderr, "Cannot print the result: %v\n", err)
		os.Exit(2)
	}
	if len(violations) > 0 {
		os.Exit(1)
	}
}
