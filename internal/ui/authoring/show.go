package authoring

import (
	"fmt"
	"strings"

	"ksim/internal/load"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/incident"
	"ksim/internal/ui/cli"
)

// ShowOptions holds the options of `ksim show`.
type ShowOptions struct {
	Settings bool
}

// Do prints a scenario's file, or its settings.
func (o *ShowOptions) Do(s *cli.Streams, args []string) error {
	if o.Settings {
		return showSettings(s, args[0])
	}
	name := cli.ScenarioNameInArg(args[0])
	from, err := cli.FindScenario(name)
	if err != nil {
		return err
	}
	if from.HiddenFromLearner {
		return fmt.Errorf("%s is sealed for learners", name)
	}
	arg, err := cli.ParseScenarioArg(args[0])
	if err != nil {
		return err
	}
	switch {
	case load.IsIncident(name): // An incident is fully determined by its seed and its own parameters.
		for _, setting := range arg.ParamOverrides {
			s.PrintNote("%s has no effect here; an incident is selected by %s", setting, strings.Join(incident.NameQueryKeys(), ", "))
		}
		if arg.HasTime {
			s.PrintNote("the time has no effect here")
		}
	case name != args[0]:
		s.PrintNote("the file is shown as it was written; time, seed and parameters have no effect here")
	}
	_, err = cli.RawWriter(s.Out, s.OutIsTerminal).Write(from.Data)
	return err
}

// showSettings runs a scenario to find out which settings affect it, and prints them.
func showSettings(s *cli.Streams, word string) error {
	work := cli.NewExecutor(s)
	loaded, err := (&cli.LoadOptions{SkipValidation: true}).LoadUpToTime(word)
	if err != nil {
		return err
	}
	in := loaded[0]
	in.NoteWhatActionsReplace(s, nil)
	s.WarnAboutScenario(in.Scenario)
	runs, err := work.RunAll(in.Name, []cli.ScenarioInput{in}, runner.Options{OmitEvents: true})
	if err != nil {
		return cli.InternalError(err)
	}
	if err := in.CheckClusterStarted(runs...); err != nil {
		return err
	}
	story.WriteSettings(s.Out, runs[0], in.Settings(runs[0].SettingsAffectingTimeline()), s.Style("auto"))
	s.PrintNotices(in.Name, runs[0].Unmodeled)
	return nil
}
