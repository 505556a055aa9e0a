package story

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// This file finds the faults behind an effect. It is not enough that a fault is on the same machine: a wrong clock does
// not explain a lost quorum. If no fault is known to be the cause, none is named.

// halts matches the faults that stop a whole machine.
var halts = regexp.MustCompile(`^(off|booting|stands still|cut off from every)`)

// symptom is something on a machine that does not work.
type symptom struct {
	machine string
	program string // the program that must run for it; "": there is none
	since   sim.Time
	event   sim.EventID // the event that began it; 0: it is unknown
	from    string      // a regular expression for other faults that can lead to it; "": there are none
}

// blame returns the fault that explains a symptom; nil: none does. It takes the first of these:
//
//  1. the symptom's program is stopped or paused;
//  2. the trace leads from the symptom's event to a fault that still lasts;
//  3. the trace leads to no fault, and the machine has just one older fault that can lead to the symptom;
//  4. a fault stops the whole machine.
func (d *diagnosis) blame(s symptom) *Trouble {
	wrong := d.wrong(s.machine)
	stops := func(fault string) bool { return fault == "stopped "+s.program || fault == "paused "+s.program }
	cause := d.fault(s.machine, only(wrong, stops))
	if act, known := d.origin(s.event); known && isFault(&act) {
		cause = cmp.Or(cause, d.madeBy(&act))
	} else if before := d.At("fault", s.machine, s.since).State; before != "" && s.from != "" {
		can := regexp.MustCompile(s.from)
		fits := func(fault string) bool { return strings.Contains(before, fault) && can.MatchString(fault) }
		if older := only(wrong, fits); len(older) == 1 { // of several, any may be the one
			cause = cmp.Or(cause, d.fault(s.machine, older))
		}
	}
	return cmp.Or(cause, d.fault(s.machine, only(wrong, halts.MatchString)))
}

// jointly returns the faults behind several symptoms; nil: one of the symptoms has no known cause.
func jointly(faults []*Trouble) []*Trouble {
	if slices.Contains(faults, nil) {
		return nil
	}
	return faults
}

// fault returns the trouble that tells of one of some faults of a machine; nil: there is none.
func (d *diagnosis) fault(machine string, faults []string) *Trouble {
	return firstOf(d.faults, func(t *Trouble) bool {
		return slices.ContainsFunc(faults, func(f string) bool { return kindOf(f) == t.Fault }) &&
			slices.Contains(t.Hosts, machine)
	})
}

// madeBy returns the fault that an act has left behind; nil: it has left none, or that is over.
func (d *diagnosis) madeBy(act *sim.Event) *Trouble {
	machine := strings.Split(act.Object+"/", "/")[1] // machine/cp-1, process/cp-1/etcd
	return firstOf(d.faults, func(t *Trouble) bool {
		staysDown := strings.HasPrefix(t.Fault, failingEtcd) && act.Object == "process/"+machine+"/etcd" // after a kill
		return slices.Contains(t.Hosts, machine) &&
			(staysDown || slices.Contains(strings.Fields(faultOf(t.Fault).events), act.Reason))
	})
}

func firstOf(faults []*Trouble, fits func(*Trouble) bool) *Trouble {
	return append(only(faults, fits), nil)[0]
}

// origin returns the act that an event goes back to; false: it is unknown, or must not be told.
func (d *diagnosis) origin(id sim.EventID) (act sim.Event, known bool) {
	if !d.traces {
		return act, false
	}
	return Origin(d.run.Log, id)
}

func after(act *sim.Event) string { return "after " + cmp.Or(FirstLine(act.Name), act.Message) }

// latest returns the last event about an object up to a time, with one of some reasons; nil: there is none.
func (d *diagnosis) latest(object string, until sim.Time, reasons ...string) *sim.Event {
	for _, e := range slices.Backward(d.about[object]) {
		if e.T <= until && slices.Contains(reasons, e.Reason) {
			return e
		}
	}
	return nil
}

// etcdLinks is a regular expression for the faults of the network between a machine and the members of etcd.
func (d *diagnosis) etcdLinks() string {
	var machines []string
	for _, m := range d.run.After.Etcd.Members {
		machines = append(machines, regexp.QuoteMeta(m.Machine))
	}
	return ` (from|to) (.*, )?(` + strings.Join(machines, "|") + `)([,:]|$)`
}

// ofMember returns the fault that keeps a member of etcd from working; nil: none does.
func (d *diagnosis) ofMember(m *truth.Member) *Trouble {
	s := symptom{machine: m.Machine, program: "etcd", since: d.now, from: `^(cut|hears|sends).*` + d.etcdLinks()}
	if m.Up {
		return d.blame(s)
	}
	s.from = "^shutting"
	last := d.latest("etcdmember/"+m.Name, d.now, "MemberReady", "MemberStopping", "MemberFailed", "MemberPanicked")
	if last != nil && last.Reason != "MemberReady" {
		s.since, s.event = last.T, last.Seq
	}
	return cmp.Or(d.blame(s), firstOf(d.faults, func(t *Trouble) bool {
		return strings.HasPrefix(t.Fault, failingEtcd) && slices.Contains(t.Hosts, m.Machine)
	}))
}

// ofServers returns the faults that keep the API servers on some machines from being ready. A slow disk of any member
// of etcd can do that.
func (d *diagnosis) ofServers(machines []string) (causes []*Trouble) {
	for _, machine := range machines {
		s := symptom{machine: machine, program: "kube-apiserver", since: d.At("api", machine, never).T, from: "^shutting"}
		ended := d.logged(s.since, func(e *sim.Event) bool {
			return e.Reason == "Killing" && e.Object == "pod/kube-system/kube-apiserver-"+machine ||
				e.Reason == "ProcessKilled" && e.Object == "process/"+machine+"/kube-apiserver" ||
				e.Reason == "DiskLost" && e.Object == "machine/"+machine
		})
		if ended != nil && s.since.Sub(ended.T) < sameAct {
			s.event = ended.Seq
			causes = append(causes, d.blame(s))
			continue
		}
		s.from += "|^expired|^slow disk|" + d.etcdLinks()
		cause := d.blame(s)
		for m := range each(d.run.After.Etcd.Members) {
			if cause == nil {
				cause = d.blame(symptom{machine: m.Machine, since: s.since, from: "^slow disk"})
			}
		}
		causes = append(causes, cause)
	}
	return jointly(causes)
}

// ofRequests returns the faults behind the requests of a spell that have failed lately.
func (d *diagnosis) ofRequests(s *runner.Spell) (causes []*Trouble) {
	const lately = 10 * time.Second // chosen: each of a few machines gets some of the requests in that time
	for at := max(d.run.Duration-lately, s.From); at < d.run.Duration+time.Second; at += time.Second {
		if act, known := d.origin(s.Cause(at)); known && isFault(&act) {
			causes = append(causes, d.madeBy(&act))
		}
	}
	return causes
}

// notReady returns the event with which a node became NotReady; 0: it is Ready.
func (d *diagnosis) notReady(node string) sim.EventID {
	is := d.At("node", node, never)
	e := d.latest("node/"+node, is.T.Add(time.Second), "NodeNotReady") // the API may never hear of later ones
	if e == nil || is.State == "True" {
		return 0
	}
	return e.Seq
}

// ofNode returns the fault that keeps a node, or a pod on it, from working since a time; nil: none does.
func (d *diagnosis) ofNode(node string, since sim.Time) *Trouble {
	return d.blame(symptom{machine: node, since: since, event: d.notReady(node),
		from: `^(shutting|full disk|(paused|stopped) (kubelet|containerd))`})
}

// ofPods returns the faults that keep pods from working, or from ending.
func (d *diagnosis) ofPods(pods []*PodLife) (all []*Trouble) {
	asked := map[symptom]bool{} // the pods of a node mostly fail together
	for _, p := range pods {
		if s := (symptom{machine: p.Node, since: p.last().T}); !asked[s] {
			asked[s], all = true, append(all, d.ofNode(p.Node, s.since))
		}
	}
	return jointly(all)
}

// unwanted reports whether the workloads behind a Service were deleted or scaled to zero. Then its requests fail for
// that reason, whatever has happened to its last pods.
func (d *diagnosis) unwanted(service string) bool {
	if d.run.History == nil {
		return false
	}
	service, _, _ = strings.Cut(service, ":") // its port
	in, name, found := strings.Cut(service, "/")
	if !found {
		in, name = corev1.NamespaceDefault, service
	}
	s, there := d.run.History.Object(api.Services, in, name, d.now).(*corev1.Service)
	if !there || len(s.Spec.Selector) == 0 {
		return false
	}
	selector := labels.SelectorFromSet(s.Spec.Selector)
	return !slices.ContainsFunc(d.run.Pods, func(p *PodLife) bool {
		wants := func(w Workload) bool { return p.of(&w) && w.Wanted > 0 }
		wanted := p.bare() || p.There() && !p.Left() || slices.ContainsFunc(d.run.After.Workloads, wants)
		if !wanted || namespace(p.Name) != in {
			return false
		}
		pod := d.run.History.Object(api.Pods, in, short(p.Name), max(p.Created, d.run.Start))
		return pod != nil && selector.Matches(labels.Set(pod.GetLabels()))
	})
}
