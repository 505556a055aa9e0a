package studies

import (
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
)

// Why holds the options of `ksim why`.
type Why struct {
	cli.Request
	At            *time.Duration // nil means the end of the run
	Output, Color cli.Choice
	Verbose       bool
}

// whyDocument is the output of `ksim why -o json`. Its chain of causes starts with the event that was asked about.
type whyDocument struct {
	Scenario string    `json:"scenario"`
	Seed     uint64    `json:"seed"`
	Object   string    `json:"object"`
	Waits    string    `json:"waits,omitempty"` // what the object is waiting for at that time
	Chain    []whyLink `json:"chain"`
	Before   []whyLink `json:"before,omitempty"` // the earlier failure, if Chain explains a recovery
}

type whyLink struct {
	runner.EventResult
	After   runner.Seconds `json:"after"`             // delay from this event to its effect
	Setting string         `json:"setting,omitempty"` // the setting behind the wait that began with this event
	Waited  runner.Seconds `json:"waited,omitempty"`
	Step    string         `json:"step,omitempty"` // the command that caused the event
}

// Do runs the scenario args[0] and explains what happened to the object args[1].
func (o *Why) Do(s *cli.Streams, args []string) error {
	work := cli.NewExecutor(s)
	loaded, err := o.LoadPart(args[0])
	if err != nil {
		return err
	}
	in := loaded[0]
	s.WarnAboutSettings(in.Scenario)
	at := story.Never
	if o.At != nil || in.Moment.HasTime {
		at = ptr.Deref(o.At, in.Moment.At)
	}
	in.Moment.At = 0 // Run to the end, because later events may help to explain it.
	runs, err := work.RunAll([]cli.Input{in}, runner.Options{OmitEvents: true, AllEvents: true})
	if err != nil {
		return cli.InternalError(err)
	}
	if err := in.CheckStarted(runs...); err != nil {
		return err
	}
	run := runs[0]
	a, err := run.Explain(args[1], at, o.Verbose)
	if err != nil {
		return err
	}
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, whyDocument{Scenario: run.Name, Seed: run.Seed, Object: a.Object, Waits: a.WaitingFor,
			Chain: whyLinks(run, a.Links), Before: whyLinks(run, a.FailureLinks)})
	}
	a.Write(s.Out, run, s.Style(o.Color))
	return nil
}

func whyLinks(run *story.RunRecord, links []story.CauseLink) []whyLink {
	chain := []whyLink{}
	for _, l := range links {
		e := l.Event
		event := runner.EventResult{Seq: uint64(e.Seq), T: runner.Seconds(l.T), Cause: uint64(e.Cause),
			Machine: e.Machine, Component: e.Component, Reason: e.Reason, Object: e.Object, Message: e.Message}
		chain = append(chain, whyLink{event, runner.Seconds(l.After), l.Setting, runner.Seconds(l.Waited),
			story.CommandOf(run, &e)})
	}
	return chain
}
