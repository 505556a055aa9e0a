package cockpit

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario/source"
	"ksim/sim/api"
	"ksim/sim/api/table"
	"ksim/sim/shell/kubectl"
)

// openView opens the view named by the words typed after a colon.
func (c *Cockpit) openView(words []string) {
	// cannot fail, because the cluster already runs this release
	release, _ := api.ParseRelease(c.session.Report().Kubernetes)
	f := c.currentFrame()
	var render func(f *clusterFrame, width int) []screenLine
	switch words[0] {
	case "machines":
		render = (*clusterFrame).machinesView
	case "story":
		render = func(f *clusterFrame, width int) []screenLine { return f.timelineLines(width, unlimitedLength) }
	case "etcd", "scenario", "traffic":
		render = func(f *clusterFrame, width int) []screenLine {
			return c.renderPageTemplate(f, words[0], strings.Join(words[1:], " "), width)
		}
	}
	if render != nil && (len(words) == 1 || words[0] == "traffic") {
		c.openPage = &page{title: strings.Join(words, " "), render: render, followTail: words[0] == "story"}
		return
	}
	if render != nil {
		c.statusMessage = ":" + words[0] + " takes no arguments."
		return
	}
	// a second word that names a namespace selects it, as in k9s
	if len(words) == 2 && f.history.Object(api.Namespaces, "", words[1], f.now) != nil {
		words = []string{words[0], "-n", words[1]}
	}
	if q := parseKubectlGet(words, release); q != nil {
		c.openPage = &page{title: "$ " + q.command, render: q.render, followTail: q.resource == api.Events}
		return
	}
	kind, _, _ := strings.Cut(words[0], "/")
	known := release.ResourceFor(kind) != nil || len(api.ResourcesInCategory(kind)) > 0 || strings.Contains(kind, ",")
	if !known && len(f.history.Objects(api.CustomResourceDefinitions, f.now)) == 0 {
		c.statusMessage = fmt.Sprintf("There is no view %q%s. Type : to see them all.", kind, source.SuggestClosestWord(kind, viewNames()))
		return
	}
	c.openReadOnlyCommandPage(c.wrapInAdminSSH("kubectl get " + strings.Join(words, " ")))
}

// openRow opens the pods of a machine or of a workload, or the requests of a probe.
func (c *Cockpit) openRow() {
	switch r := c.selectedRow(); {
	case r.workerGroup != "" && !r.isMachine: // expand a collapsed group by filtering on it; Esc collapses it again
		c.overviewList.filter = regexp.QuoteMeta(r.workerGroup) + " "
		c.overviewList.cursor = 0
	case len(r.detailViewArgs) > 0:
		c.openView(r.detailViewArgs)
	case r.isMachine:
		c.inspectSelectedRow("l")
	default:
		c.inspectSelectedRow("d")
	}
}

// viewNames returns the words that can follow a colon, most useful first.
func viewNames() []string {
	names := []string{"pods", "nodes", "deployments", "events", "leases", "machines", "etcd", "story",
		"scenario", "traffic"}
	for _, modeled := range []bool{true, false} {
		for _, r := range api.Resources() {
			if r.Modeled == modeled && !slices.Contains(names, r.Plural) {
				names = append(names, r.Plural)
			}
		}
	}
	return append(names, "sequence", "until", "note", "save", "tries", "name", "clients")
}

// completions returns the completion candidates for the text before the cursor, and the offset at which they start.
func completions(s *session.Session, typed string) (at int, words []string) {
	view, isView := strings.CutPrefix(typed, ":")
	switch {
	case !isView:
		return s.Shell().Complete(typed)
	case !strings.Contains(view, " "):
		return 1, slices.DeleteFunc(viewNames(), func(name string) bool { return !strings.HasPrefix(name, view) })
	}
	const command = "kubectl get "
	at, words = s.Shell().Complete(command + view)
	return at - len(command) + 1, words
}

func (f *clusterFrame) machinesView(width int) []screenLine {
	lines := []screenLine{headerLine("NAME", "ZONE", "POWER", "SINCE", "NODE", "PODS READY")}
	for _, r := range f.rows {
		if !r.isMachine {
			continue
		}
		power := "OFF"
		if f.isMachineOn(r.name) {
			power = "on"
		}
		node := "-"
		switch f.state(story.NodeChange, r.name) {
		case story.NodeReady:
			node = "Ready"
		case story.NodeNotReady, story.NodeUnknown:
			node = "NotReady"
		case story.NodeDeleted:
			node = "Deleted"
		}
		summary := joinNonEmpty(cmp.Or(r.wideScreenState, r.state), r.pods)
		if !f.isMachineOn(r.name) { // Omit the machine's state, which the POWER column already shows.
			summary = joinNonEmpty(r.readyPodRatio, r.pods)
		}
		lines = append(lines, screenLine{objectName: r.objectName, style: styleForHealth(r.unhealthy), tableCells: []string{r.name, cmp.Or(r.zone, "-"),
			power, formatClock(f.elapsed(f.currentStateChange(story.PowerChange, r.name).Time)), node, summary}})
	}
	return alignColumns(lines, width)
}

// renderPageTemplate renders the template of views.txt with the given name. about is the probe name for the traffic view, or "".
func (c *Cockpit) renderPageTemplate(f *clusterFrame, name, about string, width int) []screenLine {
	if d := c.session.Drill; name == "scenario" && d.HidesRootCauses() {
		return drillTaskLines(d, width)
	}
	up, all := f.stateHistory.CountEtcdVoters(&f.etcd)
	data := templateData{
		"Run": f.runSoFar, "At": f.viewTime, "Next": f.upcomingEvents, "Session": c.session, "Asks": c.quizSpoilerCutoff() != timeNever,
		"Named": about, "Probes": f.probesNamed(about),
		"Etcd": f.etcd, "Up": up, "All": all, "Needed": story.QuorumSize(all), "Spare": up - story.QuorumSize(all),
	}
	return parseViewMarkup(f.renderTemplate(name, data), width)
}

var cellSeparator = regexp.MustCompile(` *\| *`)

// parseViewMarkup lays out the rendered text of a view. The first character of each line selects its tone, and "|"
// separates table cells.
func parseViewMarkup(text []string, width int) (all []screenLine) {
	tones := map[byte]textStyle{'#': styleStrong, '!': styleFailure, '+': styleRecovery, '~': styleDim}
	var table []screenLine
	for _, textLine := range append(text, "") {
		if len(textLine) > 1 && textLine[1] == '|' {
			cells := cellSeparator.Split(textLine[1:], -1)
			table = append(table, screenLine{style: tones[textLine[0]], header: table == nil, objectName: cells[1], tableCells: cells[2:]})
			continue
		}
		if len(table) > 1 { // skip a table that has only a header
			all = append(all, alignColumns(table, width)...)
		}
		table = nil
		if len(textLine) > 1 || textLine != "" && all != nil {
			all = append(all, wrapLines([]screenLine{{style: tones[textLine[0]], text: strings.TrimPrefix(textLine[1:], " ")}}, width)...)
		}
	}
	return all
}

// kubectlGetQuery is a "kubectl get" that is answered from the recorded history, for any time.
type kubectlGetQuery struct {
	command   string
	resource  *api.Resource
	namespace string // "" for all namespaces
	name      string
	selector  labels.Selector
	node      string // only pods on this node; "" for any node
	wide      bool
	release   *api.Release
}

// nodeFieldSelector is the prefix of the field selector for the pods of a node.
const nodeFieldSelector = "spec.nodeName="

// parseKubectlGet parses the words after a colon, such as "deploy -n shop". It returns nil if the query needs the full
// kubectl.
func parseKubectlGet(words []string, release *api.Release) *kubectlGetQuery {
	q := &kubectlGetQuery{resource: release.ResourceFor(words[0]), release: release}
	flags := pflag.NewFlagSet("get", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVarP(&q.namespace, "namespace", "n", "", "")
	all := flags.BoolP("all-namespaces", "A", false, "")
	selector, output := flags.StringP("selector", "l", "", ""), flags.StringP("output", "o", "", "")
	fields := flags.String("field-selector", "", "")
	if q.resource == nil || flags.Parse(words[1:]) != nil || flags.NArg() > 1 || *output != "" && *output != "wide" {
		return nil
	}
	var onlyNode bool
	var err error
	q.node, onlyNode = strings.CutPrefix(*fields, nodeFieldSelector)
	q.selector, err = labels.Parse(*selector)
	if err != nil || *fields != "" && (!onlyNode || q.resource != api.Pods) {
		return nil
	}
	q.wide = *output == "wide"
	q.name = flags.Arg(0)
	q.command = "kubectl get " + strings.Join(words, " ")
	if q.resource.Namespaced && q.namespace == "" && !*all {
		q.command += " -A"
	}
	return q
}

// render lays out the output of kubectl get at the time shown. Pods get an extra column with their true state, and
// narrow screens omit the least useful columns.
func (q *kubectlGetQuery) render(f *clusterFrame, width int) []screenLine {
	objects := slices.DeleteFunc(slices.Clone(f.history.Objects(q.resource, f.now)), func(o api.Object) bool {
		pod, is := o.(*corev1.Pod)
		return q.namespace != "" && o.GetNamespace() != q.namespace || q.name != "" && o.GetName() != q.name ||
			is && q.node != "" && pod.Spec.NodeName != q.node || !q.selector.Matches(labels.Set(o.GetLabels()))
	})
	if len(objects) == 0 && q.namespace != "" && f.history.Object(api.Namespaces, "", q.namespace, f.now) == nil {
		return []screenLine{{text: "There is no namespace " + q.namespace + "."}}
	} else if len(objects) == 0 {
		return []screenLine{{text: "No resources found"}}
	}
	if q.resource == api.Events {
		slices.SortStableFunc(objects, func(a, b api.Object) int { return kubectl.EventLastSeen(a).Compare(kubectl.EventLastSeen(b)) })
	}
	lines := []screenLine{headerLine()}
	for _, o := range objects {
		lines = append(lines, screenLine{objectName: api.TraceObjectName(o), style: styleForHealth(f.isUnhealthy(o))})
	}
	add := func(header string, cell func(row int) string) {
		lines[0].tableCells = append(lines[0].tableCells, strings.ToUpper(header))
		for i := range objects {
			lines[1+i].tableCells = append(lines[1+i].tableCells, printable.EscapeLine(cell(i)))
		}
	}
	if q.resource.Namespaced && q.namespace == "" && (width >= 110 || q.resource != api.Events) {
		add("namespace", func(i int) string { return objects[i].GetNamespace() })
	}
	t := table.Make(q.resource, objects, f.runSoFar.WallClockAt(f.viewTime), q.release)
	for column, c := range t.ColumnDefinitions {
		spare := width < 70 && (strings.EqualFold(c.Name, "age") || strings.EqualFold(c.Name, "restarts"))
		if (c.Priority == 0 || q.wide) && !spare {
			add(c.Name, func(i int) string { return fmt.Sprint(cmp.Or(t.Rows[i].Cells[column], any("<none>"))) })
		}
	}
	switch q.resource {
	case api.Leases:
		add("renewed", func(i int) string { age, _ := f.formatLeaseRenewalAndExpiry(objects[i]); return age })
		add("expires", func(i int) string { _, ends := f.formatLeaseRenewalAndExpiry(objects[i]); return ends })
	case api.Pods:
		add("actual", func(i int) string { return f.actualPodState(objects[i].(*corev1.Pod)).String() })
	}
	return alignColumns(lines, width)
}

// leaseExpired reports whether a Lease's duration has passed since its last renewal.
func (f *clusterFrame) leaseExpired(lease *coordinationv1.Lease) bool {
	if lease.Spec.RenewTime == nil || lease.Spec.LeaseDurationSeconds == nil {
		return false
	}
	age := f.runSoFar.WallClockAt(f.viewTime).Sub(lease.Spec.RenewTime.Time)
	return age > time.Duration(*lease.Spec.LeaseDurationSeconds)*time.Second
}

// formatLeaseRenewalAndExpiry returns how long ago a Lease was renewed, and when it expires.
func (f *clusterFrame) formatLeaseRenewalAndExpiry(o api.Object) (renewed, ends string) {
	lease := o.(*coordinationv1.Lease)
	if lease.Spec.RenewTime == nil || lease.Spec.LeaseDurationSeconds == nil {
		return "-", "-"
	}
	age := f.runSoFar.WallClockAt(f.viewTime).Sub(lease.Spec.RenewTime.Time)
	ends = "EXPIRED"
	if !f.leaseExpired(lease) {
		ends = "in " + formatInterval(time.Duration(*lease.Spec.LeaseDurationSeconds)*time.Second-age)
	}
	return formatInterval(age) + " ago", ends
}

func (f *clusterFrame) isUnhealthy(o api.Object) bool {
	switch o := o.(type) {
	case *corev1.Pod:
		return o.Status.Phase != corev1.PodSucceeded && (f.actualPodState(o) != podRunning || story.NotReadyReason(o) != "")
	case *corev1.Node:
		return f.state(story.NodeChange, o.Name) != story.NodeReady
	case *coordinationv1.Lease:
		return f.leaseExpired(o)
	case *corev1.Event:
		return o.Type == corev1.EventTypeWarning
	}
	return false
}
