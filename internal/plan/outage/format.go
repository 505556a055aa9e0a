package outage

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"ksim/internal/scenario/availability"
)

// What returns the name of the SLO as used in reports, such as "API writes".
func (s SLO) What() string {
	return map[SLO]string{SLOWrite: "API writes", SLORead: "API reads", SLOPodReplacement: "pod replacement",
		SLOSchedule: "scheduling", SLOApp: "the application", SLOHeartbeat: "worker heartbeats"}[s]
}

// describeFailure returns a phrase saying that the given fraction of the SLO's requests fail.
func (s SLO) describeFailure(share float64) string {
	return formatPercent(share) + map[SLO]string{SLOWrite: " of API writes fail", SLORead: " of API reads fail",
		SLOPodReplacement: " of lost pods are not replaced", SLOSchedule: " of new pods get no node",
		SLOApp: " of requests to the application fail", SLOHeartbeat: " of the workers cannot send heartbeats"}[s]
}

func sloDisplayNames(slos []SLO) []string {
	var all []string
	for _, p := range slos {
		all = append(all, p.What())
	}
	return all
}

// FormatNumber formats a number with two significant digits, since the failure rates are no more precise than that.
func FormatNumber(x float64) string {
	switch {
	case x < 0.005:
		return "0"
	case x < 10:
		return strconv.FormatFloat(x, 'g', 2, 64)
	}
	return formatThousands(int(roundToTwoDigits(x)))
}

// formatLimit formats a limit of a policy without rounding it.
func formatLimit(limit availability.NonNegativeNumber) string {
	return humanize.Commaf(float64(limit))
}

// formatAsAbove is like FormatConfidenceInterval, for a downtime whose mean exceeds limit. If rounding would hide that, it formats the mean
// with as many decimals as are needed.
func (d *AnnualDowntime) formatAsAbove(limit float64) string {
	if FormatNumber(d.ConfidenceHigh) != "0" && roundToTwoDigits(d.ConfidenceHigh) > limit {
		return d.FormatConfidenceInterval()
	}
	const mostDecimals = 9
	scale := 1.0
	for decimals := 0; decimals < mostDecimals && math.Round(d.Total()*scale)/scale <= limit; decimals++ {
		scale *= 10
	}
	return humanize.Commaf(math.Round(d.Total()*scale) / scale)
}

// formatRate is like FormatNumber, but does not round a small rate to 0.
func formatRate(x float64) string {
	if text := FormatNumber(x); text != "0" {
		return text
	}
	return strconv.FormatFloat(x, 'g', 2, 64)
}

func roundToTwoDigits(x float64) float64 {
	if x == 0 {
		return 0
	}
	unit := math.Pow(10, math.Floor(math.Log10(x))-1)
	return math.Round(x/unit) * unit
}

func formatThousands(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", formatThousands(n/1000), n%1000)
}

// linkName returns the name of the link between two zones, such as link/a-b. Two hyphens separate zones whose names have hyphens.
func linkName(a, b string) string {
	if strings.Contains(a+b, "-") {
		return "link/" + a + "--" + b
	}
	return "link/" + a + "-" + b
}

// isLinkOrProcess reports whether a unit's name is that of a link, such as "link/a-b", or of a process, such as "etcd@cp-1".
func isLinkOrProcess(name string) bool {
	return strings.HasPrefix(name, "link/") || strings.Contains(name, "@")
}

// DescribeFailureUnit turns a unit name into a phrase, such as "zone a", "the disk of cp-1" or "a hanging etcd on cp-1".
func DescribeFailureUnit(name string) string {
	if process, machine, is := strings.Cut(name, "@"); is {
		return "a hanging " + process + " on " + machine
	}
	kind, of, is := strings.Cut(name, "/")
	switch {
	case !is:
		return name
	case kind == "disk":
		return "the disk of " + of
	case kind == "link":
		if a, b, found := strings.Cut(of, "--"); found {
			return "the link between zones " + a + " and " + b
		}
		return "the link between zones " + strings.Replace(of, "-", " and ", 1)
	}
	return kind + " " + of
}

// DescribeFailureSets describes sets of units concisely, as in "lb-1; any 2 of cp-1, cp-2, cp-3; worker-1 with cp-1 or cp-2".
func DescribeFailureSets(sets [][]string) string {
	var described [][]string
	for _, set := range sets {
		var names []string
		for _, name := range set {
			names = append(names, DescribeFailureUnit(name))
		}
		described = append(described, names)
	}
	return strings.Join(failureSetPhrases(described), "; ")
}

// failureSetPhrases returns phrases that describe the sets. Each phrase covers as many sets of the same size as possible.
func failureSetPhrases(sets [][]string) []string {
	var phrases []string
	for len(sets) > 0 {
		size := len(sets[0])
		if size == 1 {
			phrases, sets = append(phrases, sets[0][0]), sets[1:]
			continue
		}
		sameSize := slices.DeleteFunc(slices.Clone(sets), func(s []string) bool { return len(s) != size })
		phrase, covered := joinWords(sameSize[0], "and"), sameSize
		if group := findKOutOfNGroup(sameSize); len(group) > size {
			phrase = fmt.Sprintf("any %d of %s", size, strings.Join(group, ", "))
			covered = subsetsOf(sameSize, group)
		} else if len(sameSize) > 1 {
			phrase, covered = describeAsCrossProduct(sameSize)
		}
		phrases = append(phrases, phrase)
		sets = slices.DeleteFunc(slices.Clone(sets), func(s []string) bool { return containsSet(covered, s) })
	}
	return phrases
}

func containsSet(sets [][]string, set []string) bool {
	return slices.ContainsFunc(sets, func(s []string) bool { return slices.Equal(s, set) })
}

// subsetsOf returns those of the sets that are subsets of group.
func subsetsOf(sets [][]string, group []string) [][]string {
	outside := func(part string) bool { return !slices.Contains(group, part) }
	return slices.DeleteFunc(slices.Clone(sets), func(s []string) bool { return slices.ContainsFunc(s, outside) })
}

// findKOutOfNGroup grows the first set, of size k, into a group of units in which every combination of k units is one of
// the sets.
func findKOutOfNGroup(sets [][]string) []string {
	group, size := slices.Clone(sets[0]), len(sets[0])
	for _, set := range sets {
		for _, part := range set {
			larger, all := append(slices.Clone(group), part), 1
			for i := range size {
				all = all * (len(larger) - i) / (i + 1) // binomial coefficient
			}
			if !slices.Contains(group, part) && len(subsetsOf(sets, larger)) == all {
				group = larger
			}
		}
	}
	return group
}

// describeAsCrossProduct describes as many sets as possible in the form "a or b with c or d", and returns the phrase and the
// sets it covers.
func describeAsCrossProduct(sets [][]string) (phrase string, covered [][]string) {
	remainders := map[string][][]string{} // for each unit, the remaining units of every set that contains it
	var parts []string
	for _, set := range sets {
		for i, part := range set {
			if remainders[part] == nil {
				parts = append(parts, part)
			}
			remainders[part] = append(remainders[part], slices.Delete(slices.Clone(set), i, i+1))
		}
	}
	fewest := len(parts)
	for _, part := range parts {
		var same []string
		for _, other := range parts {
			if slices.EqualFunc(remainders[part], remainders[other], slices.Equal) {
				same = append(same, other)
			}
		}
		if n := len(same) * len(remainders[part]); n < len(covered) || n == len(covered) && len(same) >= fewest {
			continue
		}
		fewest = len(same)
		phrase = joinWords(same, "or") + " with " + joinWords(failureSetPhrases(remainders[part]), "or")
		covered = slices.DeleteFunc(slices.Clone(sets), func(s []string) bool {
			return !slices.ContainsFunc(same, func(p string) bool { return slices.Contains(s, p) })
		})
	}
	return phrase, covered
}

func joinWords(words []string, last string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}
	return strings.Join(words[:len(words)-1], ", ") + " " + last + " " + words[len(words)-1]
}
