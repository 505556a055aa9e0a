package session

import (
	_ "embed"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	template "github.com/DataDog/datadog-agent/pkg/template/text"

	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

// horizons are how far the future is played in turn. In the first minute a lost node becomes NotReady; seven minutes
// later its pods are replaced; after thirty, what has not ended by itself needs somebody.
var horizons = []time.Duration{time.Minute, 7 * time.Minute, FarSighted + time.Minute, 30 * time.Minute}

// FarSighted is how far the future must be known before NEXT lists what is still wrong at its end. chosen: half of what
// is played, so that these lines come early, and stay while time passes.
const FarSighted = 15 * time.Minute

// Prepare plays the future, and prepares a run for the next act at a time, while the user looks at the screen. It stops
// when enough returns true, which it asks about every thousand events, and goes on from there the next time. done:
// nothing is left to do. After an act, the future is made anew.
func (s *Session) Prepare(at time.Duration, enough func() bool) (done bool) {
	s.renew()
	if s.work == nil {
		if s.prepared(at) {
			return true
		}
		s.work, s.end = iter.Pull(func(yield func(bool) bool) {
			defer func() {
				if r := recover(); r != nil && r != runner.ErrInterrupted { // nobody needs the work any more
					panic(r)
				}
			}()
			s.rest = func() bool { return yield(true) }
			s.prepare(at)
		})
	}
	s.enough = enough
	_, more := s.work()
	if s.enough = nil; !more {
		s.work = nil
	}
	return !more && s.prepared(at)
}

// prepared reports whether the future is known far enough, and the spare run is near a time.
func (s *Session) prepared(at time.Duration) bool {
	return s.Ahead() >= s.most()*2/3 && // so that the future is not prolonged all the time
		s.ready(at) && s.timely()
}

// most is how far the future can be known: in a drill until the prompt closes, because what follows is hidden.
func (s *Session) most() time.Duration {
	most := horizons[len(horizons)-1]
	if s.large() {
		most = horizons[1]
	}
	if s.Drill != nil && s.Drill.Over && s.Scenario.Sealed() {
		return 0 // nothing comes after done
	}
	if s.Drill.open() {
		most = min(max(s.Drill.Played.Limit()-s.Now()-time.Second, 0), most)
	}
	return most
}

// large reports whether a cluster is so large that half an hour of it takes seconds to play, and much memory. Then less
// of the future is played, and no commands are tried.
func (s *Session) large() bool {
	const many = 200 // workers. chosen: seven minutes of those take about a second
	return len(s.Scenario.Spec.Workers) > many
}

func (s *Session) prepare(at time.Duration) {
	if s.future == nil {
		s.foresaw.made, s.foresaw.changes = s.Now(), len(s.Clients().Changes)
		s.future = s.take(s.Acts, s.Now())
	}
	for _, ahead := range horizons {
		if ahead = min(ahead, s.most()); s.Ahead() >= ahead {
			continue
		}
		s.future.Advance(s.Now()+ahead, never)
		s.future.Report()
	}
	if !s.ready(at) {
		spare := s.take(s.Acts, at)
		s.spare.close()
		s.spare = spare
	}
	if !s.timely() {
		s.advise()
	}
}

// ready reports whether the spare run is near a time.
func (s *Session) ready(at time.Duration) bool {
	return s.spare.leadsTo(s.Acts, at) && at-s.spare.Now() < time.Minute
}

// Ahead returns how long after the present the future is known.
func (s *Session) Ahead() time.Duration {
	if s.future == nil || s.future.seen == nil {
		return 0
	}
	return max(s.future.seen.Duration-s.Now(), 0)
}

// Report describes the run up to the present, and beyond it as far as the future is known.
func (s *Session) Report() *story.Run {
	if s.Ahead() > 0 && s.exact() {
		return s.future.seen
	}
	return s.Run.Report()
}

// drop forgets the future, and what was undone, because the user does something.
func (s *Session) drop() {
	if s.work != nil {
		s.end()
		s.work = nil
	}
	s.future.close()
	s.Advice, s.advised, s.future, s.undone, s.foresaw = nil, -1, nil, nil, forecast{}
}

// Advice is the command after which all is well soonest, found by trying.
type Advice struct {
	Cure
	Part  string        // of the trouble that ends, as a sentence says it; "": all does
	After time.Duration // how long after the command; 0 for a part that is as it should be already
}

// trial is how a run went on after a command, or without one.
type trial struct {
	Cure
	*story.Recovery
}

// timely reports whether the advice is for the present. A second later, chance can give the same command another
// result, so older advice is kept only while the clock runs, and until the story tells of something new.
func (s *Session) timely() bool {
	const recent = 5 * time.Second // chosen: a playing clock would have it tried again and again
	if s.advised < 0 || s.Now()-s.advised >= recent || !s.Running && s.Now() != s.advised {
		return false
	}
	run := s.Run.Report()
	return len(run.Trace) == 0 || run.Trace[len(run.Trace)-1].T <= run.Start.Add(s.advised)
}

// advise tries the commands that come into question, one after another, and keeps the best. It gives none in a drill.
func (s *Session) advise() {
	s.advised, s.Advice = s.Now(), nil
	if s.Drill != nil || s.large() || s.future == nil || s.future.seen == nil {
		return
	}
	now, most := s.Now(), horizons[1]
	without := &trial{Recovery: story.Recovered(s.future.seen)}
	if without.All <= now || len(story.Recovered(s.Run.Report()).Left) == 0 {
		return
	}
	best, least := without, s.begins()
	for _, c := range s.Run.cures() {
		t := s.try(c, now, max(least, now), max(most, least-now))
		if slices.Compare(t.rank(), best.rank()) >= 0 {
			continue
		}
		if best, s.Advice = t, t.advice(without, now); t.All != story.Never { // whatever takes longer is no better
			const settled = 15 * time.Second
			most = min(most, t.All-now+settled)
		}
	}
}

// begins returns until when a trial must last to say that all is well: by then, requests had begun to fail without it.
func (s *Session) begins() (last time.Duration) {
	const late = 20 * time.Second // chosen: a command may put off what happens
	for _, t := range s.future.seen.Traffic {
		for _, spell := range t.Spells {
			last = max(last, min(spell.From, s.Now()+horizons[1])+late)
		}
	}
	return last
}

// try plays on with a command, until all is well after that moment, or no longer than most.
func (s *Session) try(c Cure, now, least, most time.Duration) *trial {
	r := s.play(nil, s.Acts, now)
	defer r.close()
	r.types(c.Command)
	const step = 20 * time.Second // chosen: a look costs as much as a few seconds of a small cluster
	for to := max(now+step, least); ; to += step {
		r.Advance(min(to, now+most), never)
		seen := r.Report()
		t := &trial{c, story.Recovered(seen)}
		runs := func(s runner.StepResult) bool { return s.Ended == 0 } // a script may go on to the next machine
		well := t.All != story.Never && !slices.ContainsFunc(seen.Steps, runs)
		if well || to >= now+most {
			if !well {
				t.All = story.Never
			}
			return t
		}
	}
}

// rank is smaller for a better trial: first for users, then for applications, then for everything. Of equals, the one
// that gives up less is better, and no command is better than one.
func (t *trial) rank() []int {
	const same = 5 * time.Second   // chosen: chance alone makes such differences
	const price = 30 * time.Second // chosen: for less, nobody gives up anything
	never := map[bool]int{true: 1}[t.Users == story.Never]
	return []int{never, len(t.Left), int(t.Users / same), int(t.Applications/same) + t.costs*int(price/same),
		int(t.All / same), t.costs, len(t.Command)}
}

// advice returns what is better after a command than without it; nil: nothing is.
func (t *trial) advice(without *trial, now time.Duration) (a *Advice) {
	for _, ends := range []struct {
		part           string
		after, without time.Duration
	}{{"", t.All, story.Never}, {"requests succeed", t.Users, without.Users},
		{"the pods are back", t.Applications, without.Applications}} {
		if ends.after != story.Never && ends.without == story.Never && (a == nil || a.After == 0 && a.Part != "") {
			a = &Advice{t.Cure, ends.part, max(ends.after-now, 0)}
		}
	}
	return a
}

// In is the flag of kubectl for a namespace, with a space before it.
func In(namespace string) string { return strings.TrimSuffix(" -n "+namespace, " -n default") }

// Cure is a command that may mend the cluster. Of several that help equally, the one that costs least is best.
type Cure struct {
	Command string
	Says    string // what a long command does; "": the command says it
	costs   int    // see cures.txt
}

//go:embed cures.txt
var curesText string

// cures lists the commands that come into question as things are.
func (r *Run) cures() (all []Cure) {
	w := r.run.Cluster.World()
	words := template.FuncMap{"in": In, "ready": story.Readiness, "words": strings.Fields,
		"has": slices.Contains[[]string], "machines": w.Machines, "inspect": w.Inspect, "etcd": w.Etcd,
		"servers": w.APIReady, "leaders": w.Leaders,
		"match": func(pattern, text string) []string {
			return regexp.MustCompile(pattern).FindStringSubmatch(strings.TrimSpace(text))
		},
		"lacks": func(d *appsv1.Deployment) bool { // pods, or a new version
			wanted, now := *d.Spec.Replicas, d.Status
			return now.AvailableReplicas < wanted || now.UpdatedReplicas < wanted || now.Replicas > wanted
		},
		"guarded": func(d *appsv1.Deployment) bool { // by a budget that allows no eviction
			return slices.ContainsFunc(w.Objects(api.PodDisruptionBudgets), func(o api.Object) bool {
				b := o.(*policyv1.PodDisruptionBudget)
				pods, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
				return err == nil && b.Status.DisruptionsAllowed == 0 && b.Namespace == d.Namespace &&
					pods.Matches(labels.Set(d.Spec.Template.Labels))
			})
		},
		"more": func(d *appsv1.Deployment) int32 { return *d.Spec.Replicas + 1 }}
	var text strings.Builder
	must(template.Must(template.New("").Funcs(words).Parse(curesText)).Execute(&text, map[string]any{
		"Spec": r.run.Scenario.Spec, "Steps": r.run.SoFar().Steps, "Nodes": w.Objects(api.Nodes),
		"Deployments": w.Objects(api.Deployments)}))
	for line := range strings.Lines(text.String()) {
		costs, command, found := strings.Cut(strings.TrimSpace(line), " ")
		command, says, _ := strings.Cut(command, "  # ")
		if found && !slices.ContainsFunc(all, func(c Cure) bool { return c.Command == command }) {
			n, _ := strconv.Atoi(costs) // it is a digit
			all = append(all, Cure{command, says, n})
		}
	}
	return all
}
