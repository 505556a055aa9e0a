package studies

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/plan/outage"
	"ksim/internal/plan/review"
	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/scenario/availability"
	"ksim/internal/ui/cli"
)

// Topologies is what `ksim topology compare` is asked.
type Topologies struct {
	Failures int
	Every    bool
	Budget   time.Duration
	Rates    string
	Set      []string // as in Sweep
	Question string
	Output   cli.Choice
	Shards

	saw func(run string, seen *outage.Observation) // is told of each run; may be nil
}

// NewTopologies returns the defaults.
func NewTopologies() *Topologies { return &Topologies{Failures: 2, Budget: 30 * time.Second} }

// maxFailures is the largest value of --failures. chosen: four failures stop the largest topology, with seven etcd
// members. Each takes about five times as many runs as the one before.
const maxFailures = 4

// eventsPerSecond turns the time of --budget into events of simulations, so that the output does not depend on the
// machine. chosen: as many as two idle cores simulate.
const eventsPerSecond = 1_000_000

// maxStates is how many combinations of failures a topology may have. chosen: to add up so many takes a minute.
const maxStates = 1_000_000

// Do simulates the failures of each topology, and compares what users lose.
func (o *Topologies) Do(s *cli.Streams, words []string) {
	cli.Refuse(o.Failures < 1 || o.Failures > maxFailures, "--failures: %d, want 1 to %d", o.Failures, maxFailures)
	cli.Refuse(o.Budget < 0 || o.Budget > 24*time.Hour, "--budget: %s, want 0s to 24h", o.Budget)
	d := o.compare(s, words, func(files []string) { o.begin(s, files) })
	switch o.Output {
	case "json":
		cli.WriteJSON(s.Out, d.Review)
	case "html":
		cli.Check(d.HTML(s.Out))
	default:
		cli.Check(d.Text(layout.Page{Writer: s.Out, Width: s.Style("never").Width}))
	}
	cli.Verdict(len(d.Missed) == 0)
}

// compare plays the runs that are not known yet. Before the first one, it calls begin with the files that it has read.
func (o *Topologies) compare(s *cli.Streams, words []string, begin func(files []string)) *review.Document {
	rates := readRates(o.Rates)
	studies := o.studies(s, words, rates.Reboot.Takes)
	files := slices.DeleteFunc(slices.Concat(words, []string{o.Rates}), func(word string) bool {
		return word == "" || scenario.IsTopology(word)
	})
	begin(files)
	o.play(cli.NewWork(s), studies, &rates)
	d := &review.Document{Review: outage.NewReview(studies, rates), Question: o.Question, Command: o.command(words),
		Version: session.Version()}
	for _, study := range studies {
		d.Designs = append(d.Designs, study.Topology)
	}
	var data bytes.Buffer
	cli.WriteJSON(&data, d.Review)
	d.Digest = fmt.Sprintf("%x", sha256.Sum256(data.Bytes()))
	return d
}

// command returns the command that gives the same numbers.
func (o *Topologies) command(words []string) string {
	args, usual := append([]string{"topology", "compare"}, words...), NewTopologies()
	for _, set := range o.Set {
		args = append(args, "--set", set)
	}
	if o.Rates != "" {
		args = append(args, "--rates", o.Rates)
	}
	if o.Failures != usual.Failures {
		args = append(args, "--failures", fmt.Sprint(o.Failures))
	}
	if o.Budget != usual.Budget {
		args = append(args, "--budget", o.Budget.String())
	}
	if o.Every {
		args = append(args, "--every")
	}
	return typed(args)
}

func readRates(file string) availability.Rates {
	var from scenario.Source
	if file != "" {
		from = cli.ReadFile(file, "a file with rates")
	}
	return cli.Got(availability.ReadRates(file, from.Data))
}

// variants returns each topology with each combination of the values of --set. A variant is named after what differs.
func (o *Topologies) variants(s *cli.Streams, topologies []*scenario.Topology) (all []*scenario.Topology) {
	sets := combinations(o.Set)
	for _, t := range topologies {
		for _, set := range sets {
			var params []scenario.Param
			var name []string
			for i, setting := range set {
				field, value, _ := strings.Cut(setting, "=")
				params = append(params, scenario.Param{Name: field, Value: value})
				if slices.ContainsFunc(sets, func(other []string) bool { return other[i] != setting }) {
					name = append(name, setting[strings.LastIndexByte(field, '.')+1:])
				}
			}
			variant, ignored, err := outage.Vary(t, params)
			cli.Check(err)
			for _, p := range ignored {
				s.Note("%s: warning: %s", t.Name, p.Message)
			}
			if len(topologies) > 1 || name == nil {
				name = slices.Insert(name, 0, t.Name)
			}
			variant.Name = strings.Join(name, " ")
			all = append(all, variant)
		}
	}
	return all
}

// studies returns a study of each topology.
func (o *Topologies) studies(s *cli.Streams, words []string, reboot time.Duration) (all []*outage.Study) {
	for _, t := range o.variants(s, cli.Topologies(words)) {
		cli.Refuse(len(t.Spec.Workers) == 0, "%s: workers: 0, want 1 or more: the application has to run somewhere", t.Name)
		study := outage.NewStudy(t, o.Failures, o.Every, reboot)
		n := study.States()
		cli.Refuse(n > maxStates, "%s: --failures: %d, want less: %d parts can fail in %s combinations, and at most %s are "+
			"compared", t.Name, o.Failures, len(study.Parts), outage.Digits(n), outage.Digits(maxStates))
		all = append(all, study)
	}
	return all
}

// play plays the runs that the studies need, and those that the budget allows. Each shard needs the results of the
// first ones, since they decide which others there are.
func (o *Topologies) play(work *cli.Work, studies []*outage.Study, rates *availability.Rates) {
	next := func() (plays []outage.Play) {
		for _, s := range studies {
			plays = append(plays, s.Next()...)
		}
		return plays
	}
	budget := &outage.Budget{Events: uint64(o.Budget.Seconds() * eventsPerSecond)}
	for plays := next(); len(plays) > 0; plays = outage.More(studies, rates, budget) {
		o.playRound(work, plays, true)
	}
	o.playRound(work, next(), false)
}

// playRound plays runs side by side. needed: by all shards.
func (o *Topologies) playRound(work *cli.Work, plays []outage.Play, needed bool) {
	var names []string
	for _, p := range plays {
		names = append(names, p.Command())
	}
	seen := playAll(work, &o.Shards, names, needed, func(i int) (*outage.Observation, error) {
		return plays[i].Observe(work.Look)
	})
	for i, p := range plays {
		p.Saw(seen[i])
		if o.saw != nil {
			o.saw(names[i], seen[i])
		}
	}
}
