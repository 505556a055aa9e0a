package interactive

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/incident"
	"ksim/internal/ui/cli"
)

// RandomIncidentOptions holds the options of `ksim drill` that select a generated incident.
type RandomIncidentOptions struct {
	Random                    bool
	Level, Topic, CauseFolder string
}

// largestRandomSeed is the largest seed that --random picks. The seed is part of an incident's name, which should be short enough to read
// out to someone.
const largestRandomSeed = 999_999

// drillArgument returns the name of the drill to open: the argument or, with --random, the name of an incident.
func (o *DrillOptions) drillArgument(s *cli.Streams, args []string) (string, error) {
	switch {
	case !o.Random && o.Level+o.Topic+o.CauseFolder != "":
		return "", errors.New("--level, --topic and --causes select a generated incident; add --random")
	case !o.Random && len(args) == 0:
		return "", fmt.Errorf("ksim drill: which one? ksim drill --random draws a new incident. Available drills:%s",
			cli.FormatBuiltinDrillTable())
	case !o.Random:
		if seed, isIncident := scenario.IncidentSeed(cli.ScenarioNameInArg(args[0])); isIncident && o.Seed != nil && *o.Seed != seed {
			return "", fmt.Errorf("--seed: %s has its seed in its name; change it there", args[0])
		}
		return args[0], nil
	case len(args) > 0:
		return "", fmt.Errorf("--random draws a drill, so leave out %s; --topic and --level select what is drawn", args[0])
	}
	request := incident.Request{Level: o.Level, Topic: o.Topic, CauseFolder: o.CauseFolder}
	if err := request.Validate(); err != nil {
		return "", err
	}
	switch {
	case o.Seed != nil:
		request.Seed = *o.Seed
	case o.Student != "":
		request.Seed = drill.SeedForStudent(o.Student, scenario.IncidentName)
	default:
		request.Seed = 1 + rand.Uint64N(largestRandomSeed)
		if seed, found := o.unfinishedIncident(s, request); found {
			request.Seed = seed
			s.PrintNote("You have not finished your last incident. To draw a new one instead, add --fresh.")
		}
	}
	s.PrintNote("To get this incident again: ksim drill %s\n", printable.ShellQuote(request.Name()))
	return request.Name(), nil
}

// unfinishedIncident returns the seed of the latest incident that can be resumed and differs from the request only in
// its seed. It finds none with --fresh, or if the commands do not come from a terminal.
func (o *DrillOptions) unfinishedIncident(s *cli.Streams, request incident.Request) (seed uint64, found bool) {
	if o.StartNewAttempt || !isTypedAtTerminal(s, o.ReplayFile) {
		return 0, false
	}
	for _, name := range session.UnfinishedDrills(o.Student) {
		request.Seed, found = scenario.IncidentSeed(name)
		if found && request.Name() == name {
			return request.Seed, true
		}
	}
	return 0, false
}
