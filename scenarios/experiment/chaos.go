package experiment

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"ksim/scenarios"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
)

// The faults of Chaos Mesh and Litmus for pods cannot take a machine away, and both tools need the API server to end a
// fault. So most faults become a command for the machine, which ends the fault by itself.

// action is what a fault does to one machine, or to one pod.
type action struct {
	*command
	shell.Fault
	host, peer string
	target     string        // as it was typed
	guard      string        // succeeds on the machine that a moving target names; "": the target does not move
	program    string        // that is killed or paused
	call       string        // of a function of host.sh
	begins     time.Duration // since the first fault
	lasts      time.Duration
}

type fields = map[string]any

const (
	chaosMeshUse = `
THESE MANIFESTS BREAK A REAL CLUSTER as soon as you apply them.

  1. Run "chaosd server" as a service on each machine below, and enter its address in the PhysicalMachine.
     The controller of Chaos Mesh must run on a node that does not fail.
`
	litmusUse = `
THESE MANIFESTS BREAK A REAL CLUSTER as soon as you apply them.

  1. Install Litmus with the account litmus-admin, and the faults that the engines below name. node-restart runs a
     command by ssh, with the key in the Secret id-rsa. Enter the names of your machines in TARGET_NODE and
     TARGET_NODE_IP. Each engine needs some seconds to start, so faults are not exactly on time or simultaneous.
`
	toolUse = `  2. The script that --experiment shell writes creates the workloads (setup), and collects events and probes
     (observe). For events alone: kubectl get events -A -o json --watch > events.json
  3. kubectl apply -f THIS
  4. ksim verify THIS -f events.json probes.log --machine NAME=NODE

A fault can begin only while the API server works. It ends by itself.

`
)

func (w *writer) manifests(format string, runs []*Recording) string {
	actions := w.actions(format, runs)
	use, objects := chaosMeshUse, []fields(nil)
	if format == ChaosMesh {
		objects = w.workflow(actions)
	} else {
		use, objects = litmusUse, w.engines(actions)
	}
	text := w.header() + commented(use+toolUse) + w.timeline.comments()
	for _, o := range objects {
		document, _ := yaml.Marshal(o) // cannot fail: maps, lists, texts and numbers
		text += "---\n" + string(document)
	}
	return text
}

// actions translates the faults of the first run, which all runs must share.
func (w *writer) actions(format string, runs []*Recording) (all []*action) {
	var zero time.Time
	for _, c := range w.commands {
		f, valid := shell.ParseFault(c.args)
		lacks := func(r *Recording) bool {
			return !slices.ContainsFunc(r.commands, func(o *command) bool { return o.fault == c.fault && o.text == c.text })
		}
		switch {
		case c.fault == "" && readOnly.MatchString(c.text):
			if c.args[0] != "sleep" {
				add(&w.caveats, "%s is left out, because it changes nothing in the cluster.", stepID(c.step))
			}
		case c.fault == "":
			w.refuse(c.step, "%s runs no commands but faults, and this has %s; use --experiment shell", format, c.args[0])
		case w.computes(c) || w.scenario.Steps[c.step].When != "" || slices.ContainsFunc(runs, lacks):
			w.refuse(c.step, "its fault depends on the state of the cluster, and manifests are fixed; use --experiment shell")
		case valid:
			if zero.IsZero() {
				zero = c.at
			}
			if f.Verb == "start" || f.Verb == "heal" {
				w.endActions(all, f, c.at.Sub(zero))
				continue
			}
			all = append(all, w.split(action{command: c, Fault: f, begins: c.at.Sub(zero), lasts: -1})...)
		}
	}
	for _, a := range all {
		if a.lasts < 0 {
			a.lasts = w.end.Sub(a.at)
		}
		if a.guard != "" && format == Litmus {
			w.refuse(a.step, "Litmus cannot look for %s on all machines at the same moment; name the machine, or use "+
				"--experiment shell or chaos-mesh", a.target)
		}
	}
	return all
}

// candidates returns the machines that a target may name, and the command that tells on a machine whether it does.
func (w *writer) candidates(target string) (machines []string, guard string) {
	kind, name, _ := strings.Cut(target, "/")
	switch kind {
	case "etcd":
		guard = map[string]string{"leader": "etcd_leads 1", "followers": "etcd_leads 0"}[name]
		kind, name = "role", string(spec.RoleEtcd)
	case "holder":
		kind, name, guard = "role", string(spec.RoleControlPlane), "holds_lock "+name
	}
	for _, m := range w.scenario.Spec.Machines() {
		if m.Name == target || kind == "zone" && m.Zone == name || kind == "role" && m.Has(spec.Role(name)) {
			machines = append(machines, m.Name)
		}
	}
	return machines, guard
}

// split makes an action of a fault for each machine that has to do something.
func (w *writer) split(a action) (all []*action) {
	if a.Verb == "partition" || strings.HasSuffix(a.Verb, "-link") {
		return w.splitLinks(a)
	}
	for _, a.target = range a.Targets {
		if pod, is := strings.CutPrefix(a.target, "pod/"); is {
			if w.containers[a.Namespace+"/"+pod] == nil {
				w.refuse(a.step, "the pod %s has another name on a real cluster; use --experiment shell", pod)
			}
			all = append(all, &action{command: a.command, Fault: a.Fault, target: pod, begins: a.begins})
			continue
		}
		if program, target, has := strings.Cut(a.target, "@"); has {
			a.program, a.target = program, target
		}
		switch a.Verb {
		case "crash":
			add(&w.caveats, "fault crash drops all packets but those of ssh, and fault start resets the machine by sysrq.")
			a.call = "isolate_host"
		case "isolate":
			a.call = "isolate_host"
		case "reboot":
			a.call, a.lasts = "systemctl reboot", 0
		case "kill":
			a.call, a.lasts = "signal KILL "+a.program, 0
		case "pause":
			a.call, a.lasts = fmt.Sprintf("pause_program %s %s", a.program, inSeconds(a.Length)), a.Length
		case "slow-disk":
			a.call = fmt.Sprint("slow_disk ", a.Length.Microseconds())
		case "full-disk":
			a.call = "fill_disk"
		case "skew-clock":
			a.call = "skew_clock " + inSeconds(a.Length)
		case "lose-disk": // check refuses it
		default:
			w.refuse(a.step, "fault %s has no translation", a.Verb)
		}
		var machines []string
		machines, a.guard = w.candidates(a.target)
		for _, a.host = range machines {
			all = append(all, new(a))
		}
	}
	return all
}

// splitLinks makes an action for each pair of machines. The administrator's machine is never changed.
func (w *writer) splitLinks(a action) (all []*action) {
	if a.Verb != "partition" {
		a.Groups = [2][]string{a.Targets[:1], a.Targets[1:]}
	}
	var sides [2][]string
	for side, targets := range a.Groups {
		for _, target := range targets {
			machines, guard := w.candidates(target)
			if sides[side] = append(sides[side], machines...); guard != "" {
				w.refuse(a.step, "a link to %s needs a fixed machine in manifests; use --experiment shell", target)
			}
		}
	}
	add(&w.caveats, "the commands name other machines as ksim does; replace those names by real names or addresses.")
	on := func(host, peer, format string, args ...any) {
		a.host, a.peer, a.call = host, peer, fmt.Sprintf(format, args...)
		all = append(all, new(a))
	}
	for _, from := range sides[0] {
		for _, to := range sides[1] {
			host, peer, ways := from, to, "out"
			if from == spec.Admin {
				host, peer, ways = to, from, "in"
			}
			if !a.OneWay {
				ways = "both"
			}
			switch {
			case a.Verb == "slow-link":
				on(from, to, "delay_link %s %d %d", to, a.Length.Microseconds(), a.Jitter.Microseconds())
				on(to, from, "delay_link %s %d %d", from, a.Length.Microseconds(), a.Jitter.Microseconds())
			case a.Verb == "drop-link":
				on(host, peer, "drop_link %s both %v", peer, float64(a.PerMillion)/1e6)
			case a.Reject:
				on(host, peer, "reject_link %s %s", peer, ways)
			default:
				on(host, peer, "drop_link %s %s", peer, ways)
			}
		}
	}
	return all
}

// endActions notes how long the actions last that a fault start or heal ends.
func (w *writer) endActions(all []*action, f shell.Fault, at time.Duration) {
	var fixed []string
	for _, target := range f.Targets {
		if machines, guard := w.candidates(target); guard == "" {
			fixed = append(fixed, machines...)
		}
	}
	for _, a := range all {
		meant := f.Targets == nil || slices.Contains(f.Targets, a.target) || slices.Contains(fixed, a.host) ||
			slices.Contains(fixed, a.peer)
		if a.lasts < 0 && meant && (a.Verb == "crash") == (f.Verb == "start") {
			a.lasts = at - a.begins
		}
	}
}

// delay is how long a machine waits before it does an action. chosen: the tool must get its answer before the network
// is cut, and all candidates of a moving target must have run their guard before one of them acts.
func (a *action) delay() time.Duration {
	if a.guard != "" {
		return 3 * time.Second
	}
	return time.Second
}

func (a *action) name(i int) string {
	return fmt.Sprintf("ksim-%s-in-%s-%d", strings.ReplaceAll(a.fault, " ", "-"), a.delay(), i+1)
}

// script returns the commands that do an action in the background, and end it in time.
func (a *action) script(i int) string {
	lines := []string{"sleep " + inSeconds(a.delay()), a.call}
	if a.guard != "" {
		lines = slices.Insert(lines, 0, a.guard)
	}
	if a.Verb == "crash" {
		lines = append(lines, "sleep "+inSeconds(max(a.lasts-time.Second, 0)), "reset_host") // which waits a second
	} else if a.lasts > 0 {
		lines = append(lines, "sleep "+inSeconds(a.lasts), `undo "$TAG"`)
	}
	text := fmt.Sprintf("# %s\nTAG=%s\ntrap '' HUP\n{ %s; } </dev/null >>/run/ksim.log 2>&1 &\n", a.text, a.name(i),
		strings.Join(lines, " && "))
	return withFunctions(text)
}

// withFunctions puts the functions of host.sh that a script needs before it.
func withFunctions(text string) string {
	for _, m := range slices.Backward(hostFunction.FindAllStringSubmatch(hostScript, -1)) { // each uses only earlier ones
		if regexp.MustCompile(`(?m)^[^#\n]*\b` + m[1] + `[ ;]`).MatchString(text) {
			text = m[0] + text
		}
	}
	return text
}

func manifest(apiVersion, kind, namespace, name string, spec fields) fields {
	return fields{"apiVersion": apiVersion, "kind": kind, "metadata": fields{"name": name, "namespace": namespace},
		"spec": spec}
}

// workflow returns a PhysicalMachine for each machine, and a Workflow in which each action waits for its time.
func (w *writer) workflow(actions []*action) (objects []fields) {
	const version, namespace = "chaos-mesh.org/v1alpha1", "chaos-mesh"
	const brief = 10 * time.Second // chosen: long enough for Chaos Mesh to inject a momentary fault
	var hosts, branches []string
	var templates []fields
	for i, a := range actions {
		name := a.name(i)
		t := fields{"templateType": "PhysicalMachineChaos", "deadline": scenarios.Duration(a.lasts + brief)}
		chaos := fields{"mode": "all", "selector": fields{"physicalMachines": fields{namespace: []string{a.host}}}}
		native := a.Verb == "kill" && a.guard == ""
		if native { // Chaos Mesh does it at once
			name = strings.Replace(name, "-in-1s-", "-in-0s-", 1)
		}
		t["name"], t["physicalmachineChaos"] = name, chaos
		switch {
		case a.host == "":
			delete(t, "physicalmachineChaos")
			t["templateType"], t["podChaos"] = "PodChaos", fields{"action": "container-kill", "mode": "all",
				"containerNames": w.containers[a.Namespace+"/"+a.target],
				"selector":       fields{"pods": fields{a.Namespace: []string{a.target}}}}
		case native:
			chaos["action"], chaos["process"] = "process", fields{"process": a.program, "signal": 9}
		default:
			chaos["action"], chaos["user_defined"] = "user_defined", fields{"attackCmd": a.script(i),
				"recoverCmd": withFunctions("undo " + name + "\n")}
		}
		if a.host != "" && !slices.Contains(hosts, a.host) {
			hosts = append(hosts, a.host)
			objects = append(objects, manifest(version, "PhysicalMachine", namespace, a.host,
				fields{"address": "http://" + a.host + ":31767"}))
		}
		if templates = append(templates, t); a.begins > 0 {
			wait, both := fmt.Sprint("wait-", i+1), fmt.Sprint("later-", i+1)
			templates = append(templates, fields{"name": wait, "templateType": "Suspend", "deadline": a.begins.String()},
				fields{"name": both, "templateType": "Serial", "children": []string{wait, name}})
			name = both
		}
		branches = append(branches, name)
	}
	templates = slices.Insert(templates, 0, fields{"name": "all", "templateType": "Parallel", "children": branches})
	workflow := fields{"entry": "all", "templates": templates}
	return append(objects, manifest(version, "Workflow", namespace, "ksim", workflow))
}

// engines returns a ChaosEngine for each action, which waits for its time.
func (w *writer) engines(actions []*action) (objects []fields) {
	engine := func(a *action, name, fault string, settings ...string) fields {
		var env []fields
		settings = append(settings, "RAMP_TIME", inSeconds(a.begins.Round(time.Second)), "DEFAULT_HEALTH_CHECK", "false")
		for pair := range slices.Chunk(settings, 2) {
			env = append(env, fields{"name": pair[0], "value": pair[1]})
		}
		spec := fields{"engineState": "active", "chaosServiceAccount": "litmus-admin",
			"experiments": []fields{{"name": fault, "spec": fields{"components": fields{"env": env}}}}}
		objects = append(objects, manifest("litmuschaos.io/v1alpha1", "ChaosEngine", "litmus", name, spec))
		return spec
	}
	for i, a := range actions {
		if a.host != "" {
			engine(a, a.name(i), "node-restart", "TARGET_NODE", a.host, "TARGET_NODE_IP", a.host, "SSH_USER", "root",
				"REBOOT_COMMAND", "sudo bash -s "+hereDocument(a.script(i)))
			continue
		}
		for _, container := range w.containers[a.Namespace+"/"+a.target] {
			spec := engine(a, a.name(i)+"-"+container, "container-kill", "TARGET_CONTAINER", container,
				"TOTAL_CHAOS_DURATION", "1")
			spec["selectors"] = fields{"pods": []fields{{"namespace": a.Namespace, "names": a.target}}}
		}
	}
	return objects
}
