package cockpit

import (
	"cmp"
	"embed"
	"fmt"
	"slices"
	"strings"
	"time"

	template "github.com/DataDog/datadog-agent/pkg/template/text"

	"github.com/dustin/go-humanize"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/shell"
)

// openActionMenu opens the menu of commands for the selected row, or for the marked machines.
func (c *Cockpit) openActionMenu() {
	f, r := c.currentFrame(), c.selectedRow()
	title := r.name
	template, about := f.menuFor(r)
	if one, two := c.machinesByPartitionSide(); len(one) > 0 {
		marked := slices.Concat(one, two)
		title, template = strings.Join(marked, ", "), "marked"
		about = templateData{"Names": strings.Join(marked, " "), "Marked": marked, "Here": strings.Join(one, ","),
			"There": cmp.Or(strings.Join(two, ","), strings.Join(f.machinesExcept(one), ","))}
	}
	commands := parseMenu(f.renderTemplate(template, about))
	if len(commands) == 0 {
		c.statusMessage = "No commands for this row: select a machine or a workload with the arrow keys."
		return
	}
	c.openMenu("What to do with "+title, commands)
}

// openMenu shows a menu of commands with their descriptions.
func (c *Cockpit) openMenu(title string, entries []screenLine) {
	c.openPage = &page{title: title, parent: c.openPage, keyContext: onMenu, render: func(_ *clusterFrame, width int) []screenLine {
		return alignColumns(slices.Clone(entries), width)
	}}
}

// submenuSuffix marks a menu entry that opens a submenu.
const submenuSuffix = " ..."

// pickMenuEntry runs the selected menu command or opens its submenu. Tab copies the command to the prompt instead.
func (c *Cockpit) pickMenuEntry(key string) {
	switch e := c.openPage.selected(); {
	case e == nil: // no entry matches the filter
	case e.action != nil:
		e.action()
	case len(e.submenu) > 0:
		c.openMenu(c.openPage.title+": "+strings.TrimSuffix(e.objectName, submenuSuffix), e.submenu)
	case key == "tab":
		c.openPage = nil
		c.openPrompt(e.objectName)
	default:
		c.partitionSides, c.openPage = map[string]int{}, nil
		c.runCommand(c.wrapInAdminSSH(e.objectName))
	}
}

// wrapInAdminSSH wraps kubectl and etcdctl commands in ssh, so that they run on the admin machine even if the prompt is
// on another one.
func (c *Cockpit) wrapInAdminSSH(command string) string {
	machine, _ := c.session.Shell().CurrentMachineAndDir()
	program, _, _ := strings.Cut(command, " ")
	if machine == spec.AdminMachineName || program != "kubectl" && program != "etcdctl" {
		return command
	}
	return "ssh admin " + printable.ShellQuote(command)
}

// cyclePartitionSide moves the selected machine to side 1 of a network partition, then to side 2, then to neither.
func (c *Cockpit) cyclePartitionSide() {
	r := c.selectedRow()
	if !r.isMachine {
		c.statusMessage = "x marks machines: select one with the arrow keys"
		return
	}
	side := (c.partitionSides[r.name] + 1) % 3
	c.partitionSides[r.name] = side
	if side == 0 {
		c.statusMessage = r.name + " is no longer marked"
		return
	}
	next := "side 2"
	if side == 2 {
		next = "unmark"
	}
	c.statusMessage = fmt.Sprintf("%s is on side %d (x: %s). b separates the sides or breaks them all.", r.name, side, next)
}

// machinesByPartitionSide returns the marked machines of each side. If only one side has any, it is returned first.
func (c *Cockpit) machinesByPartitionSide() (one, two []string) {
	var sides [3][]string
	for _, m := range c.currentFrame().machines {
		sides[c.partitionSides[m.Name]] = append(sides[c.partitionSides[m.Name]], m.Name)
	}
	if len(sides[1]) == 0 {
		return sides[2], nil
	}
	return sides[1], sides[2]
}

//go:embed *.txt
var templateFS embed.FS // read-only

// templateData is the input of the templates in menus.txt and views.txt.
type templateData map[string]any

// renderTemplate renders the named menu or view template and returns its lines.
func (f *clusterFrame) renderTemplate(name string, about templateData) []string {
	var out strings.Builder
	t := template.New("").Funcs(story.TemplateFuncs).Funcs(template.FuncMap{"acted": (*session.Session).UserIntervened,
		"differences": (*session.Session).DifferencesFromBaseline,
		"expected":    (*session.Session).Expectations, "faults": faultMenuLines, "now": f.applicableFaults, "clock": formatClock,
		"first": story.FirstLine, "bytes": func(n int64) string { return humanize.Bytes(uint64(n)) },
		"inside": func(lines string) string { return "- " + strings.ReplaceAll(strings.TrimSpace(lines), "\n", "\n- ") },
		"join":   func(names []string) string { return strings.Join(names, ", ") },
		"phases": phasesOfAllOutages, "sends": story.DescribeProbe,
		"member": func(machine string) string { // returns the object that ksim why should explain for a machine's etcd member
			return cmp.Or(f.systemPod("etcd-"+machine), "machine/"+machine)
		},
		"left":    func(t sim.Time) string { return fmt.Sprintf("%.1f", max(t.Sub(f.now), 0).Seconds()) },
		"ongoing": func(end time.Duration) bool { return end >= f.viewTime },
		"until": func(t time.Duration) string {
			if t >= f.viewTime {
				return "now"
			}
			return formatClock(t)
		}})
	if err := template.Must(t.ParseFS(templateFS, "menus.txt", "views.txt")).ExecuteTemplate(&out, name, about); err != nil {
		panic(err) // The templates are embedded, so an error is a bug in ksim.
	}
	return slices.DeleteFunc(splitLines(out.String()), func(text string) bool {
		words := strings.Fields(strings.TrimLeft(text, "- "))
		return len(words) == 0 || f.drill.HidesRootCauses() && words[0] == "fault" && !drill.LearnerMayInjectFault(words[1])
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

// systemPod returns the object name of a pod in kube-system, or "" if the pod does not exist.
func (f *clusterFrame) systemPod(name string) (object string) {
	if f.history.Object(api.Pods, "kube-system", name, f.now) != nil {
		return "pod/kube-system/" + name
	}
	return ""
}

// parseMenu parses the lines of a rendered menu. Empty headings and submenus are dropped.
func parseMenu(lines []string) (all []screenLine) {
	var inside []string
	for _, text := range slices.Backward(lines) {
		if rest, deeper := strings.CutPrefix(text, "- "); deeper {
			inside = append([]string{rest}, inside...)
			continue
		}
		e := screenLine{style: styleStrong, text: text}
		if command, description, ok := strings.Cut(text, "  # "); ok {
			e = screenLine{objectName: command, tableCells: []string{command, description}, submenu: parseMenu(inside)}
		}
		inside = nil
		if !e.selectable() && (len(all) == 0 || !all[len(all)-1].selectable()) ||
			strings.HasSuffix(e.objectName, submenuSuffix) && len(e.submenu) == 0 {
			continue
		}
		all = append(all, e)
	}
	slices.Reverse(all)
	return all
}

// faultMenuLines returns menu lines for the given fault verbs on the targets, with the descriptions from "fault
// --help". An empty verbs string selects all.
func faultMenuLines(verbs string, targets ...string) string {
	var lines strings.Builder
	for _, s := range shell.SuggestFaults(targets...) {
		if verbs == "" || slices.Contains(strings.Fields(verbs), strings.Fields(s.Command)[1]) {
			fmt.Fprintf(&lines, "%s  # %s\n", s.Command, s.Help)
		}
	}
	return lines.String()
}

// applicableFaults returns menu lines for the faults that would have an effect on a target, given the current state of
// its machines.
func (f *clusterFrame) applicableFaults(target string, machines []string) string {
	var anyOn, anyOff, anyFault bool
	for _, m := range machines {
		anyOn = anyOn || f.isMachineOn(m)
		anyOff = anyOff || !f.isMachineOn(m)
		anyFault = anyFault || len(f.currentStateChange(story.FaultChange, m).Faults) > 0
	}
	var verbs []string
	for _, s := range shell.SuggestFaults(target) {
		verb := strings.Fields(s.Command)[1]
		useful := anyOn
		switch verb {
		case "start":
			useful = anyOff
		case "heal":
			useful = anyFault
		case "lose-disk":
			useful = true
		}
		if useful {
			verbs = append(verbs, verb)
		}
	}
	return faultMenuLines(strings.Join(verbs, " "), target)
}

// menuFor returns the name of a row's menu template and the data for it.
func (f *clusterFrame) menuFor(r *overviewRow) (template string, about templateData) {
	switch {
	case r.isMachine:
		node, _ := f.history.Object(api.Nodes, "", r.name, f.now).(*corev1.Node)
		about = templateData{"Name": r.name, "Inside": []string{r.name}, "Node": node, "Zone": f.zoneTemplateData(r.zone),
			"Others": f.machineNames(func(m truth.Machine) bool { return m.Name != r.name })}
		if f.isMachineOn(r.name) {
			about["Processes"] = shell.KillableProcesses(r.processes)
		}
		return "machine", about
	case r.workerGroup != "":
		return "zone", f.zoneTemplateData(r.zone)
	case r.trafficResult != nil:
		return "probe", f.probeTemplateData(r.trafficResult)
	}
	for _, p := range f.runSoFar.Pods {
		if p.Name == r.object {
			return "workload", f.podTemplateData(p)
		}
	}
	return "none", nil
}

// machineNames returns the names of the machines for which fits returns true.
func (f *clusterFrame) machineNames(fits func(m truth.Machine) bool) (names []string) {
	for _, m := range f.machines {
		if fits(m) {
			names = append(names, m.Name)
		}
	}
	return names
}

// zoneTemplateData returns the template data for a zone, or nil if name is empty.
func (f *clusterFrame) zoneTemplateData(name string) templateData {
	if name == "" {
		return nil
	}
	inside := f.machineNames(func(m truth.Machine) bool { return m.Zone == name })
	return templateData{"Name": name, "Inside": inside, "Outside": strings.Join(f.machinesExcept(inside), ",")}
}

// machinesExcept returns all machines that are not in inside, naming a whole zone as zone/NAME where possible.
func (f *clusterFrame) machinesExcept(inside []string) (all []string) {
	for _, m := range f.machines {
		name := "zone/" + m.Zone
		if m.Zone == "" || slices.ContainsFunc(f.machines, func(o truth.Machine) bool {
			return o.Zone == m.Zone && slices.Contains(inside, o.Name)
		}) {
			name = m.Name
		}
		if !slices.Contains(inside, m.Name) && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// probeTemplateData returns the template data for what a probe depends on: an API server, or a Service and one of its pods.
func (f *clusterFrame) probeTemplateData(t *runner.TrafficResult) templateData {
	about := templateData{"From": strings.TrimPrefix(t.From, "admin"), "OfAPI": t.Service == "",
		"Balancers": f.machineNames(func(m truth.Machine) bool { // excludes node-local proxies
			return slices.Contains(m.Processes, "haproxy") && !slices.Contains(m.Processes, "kube-proxy") ||
				len(m.Addresses) > 0
		})}
	// t.Service has the form shop/web:80, with optional namespace and port
	parts := strings.Split("default/"+strings.Split(t.Service, ":")[0], "/")
	namespace, name := parts[len(parts)-2], parts[len(parts)-1]
	service, ok := f.history.Object(api.Services, namespace, name, f.now).(*corev1.Service)
	if !ok {
		return about
	}
	about["Service"], about["In"] = name, session.NamespaceFlag(namespace)
	for _, object := range f.history.Objects(api.Pods, f.now) {
		pod := object.(*corev1.Pod)
		selects := labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(pod.Labels))
		if pod.Namespace == namespace && selects && len(service.Spec.Selector) > 0 && f.isMachineOn(pod.Spec.NodeName) {
			about["Pod"], about["Node"] = pod.Name, pod.Spec.NodeName
			break
		}
	}
	return about
}

// podTemplateData returns the template data for a pod and its workload.
func (f *clusterFrame) podTemplateData(p *story.PodLifecycle) templateData {
	parts := strings.Split(p.Name, "/") // a pod name has the form pod/default/web-1
	namespace := parts[1]
	about := templateData{"Pod": parts[2], "In": session.NamespaceFlag(namespace)}
	w := f.workloadAt(p.Owner, namespace, p.TopLevelWorkload(), f.now)
	if w == nil {
		return about
	}
	selector, template, replicas := story.WorkloadSpec(w)
	about["Labels"] = metav1.FormatLabelSelector(selector)
	kind := strings.ToLower(w.GetObjectKind().GroupVersionKind().Kind)
	if kind != "daemonset" {
		about["Replicas"], about["More"] = fmt.Sprint(replicas), replicas+2
	}
	about["Name"], about["Object"] = w.GetName(), kind+" "+w.GetName()+session.NamespaceFlag(namespace)
	about["Container"] = template.Spec.Containers[0].Name
	return about
}
