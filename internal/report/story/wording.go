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
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/layout"
	"ksim/sim"
)

var pluralChoicePattern = regexp.MustCompile(`\{([^{|}]*)\|([^{|}]*)\}`)

// InflectForCount adapts a text to the count n: {it is|they are} becomes the first form if n is 1 and the second otherwise, and
// {n} becomes the count. It then formats the arguments like fmt.Sprintf.
func InflectForCount(n int, format string, args ...any) string {
	which := "$2"
	if n == 1 {
		which = "$1"
	}
	text := pluralChoicePattern.ReplaceAllString(strings.ReplaceAll(format, "{n}", strconv.Itoa(n)), which)
	if len(args) == 0 {
		return text
	}
	return fmt.Sprintf(text, args...)
}

// conjugateForCount is like InflectForCount for a predicate that starts with a singular verb, which it also pluralizes
// if necessary.
func conjugateForCount(n int, predicate string) string {
	text := InflectForCount(n, predicate)
	if n != 1 && !strings.HasPrefix(predicate, "{") {
		text = pluralizeVerb(text)
	}
	return text
}

// pluralizeVerb converts a singular predicate to plural: "loses power" becomes "lose power", and "is switched on"
// becomes "are switched on".
func pluralizeVerb(predicate string) string {
	verb := predicate[:strings.IndexAny(predicate+" ", " :")] // the verb may end at a colon, as in "is Pending: no node fits"
	irregular := map[string]string{"is": "are", "has": "have", "does": "do"}
	return cmp.Or(irregular[verb], strings.TrimSuffix(verb, "s")) + predicate[len(verb):]
}

// joinTruncatedList is shorthand for layout.JoinTruncatedList, which formats lists such as "a, b and 3 more".
var joinTruncatedList = layout.JoinTruncatedList

// FormatCountWithNoun formats a count with its noun, as in "1 pod" or "3 pods".
func FormatCountWithNoun(n int, noun string) string { return InflectForCount(n, "{n} "+noun+"{|s}") }

// formatThousands formats a number with thousands separators, as in 8,000.
func formatThousands(n int) string { return humanize.Comma(int64(n)) }

// compareByNumericSuffix compares names by their trailing numbers, so that worker-2 sorts before worker-10.
func compareByNumericSuffix(a, b string) int {
	stemA, nA, okA := splitNumericSuffix(a)
	stemB, nB, okB := splitNumericSuffix(b)
	if okA && okB && stemA == stemB {
		return cmp.Compare(nA, nB)
	}
	return strings.Compare(a, b)
}

// splitNumericSuffix splits a name such as "worker-3" into "worker-" and 3.
func splitNumericSuffix(name string) (stem string, n int, ok bool) {
	stem = strings.TrimRight(name, "0123456789")
	n, err := strconv.Atoi(name[len(stem):])
	return stem, n, err == nil
}

// JoinNames sorts and joins names, abbreviating consecutive ones, as in "worker-1..4 and worker-6".
// A long list ends with the number of names that it leaves out.
func JoinNames(names []string) string {
	const maxParts = 8
	parts, sizes := collapseNameRanges(names)
	if len(parts) > maxParts {
		omitted := 0
		for _, size := range sizes[maxParts:] {
			omitted += size
		}
		parts = append(parts[:maxParts], fmt.Sprintf("%d more", omitted))
	}
	return joinTruncatedList(parts, len(parts))
}

// collapseNameRanges sorts names and replaces three or more consecutive ones with a range, such as worker-1..4. sizes says
// how many names each part stands for.
func collapseNameRanges(names []string) (parts []string, sizes []int) {
	names = slices.SortedFunc(slices.Values(names), compareByNumericSuffix)
	for n := 0; len(names) > 0; names = names[n:] {
		stem, first, ok := splitNumericSuffix(names[0])
		for n = 1; n < len(names); n++ {
			if s, next, more := splitNumericSuffix(names[n]); !ok || !more || s != stem || next != first+n {
				break
			}
		}
		if n > 2 {
			parts = append(parts, names[0]+".."+strconv.Itoa(first+n-1))
			sizes = append(sizes, n)
		} else {
			parts = append(parts, names[:n]...)
			sizes = append(sizes, slices.Repeat([]int{1}, n)...)
		}
	}
	return parts, sizes
}

// namesByKey groups names by a key, usually their description. Groups are kept in insertion order.
type namesByKey[K comparable] []*namesWithSameKey[K]

type namesWithSameKey[K comparable] struct {
	key        K
	names      []string
	count      int        // how many times the key was added
	firstEvent *sim.Event // the first event added to the group; nil if there was none
	lastEvent  *sim.Event
	nameSet    map[string]bool // the set of names
}

// add adds a name to the group for key. An empty name only increments the count.
func (k *namesByKey[K]) add(key K, name string) *namesWithSameKey[K] {
	return k.addWithEvent(key, name, nil)
}

// recordEvent adds a name to the group, together with its event, which may be nil.
func (k *namesWithSameKey[K]) recordEvent(name string, e *sim.Event) *namesWithSameKey[K] {
	k.count++
	if name != "" && !k.nameSet[name] {
		if k.nameSet == nil {
			k.nameSet = map[string]bool{}
		}
		k.nameSet[name] = true
		k.names = append(k.names, name)
	}
	k.firstEvent, k.lastEvent = cmp.Or(k.firstEvent, e), cmp.Or(e, k.lastEvent)
	return k
}

// addWithEvent is like add, but also records the event.
func (k *namesByKey[K]) addWithEvent(key K, name string, e *sim.Event) *namesWithSameKey[K] {
	i := slices.IndexFunc(*k, func(o *namesWithSameKey[K]) bool { return o.key == key })
	if i < 0 {
		i = len(*k)
		*k = append(*k, &namesWithSameKey[K]{key: key})
	}
	return (*k)[i].recordEvent(name, e)
}

// elementPointers yields pointers to the elements of a slice.
func elementPointers[T any](all []T) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := range all {
			if !yield(&all[i]) {
				return
			}
		}
	}
}

// filter returns the elements for which fits returns true.
func filter[T any](all []T, fits func(T) bool) (matching []T) {
	for _, e := range all {
		if fits(e) {
			matching = append(matching, e)
		}
	}
	return matching
}

// findFirst returns a pointer to the first element for which fits returns true, or nil.
func findFirst[T any](all []T, fits func(*T) bool) *T {
	for e := range elementPointers(all) {
		if fits(e) {
			return e
		}
	}
	return nil
}

// FormatClock formats a time since the start as 6:50, or as 1:06:50 from one hour on.
func FormatClock(t time.Duration) string {
	if t < 0 {
		return "-" + FormatClock(-t)
	}
	s := int64(t / time.Second)
	if s >= 3600 {
		return fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60)
	}
	return fmt.Sprintf("%d:%02d", s/60, s%60)
}

// formatClockTenths is like FormatClock with tenths of a second, as in 6:50.1.
func formatClockTenths(t time.Duration) string {
	long := FormatClockMillis(t)
	return long[:len(long)-2]
}

// FormatClockMillis is like FormatClock with milliseconds, as in 6:50.104.
func FormatClockMillis(t time.Duration) string {
	return fmt.Sprintf("%s.%03d", FormatClock(t), t.Abs()/time.Millisecond%1000)
}

// durationUnitReplacer rewrites a Go duration such as 5m50s as "5 min 50 s", dropping trailing units that are zero.
var durationUnitReplacer = strings.NewReplacer("h0m0s", " h", "h", " h ", "m0s", " min", "m", " min ", "s", " s")

// FormatDuration formats a duration as 3 ms, 0.3 s, 50 s, 5 min 50 s or 2 h 5 min, using non-breaking spaces.
func FormatDuration(d time.Duration) string {
	text, tenths := "", d.Round(100*time.Millisecond)
	switch {
	case d < 10*time.Millisecond:
		text = fmt.Sprintf("%d ms", d.Round(time.Millisecond).Milliseconds())
	// five minutes is shown as "300 s", the familiar form of that setting
	case tenths < 2*time.Minute || tenths == 300*time.Second:
		text = fmt.Sprintf("%g s", tenths.Seconds())
	case d < time.Hour:
		text = durationUnitReplacer.Replace(d.Round(time.Second).String())
	default:
		text = durationUnitReplacer.Replace(d.Truncate(time.Minute).String())
	}
	return layout.WithNonBreakingSpaces(text)
}

// formatDurationRange formats the shortest and longest of the durations, as in "50.8 s to 52.6 s".
func formatDurationRange(all []time.Duration) string {
	least, most := slices.Min(all), slices.Max(all)
	if most-least < time.Second {
		return FormatDuration(least)
	}
	return FormatDuration(least) + " to " + FormatDuration(most)
}

//go:embed phrases.yaml
var eventWordingsYAML []byte

// eventWording holds the wording for events with one reason. phrases.yaml documents the fields.
type eventWording struct{ Tone, Rank, Said, Past, Next, Fault string }

var eventWordingsByReason = sync.OnceValue(func() map[string]eventWording {
	book := map[string]eventWording{}
	if err := yaml.UnmarshalWithOptions(eventWordingsYAML, &book, yaml.Strict()); err != nil {
		panic("phrases.yaml: " + err.Error())
	}
	return book
})

// wordingForEvent returns an event's wording from phrases.yaml. An entry for REASON/VARIANT overrides the phrases of the entry for REASON.
// known is false if the file does not list the event's reason.
func wordingForEvent(e *sim.Event) (p eventWording, known bool) {
	if e.How == "Rejected" { // A kubelet rejects pods with many different reasons, such as OutOfcpu.
		return eventWordingsByReason()["Rejected"], true
	}
	p, known = eventWordingsByReason()[e.Reason]
	if v, special := eventWordingsByReason()[e.Reason+"/"+eventWordingVariant(e)]; special {
		p.Said = cmp.Or(v.Said, p.Said)
		p.Past = cmp.Or(v.Past, p.Past)
		p.Next = cmp.Or(v.Next, p.Next)
	}
	return p, known
}

func eventWordingVariant(e *sim.Event) string {
	switch {
	case e.Reason == "NodeNotReady" && objectKind(e.Object) == "pod":
		return "OfPod"
	case e.How == "Expired" && e.Name == objectBaseName(e.Related):
		return "Own"
	case e.Reason == "EvictionRefused" && e.Count > e.Total: // the PodDisruptionBudget's status has not been recomputed yet
		return "NotCounted"
	case e.Reason == "EvictionScheduled" && e.How == "" && !isLostNodeTaint(e.Name):
		return "OtherTaint"
	case e.How == "" && e.Setting != "":
		return "Waited"
	case e.How == "" && objectKind(e.Object) == "lease":
		if objectNamespace(e.Object) == "kube-node-lease" {
			return "Heartbeat"
		}
		return "Lock"
	}
	return cmp.Or(e.How, e.Name)
}

// wordingPlaceholders defines the placeholders that phrases may use, in addition to $past.
var wordingPlaceholders = map[string]func(*sim.Event) string{
	"object":    func(e *sim.Event) string { return objectBaseName(e.Object) },
	"related":   func(e *sim.Event) string { return objectBaseName(e.Related) },
	"name":      func(e *sim.Event) string { return e.Name },
	"written":   writtenObjectName,
	"message":   func(e *sim.Event) string { return e.Message },
	"taint":     func(e *sim.Event) string { return taintKey(e.Name) },
	"how":       func(e *sim.Event) string { return parenthesized(e.How) },
	"wait":      formatEventWait,
	"count":     func(e *sim.Event) string { return fmt.Sprint(e.Count) },
	"healthy":   func(e *sim.Event) string { return FormatCountWithNoun(int(e.Total), "healthy pod") },
	"lock":      func(e *sim.Event) string { return displayName(objectBaseName(e.Object)) },
	"value":     settingValue,
	"reported":  kubeletReadyReason,
	"component": leaderElectionComponentName,
}

// expandWordingPlaceholders replaces the placeholders in a phrase with the details of an event.
func expandWordingPlaceholders(words string, e *sim.Event) string {
	if strings.Contains(words, "$past") {
		p, _ := wordingForEvent(e)
		words = strings.ReplaceAll(words, "$past", InflectForCount(1, p.Past))
	}
	return strings.ReplaceAll(os.Expand(words, func(name string) string { return wordingPlaceholders[name](e) }), "  ", " ")
}

// eventSentence describes an event in one sentence. timeoutSettingSuffix describes the wait that preceded it.
func eventSentence(e *sim.Event) string {
	p, _ := wordingForEvent(e)
	return cmp.Or(strings.TrimSuffix(strings.TrimSpace(cmp.Or(expandWordingPlaceholders(p.Said, e), messageOf(e))), "."),
		strings.TrimSpace(e.Reason+" "+objectBaseName(e.Object)))
}

// generatedPodName matches a generated pod name in an API error. It captures the part before the random suffix.
var generatedPodName = regexp.MustCompile(`pods "([^"]+-)[a-z0-9]{5}"`)

// messageOf returns an event's message. For a pod that could not be created, it leaves out the random suffix of the name, so that all
// attempts read the same.
func messageOf(e *sim.Event) string {
	if e.Reason == "FailedCreate" && objectKind(e.Object) != "statefulset" {
		return generatedPodName.ReplaceAllString(e.Message, `pods "$1..."`)
	}
	return e.Message
}

// textToneForEvent returns the tone in which an event is displayed.
func textToneForEvent(e *sim.Event) TextTone {
	if e.Level == sim.LevelFault {
		return ToneAction
	}
	switch wording, _ := wordingForEvent(e); wording.Tone {
	case "loss":
		return ToneFailure
	case "repair":
		return ToneRecovery
	}
	return TonePlain
}

// kubeletReadyReason returns the kubelet's own reason for its node's Ready status.
func kubeletReadyReason(e *sim.Event) string {
	if e.Component != "kubelet" || e.Message == "" {
		return "its kubelet reports it"
	}
	return e.Message
}

// settingValue returns the formatted value included in an event's setting, such as "10 s" for "fail_timeout 10s".
func settingValue(e *sim.Event) string {
	_, value, _ := strings.Cut(e.Setting, " ")
	if d, err := time.ParseDuration(value); err == nil {
		return FormatDuration(d)
	}
	return value
}

// isLostNodeTaint reports whether a taint key is one that the node lifecycle controller gives to a node that is not Ready.
func isLostNodeTaint(key string) bool {
	return key == corev1.TaintNodeUnreachable || key == corev1.TaintNodeNotReady
}

// taintKey strips the common prefix from a taint, leaving for example unreachable:NoExecute.
func taintKey(name string) string { return strings.TrimPrefix(name, "node.kubernetes.io/") }

// leaderElectionComponentName returns the display name of the component that a leader election event is about.
func leaderElectionComponentName(e *sim.Event) string {
	return displayName(cmp.Or(e.Component, objectBaseName(e.Object)))
}

var displayNames = map[string]string{"kube-controller-manager": "controller manager", "kube-scheduler": "scheduler",
	"kube-apiserver": "API server", "plndr-cp-lock": "kube-vip"}

// displayName returns a component's name as used in prose, such as "controller manager".
func displayName(component string) string { return cmp.Or(displayNames[component], component) }

// timeoutSettingSuffix names the setting and wait that preceded an event, as in " (fall 3)" or " (renewDeadline: 10 s)".
// Event messages include neither.
func timeoutSettingSuffix(e *sim.Event) string {
	p, _ := wordingForEvent(e)
	switch {
	case e.Setting == "":
		return ""
	case e.Wait == 0 || strings.Contains(p.Past, "$wait"):
		return " (" + e.Setting + ")"
	}
	return " (" + formatWaitWithSetting(e.Setting, FormatDuration(e.Wait)) + ")"
}

// waitDiffersFromSetting reports whether the wait that a setting causes can differ from the setting's value, as with rates, backoffs and
// limits that are only checked periodically.
func waitDiffersFromSetting(setting string) bool {
	return strings.HasSuffix(setting, "-rate") || strings.HasSuffix(setting, "BackoffSeconds") ||
		setting == "pod-max-in-unschedulable-pods-duration"
}

// formatWaitWithSetting formats a wait together with the setting that determined it.
func formatWaitWithSetting(name, wait string) string {
	if waitDiffersFromSetting(name) {
		return "after " + wait + ", per " + name
	}
	return name + ": " + wait
}

// glossary defines terms that a Kubernetes beginner may not know.
var glossary = [][2]string{
	{"taint", "a mark on a node that repels pods"},
	{"Lease", "only the instance that holds it is active, and it must keep renewing it"},
	{"quorum", "more than half of etcd's members, required for any write"},
	{"PodDisruptionBudget", "it sets how many pods must stay available"},
	{"StatefulSet", "it gives each pod a fixed name, and never runs two with the same name"},
}

// addGlossaryNotes adds a definition after the first use of each glossary term, if the scenario is for beginners.
func addGlossaryNotes(run *RunRecord, scenes []TimelineEntry) []TimelineEntry {
	if run.Level != "beginner" {
		return scenes
	}
	for _, term := range glossary {
		mentionsTerm := func(l Line) bool { return strings.Contains(l.Text, term[0]) }
		if s := findFirst(scenes, func(s *TimelineEntry) bool { return slices.ContainsFunc(s.Lines, mentionsTerm) }); s != nil {
			text := "(" + term[0] + ": " + term[1] + ")"
			s.Lines = slices.Insert(s.Lines, slices.IndexFunc(s.Lines, mentionsTerm)+1, Line{ToneDetail, text})
		}
	}
	return scenes
}

// parenthesized returns text in parentheses after a space, or "" if text is empty.
func parenthesized(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}

// writtenObjectName names the target of an API write. For a write to a subresource, it also names the part that was written, as in "status
// of node/worker-1".
func writtenObjectName(e *sim.Event) string {
	switch {
	case e.Name == "" || e.Reason == "Deleted": // A deletion removes the whole object.
		return e.Object
	case e.Name == "finalize":
		return "finalizers of " + e.Object
	case e.Name == "resize":
		return "resources of " + e.Object
	case e.Name == "ephemeralcontainers":
		return "ephemeral containers of " + e.Object
	}
	return e.Name + " of " + e.Object
}

// formatEventWait formats the delay that ended with an event. It returns "" if the delay rounds to zero.
func formatEventWait(e *sim.Event) string {
	if e.Wait.Round(time.Millisecond) == 0 {
		return ""
	}
	return FormatDuration(e.Wait)
}
