package main

import "sort"

// checkWatches checks that each watcher received exactly the committed writes, in revision order.
func checkWatches(history History, writes map[string]Write) []Violation {
	required := requiredWrites(history, writes)
	var violations []Violation
	for watcher, watch := range history.Watches {
		received := map[Write]bool{}
		var previous int64
		for _, event := range watch.Events {
			write := Write{event.Key, event.Version}
			committed, isCommitted := writes[event.Value]
			switch {
			case !isCommitted || committed != write:
				violations = append(violations, violation("invented-event",
					"watcher %d received %v from %s, which no client wrote",
					watcher, write, event.Endpoint))
				continue
			case received[write]:
				violations = append(violations, violation("duplicated-event",
					"watcher %d received %v again, from %s", watcher, write, event.Endpoint))
			case event.Revision <= previous:
				violations = append(violations, violation("reordered-event",
					"watcher %d received %v from %s after revision %d",
					watcher, write, event.Endpoint, previous))
			}
			received[write], previous = true, event.Revision
		}
		for _, write := range required {
			if !received[write] {
				violations = append(violations, violation("lost-event",
					"watcher %d never received %v", watcher, write))
			}
		}
	}
	return violations
}

// requiredWrites returns the committed writes up to the last acknowledged one, in revision order.
// A write with an unknown outcome may commit after that, when some watchers have already stopped.
func requiredWrites(history History, writes map[string]Write) []Write {
	var last int64
	for _, op := range history.Operations {
		if op.isAcknowledgedWrite() && op.Revision > last {
			last = op.Revision
		}
	}
	var required []Write
	for _, write := range writes {
		if write.Revision <= last {
			required = append(required, write)
		}
	}
	sort.Slice(required, func(a, b int) bool { return required[a].Revision < required[b].Revision })
	return required
}
