package experiment

import (
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

var (
	//go:embed script.sh
	scriptTemplate string // read-only
	//go:embed host.sh
	hostHelperScript string // read-only
)

// RenderBashScript renders an experiment as a bash script, with the timeline embedded in its comments. The error lists every part
// of the scenario that the script cannot reproduce.
func RenderBashScript(runs []*RecordedRun, t *Timeline) (string, error) {
	w := &scriptWriter{RecordedRun: runs[0], timeline: t, caveats: StepFailures(runs)}
	w.noteAssumedFlags()
	w.noteNamesThatAreNotReplaced()
	for _, r := range runs {
		w.checkReproducible(r)
		w.noteFaultsEndedByRestart(r)
		w.checkDelayedProbes(r)
	}
	document := w.script()
	if w.unsupportedErrors != nil {
		return "", errors.New("  " + strings.Join(w.unsupportedErrors, "\n  "))
	}
	return document, nil
}

// scriptWriter translates the first recorded run into a bash script.
type scriptWriter struct {
	*RecordedRun
	timeline          *Timeline
	unsupportedErrors []string
	caveats           []string // notes on how the real faults differ from the simulated ones
}

func appendUnique(list *[]string, format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(*list, text) {
		*list = append(*list, text)
	}
}

func (w *scriptWriter) reportUnsupported(step int, format string, args ...any) {
	appendUnique(&w.unsupportedErrors, "%s (%s): %s", stepID(step), oneLine(w.scenario.Steps[step].Name), fmt.Sprintf(format, args...))
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// noteAssumedFlags adds a caveat for each component whose flags the scenario sets.
func (w *scriptWriter) noteAssumedFlags() {
	for _, component := range slices.Sorted(maps.Keys(w.scenario.Cluster.Flags)) {
		var flags []string
		for _, flag := range w.scenario.Cluster.Flags[component] {
			flags = append(flags, "--"+flag.Name+"="+oneLine(flag.Value))
		}
		appendUnique(&w.caveats, "the timeline assumes that %s runs with %s; the script does not set that.",
			component, strings.Join(flags, " "))
	}
}

// noteNamesThatAreNotReplaced adds a caveat for each machine without a hyphen in its name that a step mentions. See run_steps in script.sh.
func (w *scriptWriter) noteNamesThatAreNotReplaced() {
	for _, m := range w.scenario.Spec.Machines() {
		isMentioned := slices.ContainsFunc(w.scenario.Steps, func(s scenario.Step) bool { return strings.Contains(s.Run, m.Name) })
		if isMentioned && m.Name != spec.AdminMachineName && !strings.Contains(m.Name, "-") {
			appendUnique(&w.caveats, "the name %s is replaced by yours only in the arguments of fault, ssh and kubectl, and in all of a "+
				"step with on:, even where it names a variable or program.", m.Name)
		}
	}
}

// checkReproducible records an error for everything in the run that the script cannot reproduce, and a caveat for everything it
// reproduces differently.
func (w *scriptWriter) checkReproducible(r *RecordedRun) {
	for i, s := range r.scenario.Steps {
		if r.stopAt > 0 && i >= len(r.result.Steps) {
			break // the script ends before this step
		}
		if s.When != "" {
			w.reportUnsupported(i, "when: needs the true state of the cluster, which only ksim has; use at: or after:")
		}
		if s.InterruptAfter != nil {
			w.reportUnsupported(i, "interrupt: has no equivalent in a script; use the timeout command")
		}
		if s.Input != "" {
			w.reportUnsupported(i, "input: needs a terminal; use a here-document")
		}
	}
	for _, p := range r.result.Traffic {
		if !worksOnRealCluster(&p) {
			appendUnique(&w.caveats, "the probe %s is left out: only ksim can see the heartbeats inside a kubelet.", oneLine(p.Name))
		}
	}
	for _, c := range r.commands {
		if len(c.args) > 1 && c.args[0] == "wait" && !regexp.MustCompile(`^(%?\d+|-n)$`).MatchString(c.args[1]) {
			w.reportUnsupported(c.step, "wait TIME and wait until exist only in ksim; use sleep or kubectl wait")
		}
		if len(c.args) == 2 && c.args[0] == "ssh" {
			w.reportUnsupported(c.step, "ssh without a command opens a prompt; give the step on: %s instead", c.args[1])
		}
		if len(c.args) > 2 && c.args[0] == "ssh" && c.machine == spec.AdminMachineName {
			w.checkSSHDestination(c.step, c.args[1])
		}
		w.checkDurations(c)
		if c.faultID == "" {
			continue
		}
		f, ok := shell.ParseFault(c.args)
		every := func(pattern string) bool {
			return !slices.ContainsFunc(f.Targets, func(t string) bool { return !strings.Contains(t, pattern) })
		}
		switch {
		case !ok:
			w.reportUnsupported(c.step, "%s is not a valid fault", c.text)
		case c.machine != spec.AdminMachineName:
			w.reportUnsupported(c.step, "a fault can only be typed on admin, not on %s", c.machine)
		case f.DestroysData:
			w.reportUnsupported(c.step, "fault %s destroys data, and no cleanup could undo that", f.Verb)
		case unusualFaultWord(c.args) != "":
			w.reportUnsupported(c.step, "the script cannot read %s in %s; write values as in 1m30s, 500us, -30s or 20%%, "+
				"and options as in ksim help faults", unusualFaultWord(c.args), c.text)
		case !strings.Contains(scriptTemplate, "\n  "+f.Verb+")"): // the script template has a bash case branch for each supported fault subcommand
			w.reportUnsupported(c.step, "fault %s is not supported on real clusters", f.Verb)
		case f.Verb == "pause" && !every("@"):
			w.reportUnsupported(c.step, "fault pause of a whole machine needs its hypervisor; pause a component, or isolate the machine")
		case f.Verb == "slow-link" && slices.Contains(f.Targets, spec.AdminMachineName):
			w.reportUnsupported(c.step, "fault slow-link would have to change the network of your workstation")
		case f.Verb == "slow-disk" && strings.Contains(c.text, "--p99"):
			w.reportUnsupported(c.step, "fault slow-disk --p99 has no equivalent: strace delays every sync by the same time")
		case f.Verb == "slow-disk":
			appendUnique(&w.caveats, "fault slow-disk delays only the syncs of etcd, with strace. It fails on a machine without etcd, "+
				"and ends if etcd restarts.")
		case f.Verb == "partition" || f.Verb == "drop-link" || f.Verb == "slow-link":
			appendUnique(&w.caveats, "faults of a link match the addresses of its machines. They affect the traffic of pods only if "+
				"your pod network uses a tunnel, such as VXLAN.")
		case f.Verb == "reboot":
			appendUnique(&w.caveats, "fault reboot takes as long as the machine needs; the timeline assumes --for %s.",
				scenario.FormatDuration(f.Duration))
		}
	}
}

// checkDelayedProbes adds a caveat for each probe with "begins", which the script ignores. It rejects one that gets no response before
// the first step, because the script would stop at that point.
func (w *scriptWriter) checkDelayedProbes(r *RecordedRun) {
	for _, i := range r.delayedProbes {
		p := &r.result.Traffic[i]
		if !worksOnRealCluster(p) {
			continue
		}
		appendUnique(&w.caveats, "the probe %s does not wait for its begins:. In the script and in the timeline, it begins before the "+
			"first step, and needs a response then.", oneLine(p.Name))
		firstStep := r.stepRecords[stepID(0)]
		baseline := slices.DeleteFunc(slices.Clone(r.samplesByProbe[p.Name]), func(s probeSample) bool { return !s.sent.Before(firstStep.at) })
		if len(baseline) > 0 && !slices.ContainsFunc(baseline, func(s probeSample) bool { return s.ok }) {
			appendUnique(&w.unsupportedErrors, "traffic: %s: the script needs a response before the first step, whatever begins: says; "+
				"create what the probe needs in manifests:", oneLine(p.Name))
		}
	}
}

// noteFaultsEndedByRestart adds a caveat for each machine that is restarted while it has a fault that lasts until it is healed.
func (w *scriptWriter) noteFaultsEndedByRestart(r *RecordedRun) {
	lasting := map[string][]string{} // the verbs of each machine's faults
	for _, c := range r.commands {
		if c.faultID == "" {
			continue
		}
		f, _ := shell.ParseFault(c.args) // checkReproducible reports an invalid one
		if f.Verb == "heal" && len(f.Targets) == 0 {
			clear(lasting)
		}
		for _, machine := range r.stepRecords[c.faultID].machines {
			switch f.Verb {
			case "crash", "kill", "pause":
			case "heal":
				delete(lasting, machine)
			case "start", "reboot":
				for _, verb := range lasting[machine] {
					appendUnique(&w.caveats, "restarting %s in %s %s", machine, stepID(c.step), describeEffectOfRestart(verb))
				}
			default:
				lasting[machine] = append(lasting[machine], f.Verb)
			}
		}
	}
}

// describeEffectOfRestart says what the restart of a machine does to one of its faults, as the end of a sentence.
func describeEffectOfRestart(verb string) string {
	if verb == "partition" || verb == "drop-link" { // Only one end of a link has the rules.
		return "may end a " + verb + " fault that the timeline assumes to last. Check the link after the boot."
	}
	return "ends its " + verb + " fault, but the timeline assumes that it lasts. Inject it again after the boot."
}

// checkSSHDestination rejects an ssh destination that is not the name of a machine, such as the load balancer's address, because
// the script's ssh wrapper could not resolve it.
func (w *scriptWriter) checkSSHDestination(step int, name string) {
	if !slices.ContainsFunc(w.scenario.Spec.Machines(), func(m spec.Machine) bool { return m.Name == name }) {
		w.reportUnsupported(step, "ssh %s: in the script, the first word after ssh must be the name of a machine", name)
	}
}

// header returns the script's opening comment, which names the scenario and lists the caveats.
func (w *scriptWriter) header() string {
	text := fmt.Sprintf("An experiment for a real cluster, written by ksim from: %s\n", oneLine(w.timeline.Scenario))
	for _, caveat := range w.caveats {
		text += "Note: " + caveat + "\n"
	}
	return commentOut(text)
}

// shellQuote quotes a word for use in bash.
func shellQuote(word string) string {
	quoted, _ := syntax.Quote(word, syntax.LangBash) // fails only for a NUL byte, which a bash word cannot contain
	return quoted
}

func formatSeconds(d time.Duration) string { return fmt.Sprint(d.Seconds()) }

// hereDocument returns text as a quoted here-document, which bash does not expand.
func hereDocument(text string) string {
	end := "KSIM"
	for strings.Contains(text, end) {
		end += "_"
	}
	return fmt.Sprintf("<<'%s'\n%s\n%s\n", end, strings.TrimRight(text, "\n"), end)
}

// shellFunctionPattern matches a function definition in host.sh.
var shellFunctionPattern = regexp.MustCompile(`(?ms)^(\w+)\(\) \{.*?^\}\n`)

func (w *scriptWriter) script() string {
	machines := fmt.Sprintf("# %-14s %-14s %-6s %s", "in ksim", "real name", "zone", "roles")
	for _, m := range w.scenario.Spec.Machines() {
		roles := strings.Join(m.RoleNames(), ",")
		if m.Zone == "" {
			m.Zone = "-"
		}
		machines += fmt.Sprintf("\n%-16s %-14s %-6s %s", m.Name, m.Name, m.Zone, roles)
	}
	var functions []string
	for _, m := range shellFunctionPattern.FindAllStringSubmatch(hostHelperScript, -1) {
		functions = append(functions, m[1])
	}
	var manifests []string
	for _, m := range w.scenario.LoadedManifests {
		manifests = append(manifests, strings.TrimSpace(m.Text))
	}
	workloads := "workloads() {\n  cat " + hereDocument(strings.Join(manifests, "\n---\n")) + "}"
	if manifests == nil {
		workloads = `workloads() { echo "The scenario has no workloads to create." >&2; }`
	}
	own := w.renderSteps() + w.renderProbeCommands() + workloads + "\n\n# ---- On the machines ----\n\n" + strings.TrimSpace(hostHelperScript)
	return strings.NewReplacer("{{header}}\n", w.header(), "{{timeline}}\n", w.timeline.renderAsComments(),
		"{{machines}}", machines, "{{scenario}}", own, "{{host functions}}", strings.Join(functions, " ")).Replace(scriptTemplate)
}

// renderSteps renders the scenario's steps as bash functions. The commands are copied, except for exit and declare; the script defines
// "fault" as a shell function.
func (w *scriptWriter) renderSteps() string {
	var functions, calls, plan strings.Builder
	for _, machine := range slices.Sorted(maps.Keys(w.scenario.Files)) {
		for _, name := range slices.Sorted(maps.Keys(w.scenario.Files[machine])) {
			if machine != spec.AdminMachineName || path.Base(name) != name {
				appendUnique(&w.unsupportedErrors, "files: %s on %s: the script writes files only into its own folder", name, machine)
			}
			fmt.Fprintf(&calls, "  renamed >%s %s", shellQuote(name), hereDocument(w.scenario.Files[machine][name].Text))
		}
	}
	for _, result := range w.result.Steps {
		i := result.Index
		s := &w.scenario.Steps[i]
		body := strings.TrimSpace(s.Run) + "\n"
		wanted := fmt.Sprint(s.Exit.Status)
		switch {
		case s.At != nil:
			fmt.Fprintf(&calls, "  at %s\n", formatSeconds(*s.At))
		case s.After != nil:
			fmt.Fprintf(&calls, "  sleep %s\n", formatSeconds(*s.After))
		}
		fmt.Fprintf(&plan, "%6s  %s\n", scenario.FormatScenarioTime(result.T.Round(time.Second)),
			strings.ReplaceAll(strings.TrimSpace(body), "\n", "\n        "))
		if s.Machine != "" && s.Machine != spec.AdminMachineName {
			w.checkSSHDestination(i, s.Machine)
			w.checkStateFromEarlierSteps(i)
			body = fmt.Sprintf("ssh %s \"$(cat %s)\"\n", s.Machine, hereDocument(body))
		} else {
			body = w.adaptToScript(i, body)
		}
		if s.Exit.Any {
			wanted = "any"
		}
		fmt.Fprintf(&functions, "step_%d() {\nlocal - # options such as set -e end with the step\n%s}\n\n", i+1, body)
		prefix := ""
		if s.Background {
			prefix = "background "
		}
		fmt.Fprintf(&calls, "  %sstep %d %s %s\n", prefix, i+1,
			shellQuote(oneLine(s.Name)), wanted)
	}
	return fmt.Sprintf("step_functions() { # as text, so that the names of machines can be replaced\n  cat %s}\n\n"+
		"steps() {\n%s  at %s\n}\n\nplan() {\n  cat %s}\n\n", hereDocument(functions.String()), &calls,
		formatSeconds(time.Duration(w.result.Duration)), hereDocument(plan.String()))
}

func (w *scriptWriter) renderProbeCommands() string {
	text := ""
	for i, p := range w.result.Traffic {
		if !worksOnRealCluster(&p) {
			continue
		}
		timeout := formatSeconds(w.scenario.Traffic[i].EffectiveTimeout())
		ask := fmt.Sprintf("ask_%s %s", p.APIRequestKind, timeout)
		if p.Service != "" {
			service := p.Service
			if !strings.Contains(service, "/") {
				service = "default/" + service
			}
			service = strings.NewReplacer("/", " ", ":", " ").Replace(service)
			ask = fmt.Sprintf(`ask_url %s "$(service_url %s)"`, timeout, service)
		}
		text += fmt.Sprintf("  probe %s %s %s %s\n", p.From, shellQuote(p.Name), formatSeconds(p.RequestInterval), ask)
	}
	if text == "" {
		return "probes() { :; }\n\n"
	}
	const advice = "# If a probe's machine cannot reach the address of a Service, enter another URL.\n"
	return advice + "probes() {\n" + text + "}\n\n"
}
