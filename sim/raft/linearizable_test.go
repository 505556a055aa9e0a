package raft

import (
	"math"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"
)

// registerOperation is a client request: either a write of a unique value or a read.
type registerOperation struct {
	key   string
	write bool
	value string
}

// opHistory records client operations and their results. A write without a response has the return time noReturnTimestamp,
// since it may take effect at any time or not at all.
type opHistory []porcupine.Operation

const noReturnTimestamp = math.MaxInt64

// porcupineRegisterModel is the porcupine model of a key: a read returns the most recent write.
var porcupineRegisterModel = porcupine.Model{
	Partition: func(history []porcupine.Operation) (parts [][]porcupine.Operation) {
		byKey := map[string]int{}
		for _, op := range history {
			key := op.Input.(registerOperation).key
			i, ok := byKey[key]
			if !ok {
				i = len(parts)
				byKey[key] = i
				parts = append(parts, nil)
			}
			parts[i] = append(parts[i], op)
		}
		return parts
	},
	Init: func() any { return "" },
	Step: func(state, input, output any) (bool, any) {
		op := input.(registerOperation)
		if op.write {
			return true, op.value
		}
		return output.(string) == state.(string), state
	},
}

// linearizable reports whether the operations can be ordered, each between its call and return, so that every read sees
// the most recent write. The search is exhaustive and has no time limit.
func (h opHistory) linearizable() bool {
	return porcupine.CheckOperations(porcupineRegisterModel, h.resolveOpenWrites())
}

// resolveOpenWrites assigns return times to the writes that got no response, which would otherwise make the search
// exponential. Values are unique, so a write that was read took effect before the first such read returned. A write
// that was never read affects no result and is dropped.
func (h opHistory) resolveOpenWrites() (list opHistory) {
	seen := map[string]int64{} // for each value, when the first read of it returned
	for _, op := range h {
		if in := op.Input.(registerOperation); !in.write {
			if at, ok := seen[op.Output.(string)]; !ok || op.Return < at {
				seen[op.Output.(string)] = op.Return
			}
		}
	}
	for _, op := range h {
		if op.Return == noReturnTimestamp {
			at, read := seen[op.Input.(registerOperation).value]
			if !read {
				continue
			}
			op.Return = max(at, op.Call)
		}
		list = append(list, op)
	}
	return list
}

func TestCheckerRejectsNonLinearizableHistories(t *testing.T) {
	write := func(value string, from, to int64) porcupine.Operation {
		return porcupine.Operation{Input: registerOperation{key: "k", write: true, value: value}, Output: "", Call: from, Return: to}
	}
	read := func(value string, from, to int64) porcupine.Operation {
		return porcupine.Operation{Input: registerOperation{key: "k"}, Output: value, Call: from, Return: to}
	}
	other := write("c", 15, 16)
	other.Input = registerOperation{key: "another", write: true, value: "c"}
	for name, c := range map[string]struct { // any order: the test cases are independent
		linearizable bool
		history      opHistory
	}{
		"a read after a write":       {true, opHistory{write("a", 0, 10), read("a", 20, 30)}},
		"a read during a write":      {true, opHistory{write("a", 0, 10), write("b", 20, 40), read("a", 25, 30)}},
		"keys are independent":       {true, opHistory{write("a", 0, 10), other, read("a", 20, 30)}},
		"a stale read":               {false, opHistory{write("a", 0, 10), write("b", 20, 30), read("a", 40, 50)}},
		"a lost write":               {false, opHistory{write("a", 0, 10), read("", 20, 30)}},
		"reads that go back":         {false, opHistory{write("a", 0, 100), read("a", 10, 20), read("", 30, 40)}},
		"unanswered, happened late":  {true, opHistory{write("a", 0, noReturnTimestamp), read("", 10, 20), read("a", 30, 40)}},
		"unanswered, never happened": {true, opHistory{write("a", 0, noReturnTimestamp), read("", 10, 20)}},
		"unanswered, then undone":    {false, opHistory{write("a", 0, noReturnTimestamp), read("a", 10, 20), read("", 30, 40)}},
		"read before it was written": {false, opHistory{read("a", 0, 10), write("a", 20, noReturnTimestamp)}},
		"a value that nobody wrote":  {false, opHistory{read("x", 0, 10)}},
		"unanswered, and a stale read after it": {false,
			opHistory{write("a", 0, 5), write("b", 6, noReturnTimestamp), read("b", 10, 20), read("a", 30, 40)}},
	} {
		for i := range c.history {
			c.history[i].ClientId = i
		}
		require.Equal(t, c.linearizable, c.history.linearizable(), name)
	}
}
