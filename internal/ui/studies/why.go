package studies

import (
	"time"

	"ksim/internal/report/sequence"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
)

// WhyOptions holds the options of `ksim why`.
type WhyOptions struct {
	cli.LoadOptions
	At            *time.Duration // nil means the end of the run
	Output, Color cli.EnumFlagValue
	Verbose       bool
	Sequence      bool // draw a sequence diagram of the messages that led to the event
}

// whyCommandOutput is the output of `ksim why -o json`. Its chain of causes starts with the event that was asked about.
type whyCommandOutput struct {
	Scenario            string            `json:"scenario"`
	Seed                uint64            `json:"seed"`
	Object              string            `json:"object"`
	WaitingFor          string            `json:"waits,omitempty"` // what the object is waiting for at that time
	CauseChain          []causeChainEntry `json:"chain"`
	EarlierFailureChain []causeChainEntry `json:"before,omitempty"` // the earlier failure, if CauseChain explains a recovery
	// inputs that ksim does not model, encountered up to the time of --at or else in the whole run.
	Unmodeled []runner.Notice `json:"unmodelled"`

	// Sequence diagrams of CauseChain and EarlierFailureChain; set only with --sequence.
	Sequence               *sequence.Diagram `json:"sequence,omitempty"`
	EarlierFailureSequence *sequence.Diagram `json:"sequenceBefore,omitempty"`
}

type causeChainEntry struct {
	runner.TraceEventJSON
	DelayToEffect  runner.Seconds `json:"after"`             // delay from this event to its effect
	Setting        string         `json:"setting,omitempty"` // the setting that determined the length of the wait after this event
	Waited         runner.Seconds `json:"waited,omitempty"`
	CausingCommand string         `json:"step,omitempty"` // the command that caused the event
}

// Do runs the scenario args[0] and explains what happened to the object args[1].
func (o *WhyOptions) Do(s *cli.Streams, args []string) error {
	work := cli.NewExecutor(s)
	stopProgress := s.ShowLoading(args[:1])
	o.EndOfActions = o.At
	loaded, err := o.LoadUpToTime(args[0])
	stopProgress()
	if err != nil {
		return err
	}
	in := loaded[0]
	s.WarnAboutScenario(in.Scenario)
	s.NoteAssumptions(in.Scenario)
	in.NoteWhatActionsReplace(s, o.At)
	in.ReplaceTime(s, "--at", o.At)
	at := story.NeverTime
	if o.At != nil || in.ParsedArg.HasTime {
		at = in.ParsedArg.StartAt
	}
	in.ParsedArg.StartAt = 0 // Run to the end, because later events may help to explain the object's state at the requested time.
	runs, err := work.RunAll(in.Name, []cli.ScenarioInput{in},
		runner.Options{OmitEvents: true, AllEvents: true, RecordAnimation: o.Sequence})
	if err != nil {
		return cli.InternalError(err)
	}
	if err := in.CheckClusterStarted(runs...); err != nil {
		return err
	}
	run := runs[0]
	if at != story.NeverTime {
		in.WarnIfEndedBefore(s, at, run)
	}
	a, err := run.Explain(args[1], at, o.Verbose)
	if err != nil {
		return err
	}
	notices := noticesUntil(run, at)
	if o.Output == "json" {
		output := o.jsonOutput(run, a)
		output.Unmodeled = notices
		return cli.WriteJSON(s.Out, output)
	}
	if o.Sequence {
		sequence.Write(s.Out, run, a, o.Verbose, s.Style(o.Color))
	} else {
		a.Write(s.Out, run, s.Style(o.Color))
	}
	s.PrintNotices(in.Name, notices)
	return nil
}

// noticesUntil returns the notices that a run had given by the scenario time at. It never returns nil.
func noticesUntil(run *story.RunRecord, at time.Duration) []runner.Notice {
	notices := []runner.Notice{}
	for _, n := range run.Unmodeled {
		if time.Duration(n.T) <= at {
			notices = append(notices, n)
		}
	}
	return notices
}

func (o *WhyOptions) jsonOutput(run *story.RunRecord, a *story.Explanation) whyCommandOutput {
	output := whyCommandOutput{Scenario: run.Name, Seed: run.Seed, Object: a.Object, WaitingFor: a.WaitingFor,
		CauseChain: causeChainEntries(run, a.CausalChain), EarlierFailureChain: causeChainEntries(run, a.FailureCausalChain)}
	if o.Sequence {
		output.Sequence = sequence.New(run, a.CausalChain, o.Verbose)
	}
	if o.Sequence && a.FailureCausalChain != nil {
		output.EarlierFailureSequence = sequence.New(run, a.FailureCausalChain, o.Verbose)
	}
	return output
}

func causeChainEntries(run *story.RunRecord, links []story.CausalChainStep) []causeChainEntry {
	chain := []causeChainEntry{}
	for _, l := range links {
		e := l.Event
		event := runner.TraceEventJSON{Seq: uint64(e.Seq), T: runner.Seconds(l.Time), Cause: uint64(e.Cause),
			Machine: e.Machine, Component: e.Component, Reason: e.Reason, Object: e.Object, Message: e.Message}
		chain = append(chain, causeChainEntry{event, runner.Seconds(l.DelayToEffect), l.TimerSetting, runner.Seconds(l.TimerDuration),
			story.CommandThatInjectedFault(run, &e)})
	}
	return chain
}
