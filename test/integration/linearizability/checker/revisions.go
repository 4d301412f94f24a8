package main

import "sort"

// checkRevisions checks the order across keys, which the check of each single key cannot see. A
// response must not have a lower revision than one that arrived before its request started, and
// each write must have a new revision.
func checkRevisions(history History) []Violation {
	var byStart []Operation
	for _, op := range history.Operations {
		if op.Outcome == "ok" {
			byStart = append(byStart, op)
		}
	}
	byEnd := append([]Operation{}, byStart...)
	sort.SliceStable(byStart, func(a, b int) bool { return byStart[a].Start < byStart[b].Start })
	sort.SliceStable(byEnd, func(a, b int) bool { return byEnd[a].End < byEnd[b].End })

	var violations []Violation
	var highest int64
	ended := 0
	valueAt := map[int64]string{}
	for _, op := range byStart {
		for ; ended < len(byEnd) && byEnd[ended].End < op.Start; ended++ {
			if byEnd[ended].Revision > highest {
				highest = byEnd[ended].Revision
			}
		}
		if op.Revision < highest || (op.isAcknowledgedWrite() && op.Revision == highest) {
			violations = append(violations, violation("stale-revision",
				"%s answered a %s of %s with revision %d, after a client had seen revision %d",
				op.Endpoint, op.Kind, op.Key, op.Revision, highest))
		}
		if !op.isAcknowledgedWrite() {
			continue
		}
		if other, isTaken := valueAt[op.Revision]; isTaken {
			violations = append(violations, violation("reused-revision",
				"the writes of %q and %q both have revision %d", other, op.Value, op.Revision))
		}
		valueAt[op.Revision] = op.Value
	}
	return violations
}
