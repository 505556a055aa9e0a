package steps

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
)

// inflect chooses between {singular|plural} in a format, replaces {n} by the count, and formats the arguments.
func inflect(count int, format string, args ...any) string {
	return story.InflectForCount(count, strings.ReplaceAll(format, "{n}", spellOutNumber(count)), args...)
}

// spellOutNumber spells out small numbers.
func spellOutNumber(count int) string {
	words := []string{"none", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven", "twelve"}
	if count >= 0 && count < len(words) {
		return words[count]
	}
	return strconv.Itoa(count)
}

// formatDuration formats a time span as precisely as a sentence needs it: 100 ms, 1.7 s, 54 s or 5 min 50 s.
func formatDuration(seconds float64) string {
	switch {
	case seconds < 0.9995:
		return fmt.Sprintf("%.0f%sms", seconds*1000, layout.NBSP)
	case seconds < 10:
		return story.FormatDuration(toDuration(seconds))
	}
	return story.FormatDuration(toDuration(float64(int(seconds + 0.5))))
}

func formatClock(seconds float64) string { return story.FormatClock(toDuration(seconds)) }

// joinWords joins words as in "a, b and c".
func joinWords(words []string) string { return layout.JoinTruncatedList(words, 4) }

// machineList lists up to three machines by name. For more it returns only their number, as in "five machines".
func machineList(names []string) string {
	if len(names) > 3 {
		return spellOutNumber(len(names)) + " machines"
	}
	return joinWords(slices.Sorted(slices.Values(names)))
}

// nodeList is like machineList, but says "nodes" when it returns a number.
func nodeList(names []string) string {
	if len(names) > 3 {
		return spellOutNumber(len(names)) + " nodes"
	}
	return machineList(names)
}

// abbreviate shortens a program's message that is too long for a step.
func abbreviate(message string) string {
	const mostWords = 28
	words := strings.Fields(message)
	if len(words) <= mostWords {
		return message
	}
	return strings.Join(words[:mostWords], " ") + " ..."
}

// componentName returns the name that a component has in prose.
func componentName(component string) string {
	switch component {
	case film.APIServer:
		return "API server"
	case film.ControllerManager:
		return "controller manager"
	case film.Scheduler:
		return "scheduler"
	}
	return component
}

// podList describes pods by their workloads, as in "two web pods and db-1". adjective, such as "new ", may be empty.
func (n *narrator) podList(pods []*story.PodLifecycle, adjective string) string {
	workloads := distinct(pods, n.states.WorkloadLabel)
	if len(workloads) > 3 {
		return spellOutNumber(len(pods)) + " " + adjective + "pods"
	}
	var parts, named []string
	for _, workload := range workloads {
		own := filter(pods, func(p *story.PodLifecycle) bool { return n.states.WorkloadLabel(p) == workload })
		hasFixedName := own[0].Owner == "" || kindOf(own[0].Owner) == "statefulset"
		switch {
		case len(own) > 1:
			parts = append(parts, fmt.Sprintf("%s %s%s pods", spellOutNumber(len(own)), adjective, workload))
		case hasFixedName:
			named = append(named, "the "+adjective+"pod "+strings.TrimPrefix(n.states.ObjectLabel(own[0].Name), "pod/"))
		case adjective != "":
			parts = append(parts, "a "+adjective+workload+" pod")
		default:
			parts = append(parts, "one "+workload+" pod")
		}
	}
	return joinWords(append(parts, named...))
}

// workloadLabel returns what the report calls the workload of a recorded pod.
func (n *narrator) workloadLabel(p *film.Pod) string {
	if namesakes := n.podsByName[podTraceName(p)]; len(namesakes) > 0 {
		return n.states.WorkloadLabel(last(namesakes))
	}
	return p.Workload
}

var nonAlphanumericPattern = regexp.MustCompile(`[^\pL\pN]+`)

// slug turns a name into a part of an ID.
func slug(name string) string {
	name = strings.ReplaceAll(strings.ToLower(name), "'", "")
	return strings.Trim(nonAlphanumericPattern.ReplaceAllString(name, "-"), "-")
}

// programNames are written in lowercase even at the beginning of a sentence.
var programNames = []string{"containerd", "crictl", "etcd", "etcdctl", "etcdutl", "haproxy", "keepalived", "kubeadm", "kubectl", "nginx",
	"ssh", "systemctl", "systemd"}

// plainFirstWord matches a first word that consists only of lowercase letters, unlike worker-1 or tolerationSeconds.
var plainFirstWord = regexp.MustCompile(`^[a-z]+(?:$|[ ,:;'])`)

// punctuate capitalizes each narration step's sentence and reason, and ends them with a full stop.
func (n *narrator) punctuate() {
	names := properNames(n.run)
	for _, d := range n.drafts {
		d.sentence = formatSentence(d.sentence, names)
		d.reason = formatSentence(d.reason, names)
	}
}

// properNames returns the names of programs, machines and workloads.
func properNames(run *story.RunRecord) map[string]bool {
	names := map[string]bool{}
	for _, name := range programNames {
		names[name] = true
	}
	for _, m := range run.Recording.Machines {
		names[m.Name] = true
	}
	for _, p := range run.Pods {
		names[p.TopLevelWorkload()] = true
	}
	return names
}

// formatSentence ends a text with a full stop, and begins it with a capital letter unless its first word is one of the names.
func formatSentence(text string, names map[string]bool) string {
	text = strings.TrimSpace(printable.EscapeLine(text))
	if text == "" {
		return ""
	}
	if word := plainFirstWord.FindString(text); word != "" && !names[strings.TrimRight(word, " ,:;'")] {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	if !strings.ContainsAny(text[len(text)-1:], ".?!") {
		text += "."
	}
	return text
}
