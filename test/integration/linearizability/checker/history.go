package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

// History mirrors the type of the same name in ../history.ts, which documents the fields.
type History struct {
	Operations []Operation `json:"operations"`
	Watches    []Watch     `json:"watches"`
}

// An Operation is one request of one client.
type Operation struct {
	Client   int     `json:"client"`
	Endpoint string  `json:"endpoint"`
	Kind     string  `json:"kind"`
	Key      string  `json:"key"`
	Value    string  `json:"value"`
	Expected string  `json:"expected"`
	Start    int64   `json:"start"`
	End      int64   `json:"end"`
	Outcome  string  `json:"outcome"`
	Revision int64   `json:"revision"`
	Found    Version `json:"found"`
	Swapped  bool    `json:"swapped"`
	Error    string  `json:"error"`
}

// A Version is a value and the revision that wrote it. The zero Version is an absent key.
type Version struct {
	Value    string `json:"value"`
	Revision int64  `json:"revision"`
}

// A Watch holds all events that one watcher received, over all of its connections.
type Watch struct {
	Events []Event `json:"events"`
}

// An Event is one change that a watcher received.
type Event struct {
	Endpoint string `json:"endpoint"`
	Key      string `json:"key"`
	Version
}

// A Write is a change that is known to be committed.
type Write struct {
	Key string
	Version
}

func (op Operation) isAcknowledgedWrite() bool {
	return op.Outcome == "ok" && (op.Kind == "put" || op.Swapped)
}

func readHistory(path string) (History, error) {
	var history History
	file, err := os.Open(path)
	if err != nil {
		return history, err
	}
	defer file.Close()
	decoder := json.NewDecoder(file)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&history); err != nil {
		return history, err
	}
	return history, validate(history)
}

// validate rejects a history that breaks an assumption of the checks, since it could pass wrongly.
func validate(history History) error {
	if len(history.Operations) == 0 {
		return errors.New("it has no operations")
	}
	values := map[string]bool{"": true}
	for index, op := range history.Operations {
		switch {
		case op.Kind != "get" && op.Kind != "put" && op.Kind != "cas":
			return fmt.Errorf("operation %d has the invalid kind %q", index, op.Kind)
		case op.Outcome != "ok" && op.Outcome != "failed" && op.Outcome != "unknown":
			return fmt.Errorf("operation %d has the invalid outcome %q", index, op.Outcome)
		case op.End < op.Start:
			return fmt.Errorf("operation %d ends before it starts", index)
		case op.Kind != "get" && values[op.Value]:
			return fmt.Errorf("operation %d writes %q, which is empty or not unique", index, op.Value)
		}
		values[op.Value] = true
	}
	return nil
}

// committedWrites returns the committed writes by value. A write is committed if it was
// acknowledged, or if its outcome is unknown and a client or a watcher saw its value. The first
// sighting sets the revision; the checks then report every sighting that disagrees.
func committedWrites(history History) map[string]Write {
	writes := map[string]Write{}
	unknownKeys := map[string]string{}
	for _, op := range history.Operations {
		if op.isAcknowledgedWrite() {
			writes[op.Value] = Write{op.Key, Version{op.Value, op.Revision}}
		} else if op.Outcome == "unknown" && op.Kind != "get" {
			unknownKeys[op.Value] = op.Key
		}
	}
	resolve := func(seen Version) {
		if key, isUnknown := unknownKeys[seen.Value]; isUnknown {
			writes[seen.Value] = Write{key, seen}
			delete(unknownKeys, seen.Value)
		}
	}
	for _, op := range history.Operations {
		resolve(op.Found)
	}
	for _, watch := range history.Watches {
		for _, event := range watch.Events {
			resolve(event.Version)
		}
	}
	return writes
}
