package outage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario/availability"
)

// Review compares the availability, latency and restore cost of one or more topologies.
type Review struct {
	Answer      ReviewSummary     `json:"answer"`
	Topologies  []*Result         `json:"topologies"`
	Comparisons []Comparison      `json:"compared"` // one comparison per pair of topologies and SLO
	Sensitivity []SensitivityCase `json:"sensitivity"`
	Conclusions []Conclusion      `json:"conclusions"`
	Assumptions []Assumption      `json:"assumptions"`
	Missed      []Conclusion      `json:"missed"` // availability policy limits that a topology exceeds or may exceed
	Limits      []string          `json:"limits"` // caveats that explain what the numbers do not cover
	// PoliciesMet has a statement for each topology that meets its policy.
	PoliciesMet []string `json:"policiesMet,omitempty"`
}

// Assumption is something that the numbers of a review take for granted.
type Assumption struct {
	Text     string // one or more sentences
	Citation string // a sentence that names the source, or ""
}

// String returns the text followed by the citation.
func (a Assumption) String() string { return strings.TrimSpace(a.Text + " " + a.Citation) }

// MarshalText makes an assumption a single string in JSON.
func (a Assumption) MarshalText() ([]byte, error) { return []byte(a.String()), nil }

// UnmarshalText reads what MarshalText has written. The citation becomes part of Text.
func (a *Assumption) UnmarshalText(text []byte) error {
	*a = Assumption{Text: string(text)}
	return nil
}

// NewReview builds a Review from completed studies, using the given failure rates.
func NewReview(studies []*Study, rates availability.Rates) *Review {
	r := &Review{Missed: []Conclusion{}}
	beyond, runs := 0.0, 0
	enableHeartbeatSLOIfRelevant(studies)
	for _, s := range studies {
		found := s.computeResult(&rates)
		r.Topologies = append(r.Topologies, found)
		if s.AvailabilityPolicy != nil {
			violations := s.policyViolations(s.AvailabilityPolicy, found, &rates)
			r.Missed = append(r.Missed, violations...)
			if len(violations) == 0 {
				r.PoliciesMet = append(r.PoliciesMet, s.describeMetPolicy(found, &rates))
			}
		}
		for _, p := range found.testedSLOs() {
			beyond = max(beyond, found.SLOs[p].AnnualDowntime.UnsimulatedUpperBound)
		}
		runs += found.Runs
	}
	r.Comparisons = compareAllowingForUnsimulated(r.Topologies)
	checkCommonCauseSensitivity(r.Comparisons, studies, &rates)
	r.Sensitivity = sensitivityAnalysis(studies, &rates)
	r.Conclusions = deriveConclusions(studies, r, &rates)
	r.Answer, r.Limits = r.buildSummary(), listCaveats(studies, &rates)
	r.Assumptions = []Assumption{{Text: fmt.Sprintf("These numbers come from %s runs. The minutes a year are 95%% confidence "+
		"intervals for the mean; they do not reflect uncertainty in the rates below. --budget limits only the runs that narrow these "+
		"intervals. The first run of each failure and the first four of planned work are always made.", formatThousands(runs))}}
	r.Assumptions = append(r.Assumptions, listAssumptions(&rates, studies[0].maxFailures, beyond)...)
	if rates.ZoneLink.IsKnown() && !slices.ContainsFunc(studies, (*Study).hasZoneLinks) {
		r.Assumptions = append(r.Assumptions, Assumption{Text: "The rate of link: has no effect, because no link between zones is tested."})
	}
	var stretched, managed []string
	for _, s := range studies {
		if s.Spec.HasManagedControlPlane() {
			managed = append(managed, s.Name)
		}
		if s.Spec.VirtualIPSpansZones() {
			stretched = append(stretched, s.Name)
		}
		r.Assumptions = append(r.Assumptions, s.observationAssumptions()...)
	}
	if stretched != nil {
		r.Assumptions = append(r.Assumptions, Assumption{Text: fmt.Sprintf("In %s, the API's address moves between zones. That needs one "+
			"subnet across them, which most clouds do not offer.", joinWords(stretched, "and"))})
	}
	if managed != nil {
		r.Assumptions = append(r.Assumptions, Assumption{Text: fmt.Sprintf("In %s, the provider's control plane never fails, "+
			"not even with a zone.", joinWords(managed, "and"))})
	}
	return r
}

func (s *Study) hasZoneLinks() bool {
	return slices.ContainsFunc(s.FailureUnits, func(u FailureUnit) bool { return u.Kind == KindZoneLink })
}

// observationAssumptions says for how long the failures of a slow cluster are observed, and which delays are too long for that.
func (s *Study) observationAssumptions() []Assumption {
	var all []Assumption
	if causes := s.delays.DescribeAwaited(); causes != "" {
		all = append(all, Assumption{Text: fmt.Sprintf("In %s, each failure is observed for %.0f minutes instead of %.0f, because of %s. "+
			"A slow recovery counts in full, even if the repair would come first.", s.Name,
			(usualTimeAfterFailure + s.delays.ExtraTime()).Minutes(), usualTimeAfterFailure.Minutes(), causes)})
	}
	if warning := s.delays.DescribeNotAwaited(); warning != "" {
		all = append(all, Assumption{Text: s.Name + ": " + warning})
	}
	return all
}

// listAssumptions lists the assumptions behind the downtime figures. most is the maximum number of simultaneous failures
// simulated, and beyond is an upper bound on the minutes per year that larger sets of failures could add.
func listAssumptions(r *availability.Rates, most int, beyond float64) []Assumption {
	var all []Assumption
	var left []string
	for _, part := range []struct {
		fails, failures string
		*availability.FailureRate
	}{{"A machine fails", "", &r.Machine}, {"A disk fails", "", &r.Disk}, {"A zone fails", "", &r.Zone},
		{"A link between zones breaks", "broken links between zones", &r.ZoneLink},
		{"A process hangs", "hanging processes", &r.Process}} {
		if !part.IsKnown() {
			left = append(left, part.failures)
			continue
		}
		all = append(all, Assumption{
			Text: fmt.Sprintf("%s %s times a year; its repair is assumed to take %s.", part.fails, formatRate(float64(part.PerYear)),
				formatDuration(part.RepairTime)),
			Citation: fmt.Sprintf("Source: %s.", part.Citation),
		})
	}
	all = append(all, Assumption{
		Text: fmt.Sprintf("%s times a year, Kubernetes is upgraded; %s times a year, all machines reboot, each for %s. Each node is "+
			"drained first.", formatRate(float64(r.Upgrade.PerYear)), formatRate(float64(r.Reboot.PerYear)), formatDuration(r.Reboot.Takes)),
		Citation: fmt.Sprintf("Sources: %s; %s.", r.Upgrade.Citation, r.Reboot.Citation),
	}, Assumption{
		Text: fmt.Sprintf("%s%% of machine failures have a common cause, which hits all machines with the same role at once.",
			formatRate(100*float64(r.CommonCauseFraction))),
		Citation: "Source: assumed; manuals based on IEC 61508-6 expect 2 to 10%.",
	}, Assumption{
		Text: fmt.Sprintf("etcd is backed up every %s. A restore begins when the disk has been replaced, %s after its loss.",
			formatDuration(r.Backup.Every), formatDuration(r.Disk.RepairTime)),
		Citation: fmt.Sprintf("Source of the interval: %s.", r.Backup.Citation),
	})
	bound := FormatNumber(beyond) + " minutes"
	if beyond < oneSecond {
		bound = "a second"
	}
	all = append(all, Assumption{Text: fmt.Sprintf("Otherwise, parts fail independently of each other, at most %d at the same time. "+
		"Times when more are down would add at most %s a year.", most, bound)})
	if left != nil {
		all = append(all, Assumption{Text: fmt.Sprintf("The totals exclude %s. They are tested, but nobody publishes how often they "+
			"occur. If you know, add it to the --rates file, under link: and process:.", joinWords(left, "and"))})
	}
	return all
}

// listCaveats lists what the review's numbers do not cover, most important first.
func listCaveats(studies []*Study, r *availability.Rates) []string {
	sentences := []string{
		fmt.Sprintf("They are not a forecast or a basis for an SLA. Mistakes that stop the whole cluster would add about "+
			"%s minutes a year to every topology. Bugs, overload, attacks and failed upgrades are not included at all. "+
			"Managed services promise 99.95%%, which allows 263 minutes a year.",
			FormatNumber(float64(r.HumanError.PerYear)*r.HumanError.RepairTime.Minutes())),
		"Most minutes are a failure rate times a repair time, and both are assumed. The runs show only what stops, and " +
			"for how many seconds. The ranges cover random variation between runs, not errors in the rates or in the model. " +
			"A restore of etcd counts as part of the repair time.",
		"ksim is a model. It uses etcd's raft library, but imitates the other components. docs/accuracy.md " +
			"compares it with real clusters. Try the failure that decides your case on a real one before you rely on it.",
		"Parts fail cleanly. Disks that slow down, links that lose some packets, and failures that cause others are " +
			"not simulated.",
		"A request counts as lost after 2 s. Clients that wait longer or retry lose less.",
		"The application has three pods and no data, and etcd is nearly idle unless the cluster has a load:. " +
			"Request latencies exclude TLS and API server processing. Their p99 is based on a few hundred requests.",
		"The restore is a script that works on the first try, with a good backup of a tiny database. People and gigabytes " +
			"take longer. Application data is not included.",
		"Money, and the work of running more machines or a design that is harder to understand, are not counted."}
	if studies[0].reportsHeartbeatSLO {
		sentences = append(sentences, "All probes come from outside the cluster, like people and pipelines. Where only the "+
			"nodes can reach the API, the downtime for pod replacement and scheduling is overstated: the cluster "+
			"keeps working, but the probes cannot see it. Worker heartbeats show the view from inside.")
	}
	return sentences
}

// formatDuration formats a duration without trailing zero units, so that 1h0m0s becomes "1 h".
func formatDuration(d time.Duration) string {
	text := d.String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-len(zero)+1]
		}
	}
	return strings.TrimSpace(strings.NewReplacer("ms", " ms", "h", " h ", "m", " min ", "s", " s").Replace(text))
}
