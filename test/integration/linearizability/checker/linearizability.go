package main

import (
	"fmt"
	"math"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

// register is the sequential specification of one key. Its state is a Version.
var register = porcupine.Model{
	Init: func() interface{} { return Version{} },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		return step(state.(Version), input.(Operation))
	},
	DescribeOperation: func(input, _ interface{}) string { return describe(input.(Operation)) },
}

func step(current Version, op Operation) (bool, Version) {
	written := Version{op.Value, op.Revision}
	switch {
	case op.Kind == "get":
		return op.Found == current, current
	case op.Kind == "put":
		return op.Revision > current.Revision, written
	case op.Swapped:
		return op.Expected == current.Value && op.Revision > current.Revision, written
	default:
		return op.Expected != current.Value && op.Found == current, current
	}
}

func describe(op Operation) string {
	switch {
	case op.Kind == "get":
		return fmt.Sprintf("get() -> %v", op.Found)
	case op.Kind == "put":
		return fmt.Sprintf("put(%q) -> revision %d", op.Value, op.Revision)
	case op.Swapped:
		return fmt.Sprintf("cas(%q, %q) -> revision %d", op.Expected, op.Value, op.Revision)
	default:
		return fmt.Sprintf("cas(%q, %q) -> found %v", op.Expected, op.Value, op.Found)
	}
}

// operationsByKey prepares the history for Porcupine. Every operation touches one key, so the
// history is linearizable if and only if the history of each key is.
//
// A write with an unknown outcome that somebody saw stays open: it may take effect at any time
// after its start. One that nobody saw is left out, which keeps the search small. That does not
// change the verdict: values are unique, and every read and every failed compare-and-swap returns
// the value that it found, so no response can depend on an unseen write.
func operationsByKey(history History, writes map[string]Write) map[string][]porcupine.Operation {
	byKey := map[string][]porcupine.Operation{}
	for _, op := range history.Operations {
		if op.Outcome != "ok" {
			write, isCommitted := writes[op.Value]
			if !isCommitted {
				continue
			}
			op.End, op.Revision, op.Swapped = math.MaxInt64, write.Revision, op.Kind == "cas"
		}
		entry := porcupine.Operation{ClientId: op.Client, Input: op, Call: op.Start, Return: op.End}
		byKey[op.Key] = append(byKey[op.Key], entry)
	}
	return byKey
}

func checkLinearizability(
	history History, writes map[string]Write, timeout time.Duration, path string,
) []Violation {
	byKey := operationsByKey(history, writes)
	var keys []string
	for key := range byKey {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	var violations []Violation
	for index, key := range keys {
		result, info := porcupine.CheckOperationsVerbose(register, byKey[key], timeout)
		switch result {
		case porcupine.Ok:
		case porcupine.Illegal:
			page := fmt.Sprintf("%s.%d.html", path, index)
			hint := "see " + page
			if err := porcupine.VisualizePath(register, info, page); err != nil {
				hint = fmt.Sprintf("cannot write the visualization: %v", err)
			}
			violations = append(violations,
				violation("not-linearizable", "key %s is not linearizable; %s", key, hint))
		default:
			violations = append(violations,
				violation("timeout", "no verdict for key %s within %v", key, timeout))
		}
	}
	return violations
}
