// Package sequence draws the messages behind an event as a sequence diagram for the terminal.
//
// A run has thousands of messages, and a diagram shows a few dozen. The causal chain of the event decides which: the writes
// on the chain, the watch events that woke the next component, the last message before a timeout and those that were lost
// during it, and the votes of an election. Every arrow is a message of the run's film.Recording.
//
// Start reading at New. select.go chooses the messages, and draw.go lays them out.
package sequence

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/sim"
)

// Diagram is a sequence diagram.
type Diagram struct {
	Lifelines []film.Endpoint `json:"lifelines"` // from left to right
	Rows      []Row           `json:"rows"`      // in order of time
	// Incomplete is set if the recording has left out messages that the diagram might have shown.
	Incomplete bool `json:"incomplete,omitempty"`

	machines []film.Machine
	states   *story.StateIndex
}

// RowKind says what a row of a diagram shows.
type RowKind string

// The kinds of rows.
const (
	ActionRow  RowKind = "action"  // a command or an injected fault
	EventRow   RowKind = "event"   // an event of the causal chain
	TimerRow   RowKind = "timer"   // a component begins to wait
	ExpiryRow  RowKind = "expiry"  // a timer runs out some time before its owner acts
	MessageRow RowKind = "message" // a message is sent
)

// Row is one thing that happens in a diagram. Times are in seconds since the scenario started.
type Row struct {
	T    float64       `json:"t"`
	Kind RowKind       `json:"kind"`
	From film.Endpoint `json:"from,omitempty"` // the sender of a message, or where an event happens or a timer runs
	To   film.Endpoint `json:"to,omitempty"`   // the receiver of a message, if it has one
	Text string        `json:"text"`
	Lost bool          `json:"lost,omitempty"` // the message had not arrived by the end of the diagram

	Command string  `json:"command,omitempty"` // what was typed for an action
	Setting string  `json:"setting,omitempty"` // the setting that determines a timer's duration
	Until   float64 `json:"until,omitempty"`   // when a timer expires

	tone story.TextTone
}

// New returns the diagram of a causal chain, as returned by story.CausalChain. The run must have a Recording and all of its
// events. Only the first write is followed through etcd, unless verbose is set.
func New(run *story.RunRecord, chain []story.CausalChainStep, verbose bool) *Diagram {
	s := newRowSelector(run, seconds(chain[0].Time), verbose)
	if verbose { // Also add the non-verbose chain. The verbose one lacks the events that report a write, such as Scheduled, and their timers.
		chain = slices.Concat(chain, story.CausalChain(run, chain[0].Event.Seq, false))
	}
	s.selectChain(chain)
	d := &Diagram{Lifelines: []film.Endpoint{}, Rows: append(s.rows, s.messageRows()...), machines: run.Recording.Machines, states: s.states}
	// The sort is stable, so a message that is sent at the time of an event stays after that event, which caused it.
	slices.SortStableFunc(d.Rows, func(a, b Row) int { return cmp.Compare(a.T, b.T) })
	for _, row := range d.Rows {
		for _, endpoint := range []film.Endpoint{row.From, row.To} {
			if endpoint != "" && !slices.Contains(d.Lifelines, endpoint) {
				d.Lifelines = append(d.Lifelines, endpoint)
			}
		}
	}
	slices.SortStableFunc(d.Lifelines, compareLifelines)
	d.Incomplete = s.isIncomplete()
	return d
}

// HasMessages reports whether the diagram has any arrow.
func (d *Diagram) HasMessages() bool {
	return slices.ContainsFunc(d.Rows, func(row Row) bool { return row.Kind == MessageRow })
}

// compareLifelines puts clients on the left in order of appearance, then the API servers, then etcd. So requests point to the
// right.
func compareLifelines(a, b film.Endpoint) int {
	tier := func(e film.Endpoint) int {
		switch {
		case isEtcd(e):
			return 2
		case e.Name() == film.APIServer:
			return 1
		}
		return 0
	}
	if tier(a) == 0 && tier(b) == 0 {
		return 0
	}
	return cmp.Or(cmp.Compare(tier(a), tier(b)), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

func isEtcd(e film.Endpoint) bool {
	return e.Name() == film.Etcd || strings.HasPrefix(e.Name(), film.Etcd+":")
}

// isDown reports whether an endpoint's machine or program does not run at a time.
func (d *Diagram) isDown(endpoint film.Endpoint, t float64) bool {
	for _, machine := range d.machines {
		if machine.Name != endpoint.Machine() || t < 0 {
			continue
		}
		if power := machine.Power.At(t); power == film.PowerOff || power == film.PowerFrozen {
			return true
		}
		for _, component := range machine.Components {
			if component.Name == endpoint.Name() {
				state := component.States.At(t)
				return !state.Running || state.Frozen
			}
		}
	}
	return false
}

// ownerOf returns the endpoint at which an event happens, or "" if no program has emitted it.
func ownerOf(e *sim.Event) film.Endpoint {
	switch {
	case e.Machine == "" || e.Component == "" || e.Level == sim.LevelFault:
		return ""
	case strings.HasPrefix(e.Object, trafficPrefix):
		return film.NewEndpoint(e.Machine, film.Users)
	}
	return film.NewEndpoint(e.Machine, e.Component)
}

// trafficPrefix is the prefix of a traffic probe's object name in the trace.
const trafficPrefix = "traffic/"

// seconds converts a time to the unit and precision of a recording.
func seconds(t time.Duration) float64 {
	return float64(t.Round(time.Microsecond)/time.Microsecond) / 1e6
}

// duration is the inverse of seconds.
func duration(t float64) time.Duration { return time.Duration(math.Round(t*1e6)) * time.Microsecond }
