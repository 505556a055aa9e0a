package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// TestHistoryRoundTrip reads events back individually and in batches, and compares them with a plain slice.
func TestHistoryRoundTrip(t *testing.T) {
	text := rapid.SampledFrom([]string{"", "worker-1", "kubelet", "lease/kube-node-lease/worker-1", "\x00\xff", "é"})
	number := rapid.OneOf(rapid.Int64Range(0, 300), rapid.Int64())
	rapid.Check(t, func(t *rapid.T) {
		var h encodedEventLog
		var want, got []Event
		for range rapid.IntRange(1, 4).Draw(t, "pieces") {
			event := Event{T: Time(number.Draw(t, "T")), Cause: EventID(number.Draw(t, "Cause")),
				Level: Level(rapid.IntRange(0, 3).Draw(t, "Level")), Machine: text.Draw(t, "Machine"),
				Component: text.Draw(t, "Component"), Reason: text.Draw(t, "Reason"), Object: text.Draw(t, "Object"),
				Message: text.Draw(t, "Message"), Since: EventID(number.Draw(t, "Since")),
				Wait: time.Duration(number.Draw(t, "Wait")), Setting: text.Draw(t, "Setting"),
				Related: text.Draw(t, "Related"), How: text.Draw(t, "How"), Name: text.Draw(t, "Name"),
				Count: number.Draw(t, "Count"), Total: number.Draw(t, "Of")}
			for range rapid.IntRange(1, 2*historyChunkSize).Draw(t, "times") {
				event.Cause++
				h.add(&event)
				event.Seq = EventID(len(want) + 1)
				want = append(want, event)
			}
			got = h.appendEventsFrom(EventID(len(got)+1), got)
		}
		require.Equal(t, want, got)
		id := rapid.IntRange(1, len(want)).Draw(t, "id")
		require.Equal(t, want[id-1], h.event(EventID(id)))
	})
}

// TestOnlyRoutineEventsInternObjectNames records 1,000 renewals of one Lease and events for 1,000 different pods.
func TestOnlyRoutineEventsInternObjectNames(t *testing.T) {
	var h encodedEventLog
	for range 1000 {
		h.add(&Event{Level: LevelRoutine, Component: "kubelet", Object: "lease/kube-node-lease/worker-1"})
	}
	require.Less(t, len(h.chunks[0].data)/historyChunkSize, len("lease/kube-node-lease/worker-1"))
	for i := range 1000 {
		h.add(&Event{Level: LevelDetail, Component: "kubelet", Object: fmt.Sprint("pod/default/web-", i)})
	}
	require.Equal(t, []string{"kubelet", "lease/kube-node-lease/worker-1"}, slices.Sorted(slices.Values(h.internedStrings)))
}

// Two traces have the same digest only if every field of every event matches. Calling Digest partway through does not
// affect the result.
func TestDigestCoversEveryFieldOfEveryEvent(t *testing.T) {
	const events = 2*historyChunkSize + 3
	digest := func(at int, change func(*Event), asked int) string {
		k := New(1)
		defer k.Close()
		for i := range events {
			e := Event{Level: LevelDetail, Machine: "m", Component: "c", Reason: "R", Object: "pod/a", Message: "text", Wait: 1,
				Setting: "s", Related: "node/b", Cause: EventID(i), Since: EventID(i)}
			if i == at {
				change(&e)
			}
			k.Root().Emit(e)
			if i == asked {
				k.Trace().Digest()
			}
		}
		return k.Trace().Digest()
	}
	same := digest(-1, nil, -1)
	for _, asked := range []int{0, historyChunkSize - 1, historyChunkSize, events - 1} {
		require.Equal(t, same, digest(-1, nil, asked), "asked before, at %d", asked)
	}
	changes := map[string]func(*Event){
		"level": func(e *Event) { e.Level = LevelSignificant }, "machine": func(e *Event) { e.Machine = "n" },
		"component": func(e *Event) { e.Component = "d" }, "reason": func(e *Event) { e.Reason = "S" },
		"object": func(e *Event) { e.Object = "pod/b" }, "message": func(e *Event) { e.Message = "texts" },
		"wait": func(e *Event) { e.Wait = 2 }, "setting": func(e *Event) { e.Setting = "" },
		"related": func(e *Event) { e.Related = "" }, "cause": func(e *Event) { e.Cause += 2 },
		"since": func(e *Event) { e.Since += 2 }, "how": func(e *Event) { e.How = "Expired" },
		"name": func(e *Event) { e.Name = "a" }, "count": func(e *Event) { e.Count = 1 },
		"of": func(e *Event) { e.Total = 1 }, "the bound between two texts": func(e *Event) {
			e.Object, e.Related = "pod/anode", "/b"
		}}
	for name, change := range changes {
		for _, at := range []int{0, historyChunkSize, events - 1} {
			require.NotEqual(t, same, digest(at, change, -1), "%s at %d", name, at)
		}
	}
}
