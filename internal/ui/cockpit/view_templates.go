package cockpit

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	template "github.com/DataDog/datadog-agent/pkg/template/text"

	"github.com/dustin/go-humanize"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
)

//go:embed views.txt
var viewTemplates string // read-only

// templateData is the input of the templates in views.txt.
type templateData map[string]any

// renderTemplate renders the named template of views.txt and returns the lines that are not blank.
func (f *clusterFrame) renderTemplate(name string, about templateData) []string {
	t := template.New("").Funcs(story.TemplateFuncs).Funcs(template.FuncMap{
		"acted":       (*session.Session).UserIntervened,
		"differences": (*session.Session).DifferencesFromBaseline,
		"expected":    (*session.Session).Expectations,
		"clock":       formatClock,
		"first":       story.FirstLine,
		"bytes":       func(n int64) string { return humanize.Bytes(uint64(n)) },
		"phases":      phasesOfAllOutages,
		"sends":       story.DescribeProbe,
		"member": func(machine string) string { // returns the object that ksim why should explain for a machine's etcd member
			return cmp.Or(f.systemPodObjectName("etcd-"+machine), "machine/"+machine)
		},
		"left":    func(t sim.Time) string { return fmt.Sprintf("%.1f", max(t.Sub(f.now), 0).Seconds()) },
		"ongoing": func(end time.Duration) bool { return end >= f.viewTime },
		"until": func(t time.Duration) string {
			if t >= f.viewTime {
				return "now"
			}
			return formatClock(t)
		},
	})
	var out strings.Builder
	if err := template.Must(t.Parse(viewTemplates)).ExecuteTemplate(&out, name, about); err != nil {
		panic(err) // The templates are embedded, so an error is a bug in ksim.
	}
	return slices.DeleteFunc(splitLines(out.String()), func(line string) bool { return strings.TrimSpace(line) == "" })
}

// probesNamed returns the probes with the given name, or all probes if name is "".
func (f *clusterFrame) probesNamed(name string) []runner.TrafficResult {
	return slices.DeleteFunc(slices.Clone(f.runSoFar.Traffic), func(probe runner.TrafficResult) bool {
		return name != "" && probe.Name != name
	})
}

// phasesOfAllOutages returns the phases of all outages of a probe, in order.
func phasesOfAllOutages(probe *runner.TrafficResult) []story.OutagePhase {
	var phases []story.OutagePhase
	for i := range probe.Outages {
		phases = append(phases, story.OutagePhases(probe, &probe.Outages[i])...)
	}
	return phases
}

// systemPodObjectName returns the object name of a pod in kube-system, or "" if the pod does not exist.
func (f *clusterFrame) systemPodObjectName(name string) (object string) {
	if f.history.Object(api.Pods, "kube-system", name, f.now) != nil {
		return "pod/kube-system/" + name
	}
	return ""
}
