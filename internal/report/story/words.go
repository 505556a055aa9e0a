package story

import (
	"cmp"
	_ "embed"
	"fmt"
	"iter"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/goccy/go-yaml"

	"ksim/internal/report/layout"
	"ksim/sim"
)

var choice = regexp.MustCompile(`\{([^{|}]*)\|([^{|}]*)\}`)

// Say fits a text to the number of things that it is about: of {it is|they are} it takes the first for one thing, else
// the second, and {n} is the number. Then it fills in the arguments, as fmt.Sprintf does.
func Say(n int, format string, args ...any) string {
	which := "$2"
	if n == 1 {
		which = "$1"
	}
	text := choice.ReplaceAllString(strings.ReplaceAll(format, "{n}", strconv.Itoa(n)), which)
	if len(args) == 0 {
		return text
	}
	return fmt.Sprintf(text, args...)
}

// agree is Say for what one thing does: its verb comes first, and is inflected, too.
func agree(n int, predicate string) string {
	text := Say(n, predicate)
	if n != 1 && !strings.HasPrefix(predicate, "{") {
		text = plural(text)
	}
	return text
}

// plural turns what one does into what several do: loses power, lose power; is switched on, are switched on.
func plural(predicate string) string {
	verb := predicate[:strings.IndexAny(predicate+" ", " :")] // waits: no node fits
	irregular := map[string]string{"is": "are", "has": "have", "does": "do"}
	return cmp.Or(irregular[verb], strings.TrimSuffix(verb, "s")) + predicate[len(verb):]
}

// list is layout.Some: a, b and 3 more.
var list = layout.Some

// Count writes a number with its noun: 1 pod, 3 pods.
func Count(n int, noun string) string { return Say(n, "{n} "+noun+"{|s}") }

// thousands writes a number with commas: 8,000.
func thousands(n int) string { return humanize.Comma(int64(n)) }

// byNumber compares names by their trailing numbers: worker-2 comes before worker-10.
func byNumber(a, b string) int {
	stemA, nA, okA := numbered(a)
	stemB, nB, okB := numbered(b)
	if okA && okB && stemA == stemB {
		return cmp.Compare(nA, nB)
	}
	return strings.Compare(a, b)
}

// numbered splits worker-3 into worker- and 3.
func numbered(name string) (stem string, n int, ok bool) {
	stem = strings.TrimRight(name, "0123456789")
	n, err := strconv.Atoi(name[len(stem):])
	return stem, n, err == nil
}

// Names joins names in their order, and shortens consecutive ones: worker-1..4 and worker-6.
func Names(names []string) string {
	names = slices.SortedFunc(slices.Values(names), byNumber)
	var parts []string
	for n := 0; len(names) > 0; names = names[n:] {
		stem, first, ok := numbered(names[0])
		for n = 1; n < len(names); n++ {
			if s, next, more := numbered(names[n]); !ok || !more || s != stem || next != first+n {
				break
			}
		}
		if n > 2 {
			parts = append(parts, names[0]+".."+strconv.Itoa(first+n-1))
		} else {
			parts = append(parts, names[:n]...)
		}
	}
	return list(parts, 8)
}

// groups are names by what is said of them, in the order in which that was first said.
type groups[K comparable] []*group[K]

type group[K comparable] struct {
	key   K
	names []string
	times int        // how often it was said
	first *sim.Event // that said it; nil if no event did
	last  *sim.Event
}

// add says something of a name; "" says it of none.
func (g *groups[K]) add(key K, name string) *group[K] { return g.say(key, name, nil) }

// say adds a name to the group, and the event that says so, if there is one.
func (g *group[K]) say(name string, e *sim.Event) *group[K] {
	if g.times++; name != "" && !slices.Contains(g.names, name) {
		g.names = append(g.names, name)
	}
	g.first, g.last = cmp.Or(g.first, e), cmp.Or(e, g.last)
	return g
}

// say is add for what an event says.
func (g *groups[K]) say(key K, name string, e *sim.Event) *group[K] {
	i := slices.IndexFunc(*g, func(o *group[K]) bool { return o.key == key })
	if i < 0 {
		i = len(*g)
		*g = append(*g, &group[K]{key: key})
	}
	return (*g)[i].say(name, e)
}

// each yields pointers to the elements of a slice.
func each[T any](all []T) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := range all {
			if !yield(&all[i]) {
				return
			}
		}
	}
}

// only returns the elements that fit.
func only[T any](all []T, fits func(T) bool) (some []T) {
	for _, e := range all {
		if fits(e) {
			some = append(some, e)
		}
	}
	return some
}

// first returns the first element that fits, nil if none does.
func first[T any](all []T, fits func(*T) bool) *T {
	for e := range each(all) {
		if fits(e) {
			return e
		}
	}
	return nil
}

// Clock writes a time of the story: 6:50, or 1:06:50 past the hour.
func Clock(t time.Duration) string {
	if t < 0 {
		return "-" + Clock(-t)
	}
	s := int64(t / time.Second)
	if s >= 3600 {
		return fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60)
	}
	return fmt.Sprintf("%d:%02d", s/60, s%60)
}

// clockTenths is Clock to a tenth of a second: 6:50.1.
func clockTenths(t time.Duration) string {
	long := Milliseconds(t)
	return long[:len(long)-2]
}

// Milliseconds is Clock to a thousandth of a second: 6:50.104.
func Milliseconds(t time.Duration) string {
	return fmt.Sprintf("%s.%03d", Clock(t), t.Abs()/time.Millisecond%1000)
}

// units makes of 5m50s what people say; the last unit is left out if there is none of it.
var units = strings.NewReplacer("h0m0s", " h", "h", " h ", "m0s", " min", "m", " min ", "s", " s")

// Span writes a length of time as people say it: 3 ms, 0.3 s, 50 s, 5 min 50 s, 2 h 5 min. No line is broken in it.
func Span(d time.Duration) string {
	text, tenths := "", d.Round(100*time.Millisecond)
	switch {
	case d < 10*time.Millisecond:
		text = fmt.Sprintf("%d ms", d.Round(time.Millisecond).Milliseconds())
	case tenths < 2*time.Minute || tenths == 300*time.Second: // settings are known as "300 s"
		text = fmt.Sprintf("%g s", tenths.Seconds())
	case d < time.Hour:
		text = units.Replace(d.Round(time.Second).String())
	default:
		text = units.Replace(d.Truncate(time.Minute).String())
	}
	return layout.Whole(text)
}

// spans writes the range of some lengths of time: 50.8 s to 52.6 s.
func spans(all []time.Duration) string {
	least, most := slices.Min(all), slices.Max(all)
	if most-least < time.Second {
		return Span(least)
	}
	return Span(least) + " to " + Span(most)
}

//go:embed phrases.yaml
var phrases []byte

// phrase is how events of one reason are put into words; phrases.yaml explains the fields.
type phrase struct{ Tone, Rank, Said, Past, Next string }

var phrasebook = sync.OnceValue(func() map[string]phrase {
	book := map[string]phrase{}
	if err := yaml.UnmarshalWithOptions(phrases, &book, yaml.Strict()); err != nil {
		panic("phrases.yaml: " + err.Error())
	}
	return book
})

// phraseOf returns the words for an event: what its variant does not have comes from its reason. known is false for a
// reason that nobody foresaw.
func phraseOf(e *sim.Event) (p phrase, known bool) {
	p, known = phrasebook()[e.Reason]
	if v, special := phrasebook()[e.Reason+"/"+variant(e)]; special {
		p.Said, p.Past, p.Next = cmp.Or(v.Said, p.Said), cmp.Or(v.Past, p.Past), cmp.Or(v.Next, p.Next)
	}
	return p, known
}

func variant(e *sim.Event) string {
	switch {
	case e.Reason == "NodeNotReady" && kind(e.Object) == "pod":
		return "OfPod"
	case e.How == "Expired" && e.Name == short(e.Related):
		return "Own"
	case e.Reason == "EvictionRefused" && e.Count > e.Of: // the budget has not counted again since
		return "NotCounted"
	case e.How == "" && e.Setting != "":
		return "Waited"
	case e.How == "" && kind(e.Object) == "lease":
		return map[bool]string{true: "Heartbeat", false: "Lock"}[namespace(e.Object) == "kube-node-lease"]
	}
	return cmp.Or(e.How, e.Name)
}

// details are what the words for an event may name, beside $past.
var details = map[string]func(*sim.Event) string{
	"object":    func(e *sim.Event) string { return short(e.Object) },
	"related":   func(e *sim.Event) string { return short(e.Related) },
	"name":      func(e *sim.Event) string { return e.Name },
	"written":   func(e *sim.Event) string { return strings.TrimPrefix(e.Name+" of "+e.Object, " of ") },
	"message":   func(e *sim.Event) string { return e.Message },
	"taint":     func(e *sim.Event) string { return taintKey(e.Name) },
	"how":       func(e *sim.Event) string { return strings.TrimSuffix(" ("+e.How+")", " ()") },
	"wait":      func(e *sim.Event) string { return strings.TrimSuffix(Span(e.Wait), Span(0)) },
	"count":     func(e *sim.Event) string { return fmt.Sprint(e.Count) },
	"healthy":   func(e *sim.Event) string { return Count(int(e.Of), "healthy pod") },
	"lock":      func(e *sim.Event) string { return properName(short(e.Object)) },
	"value":     settingValue,
	"reported":  reported,
	"component": component,
}

// fill puts an event's details into the words for it.
func fill(words string, e *sim.Event) string {
	if strings.Contains(words, "$past") {
		p, _ := phraseOf(e)
		words = strings.ReplaceAll(words, "$past", Say(1, p.Past))
	}
	return strings.ReplaceAll(os.Expand(words, func(name string) string { return details[name](e) }), "  ", " ")
}

// sentence says what has happened; what the event waited for is told by waitOf.
func sentence(e *sim.Event) string {
	p, _ := phraseOf(e)
	return cmp.Or(strings.TrimSuffix(strings.TrimSpace(cmp.Or(fill(p.Said, e), e.Message)), "."),
		strings.TrimSpace(e.Reason+" "+short(e.Object)))
}

// toneOf says whether an event is a loss or a repair.
func toneOf(e *sim.Event) Tone {
	if e.Level == sim.Fault {
		return Act
	}
	return map[string]Tone{"loss": Loss, "repair": Repair}[phrasebook()[e.Reason].Tone]
}

// reported returns the kubelet's own reason why its node is Ready or not.
func reported(e *sim.Event) string {
	if e.Component != "kubelet" || e.Message == "" {
		return "its kubelet reports it"
	}
	return e.Message
}

// settingValue returns the time that an event names together with its setting: 10 s for "fail_timeout 10s".
func settingValue(e *sim.Event) string {
	_, value, _ := strings.Cut(e.Setting, " ")
	if d, err := time.ParseDuration(value); err == nil {
		return Span(d)
	}
	return value
}

// taintKey shortens the name of a taint by the common prefix: unreachable:NoExecute.
func taintKey(name string) string { return strings.TrimPrefix(name, "node.kubernetes.io/") }

// component returns the component whose leader-election lock an event is about.
func component(e *sim.Event) string { return properName(cmp.Or(e.Component, short(e.Object))) }

var properNames = map[string]string{"kube-controller-manager": "controller manager", "kube-scheduler": "scheduler",
	"kube-apiserver": "API server", "plndr-cp-lock": "kube-vip"}

// properName returns a component's name in prose: controller manager.
func properName(component string) string { return cmp.Or(properNames[component], component) }

// waitOf explains the wait that an event ends: " (fall 3)", " (renewDeadline: 10 s)". No message names either.
func waitOf(e *sim.Event) string {
	p, _ := phraseOf(e)
	switch {
	case e.Setting == "":
		return ""
	case e.Wait == 0 || strings.Contains(p.Past, "$wait"):
		return " (" + e.Setting + ")"
	}
	return " (" + setting(e.Setting, Span(e.Wait)) + ")"
}

// isRate reports whether a setting is a rate or a back-off: a wait because of it is not the setting itself.
func isRate(setting string) bool {
	return strings.HasSuffix(setting, "-rate") || strings.HasSuffix(setting, "BackoffSeconds")
}

// setting says what made a wait so long.
func setting(name, wait string) string {
	if isRate(name) {
		return "after " + wait + ", by " + name
	}
	return name + ": " + wait
}

// terms explains words that somebody with one afternoon of Kubernetes does not know yet.
var terms = [][2]string{
	{"taint", "a mark on a node that drives pods away"},
	{"lock", "only the instance that holds it is active, and has to keep renewing it"},
	{"quorum", "more than half of etcd's members, without which nothing can be written"},
	{"budget", "a PodDisruptionBudget, which says how many pods have to stay up"},
	{"StatefulSet", "it gives each pod a fixed name, and never runs two with the same name"},
}

// explained adds an explanation where one of the terms first appears in the story of a beginner's scenario.
func explained(run *Run, scenes []Scene) []Scene {
	if run.Level != "beginner" {
		return scenes
	}
	for _, term := range terms {
		says := func(l Line) bool { return strings.Contains(l.Text, term[0]) }
		if s := first(scenes, func(s *Scene) bool { return slices.ContainsFunc(s.Lines, says) }); s != nil {
			text := "(" + term[0] + ": " + term[1] + ")"
			s.Lines = slices.Insert(s.Lines, slices.IndexFunc(s.Lines, says)+1, Line{Explain, text})
		}
	}
	return scenes
}
