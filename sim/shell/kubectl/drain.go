package kubectl

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"

	"ksim/sim/api"
	"ksim/sim/userland/program"
)

// Models kubectl drain (pkg/cmd/drain/drain.go, pkg/drain/filters.go, v0.36, with the messages of releases since
// v1.11): it cordons all nodes, and then for each node lists the pods, refuses or warns, and evicts them concurrently.
// Leaves out: chunked lists.

// drainer is the state of one kubectl drain.
type drainer struct {
	*kubectl
	*api.Release
	dryRunMode             dryRun
	deleteLocalData        bool
	podSelector            labels.Selector
	gracePeriodSeconds     *int64        // the grace period in seconds; nil means each pod's default
	timeout                time.Duration // the value of --timeout; 0 means none
	skipWaitTimeout        time.Duration // the value of --skip-wait-for-delete-timeout; 0 means never skip
	lastPrintedRemovalVerb *string       // "evicted" or "deleted", whichever was last printed for a pod; initially ""
	missingFlags           []string      // the flags whose absence made drain refuse a pod
}

func runDrain(k *kubectl, args []string) error {
	d := &drainer{kubectl: k, Release: k.clientRelease(), podSelector: labels.Everything(),
		lastPrintedRemovalVerb: new(string)}
	d.readFlags()
	var err error
	if d.dryRunMode, err = k.cordonOptions("drain", args); err != nil {
		return err
	}
	if d.podSelector, err = labels.Parse(k.stringFlag("pod-selector")); err != nil {
		return errors.New("--pod-selector=<pod_selector> must be a valid label selector")
	}
	nodes, err := k.selectNodes(args)
	if err != nil {
		return err
	}
	if !k.proc.Kernel().Broken("cordon before drain") {
		k.cordon("cordon", nodes, d.dryRunMode)
	}
	err = d.drain(nodes)
	if len(d.missingFlags) > 0 {
		k.advice = d.missingFlagAdvice()
	}
	return err
}

// missingFlagAdvice returns the command with the missing flags added, and explains their consequences.
func (d *drainer) missingFlagAdvice() program.Advice {
	var effects []string
	for _, flag := range d.missingFlags {
		switch flag {
		case "--ignore-daemonsets":
			effects = append(effects, "leave DaemonSet pods running")
		case "--force":
			effects = append(effects, "delete pods that have no controller")
		default:
			effects = append(effects, "delete the data in emptyDir volumes")
		}
	}
	return program.Advice{
		Reason:  "drain needs your consent to " + strings.Join(effects, ", and to "),
		Command: program.QuoteCommandLine(slices.Concat(d.Args, d.missingFlags)),
	}
}

// readFlags reads the flags that control how pods are removed.
func (d *drainer) readFlags() {
	d.deleteLocalData = d.boolFlag("delete-emptydir-data") || d.boolFlag("delete-local-data")
	grace, _ := d.flags.GetInt("grace-period") // cannot fail: the command defines this flag
	if grace >= 0 && !d.proc.Kernel().Broken("grace period of a drain") {
		seconds := int64(grace)
		d.gracePeriodSeconds = &seconds
	}
	d.timeout, _ = d.flags.GetDuration("timeout")             // cannot fail: the command defines this flag
	skip, _ := d.flags.GetInt("skip-wait-for-delete-timeout") // cannot fail: the command defines this flag
	d.skipWaitTimeout = time.Duration(max(skip, 0)) * time.Second
}

// drain drains the nodes one at a time.
func (d *drainer) drain(nodes []*corev1.Node) error {
	var failed []string
	var fatal []error
	for i, node := range nodes {
		err := d.drainNode(node.Name)
		if err == nil {
			done := "drained"
			if d.Drain.NodeMessageReusesPodVerb && *d.lastPrintedRemovalVerb != "" {
				done = *d.lastPrintedRemovalVerb
			}
			d.Printf("node/%s %s%s\n", node.Name, done, d.dryRunMode.messageSuffix())
			continue
		}
		if !d.Drain.ContinuesOnError {
			if d.boolFlag("ignore-errors") && len(nodes) > 1 {
				d.Failf(1, "error: unable to drain node %q due to error:%v, continuing command...", node.Name, err)
				continue
			}
			return d.abort(nodes[i:], err)
		}
		space := " "
		if !d.Drain.SpaceBeforeError {
			space = ""
		}
		d.Failf(1, "error: unable to drain node %q due to error:%s%v, continuing command...", node.Name, space, err)
		failed, fatal = append(failed, node.Name), append(fatal, err)
	}
	d.printPendingNodes(failed)
	return utilerrors.NewAggregate(fatal)
}

// abort reports the failed node and all remaining ones as pending, as kubectl did up to v1.22.
func (d *drainer) abort(left []*corev1.Node, err error) error {
	if d.Drain.AbortWarning {
		d.Failf(1, "DEPRECATED WARNING: Aborting the drain command in a list of nodes will be deprecated in v1.23.\n"+
			"The new behavior will make the drain command go through all nodes even if one or more nodes failed during the "+
			"drain.\nFor now, users can try such experience via: --ignore-errors")
	}
	d.Failf(1, "error: unable to drain node %q, aborting command...\n", left[0].Name)
	var names []string
	for _, node := range left {
		names = append(names, node.Name)
	}
	d.printPendingNodes(names)
	return err
}

func (d *drainer) printPendingNodes(names []string) {
	if len(names) > 0 {
		d.Failf(1, "There are pending nodes to be drained:\n %s", strings.Join(names, "\n "))
	}
}

// drainNode removes the pods of a node. If any pod is refused, it removes none (deleteOrEvictPodsSimple).
func (d *drainer) drainNode(node string) error {
	if d.dryRunMode == dryRunClient && !d.Kubectl.DryRunModes {
		return nil
	}
	found, err := d.classifyPods(node)
	if err != nil {
		return err
	}
	if warnings := strings.Join(found.warnings(), "; "); warnings != "" {
		d.Failf(0, "%s: %s", d.Drain.WarningPrefix, warnings)
	}
	pods := found.podsToRemove()
	if d.dryRunMode == dryRunClient {
		for _, pod := range pods {
			d.Printf("evicting pod %s/%s (dry run)\n", pod.Namespace, pod.Name)
		}
		return nil
	}
	if len(pods) == 0 {
		return nil
	}
	if d.boolFlag("disable-eviction") {
		err = d.deletePods(pods)
	} else {
		err = d.evictPods(pods)
	}
	if err != nil {
		d.printPendingPods(node, err)
	}
	return err
}

// printPendingPods lists the pods that remain on a node after an error.
func (d *drainer) printPendingPods(node string, err error) {
	found, problem := d.classifyPods(node)
	if pods := found.podsToRemove(); len(pods) > 0 {
		d.Failf(1, "There are pending pods in node %q when an error occurred: %v", node, err)
		for _, pod := range pods {
			d.Failf(1, "pod/%s", pod.Name)
		}
	}
	if problem != nil {
		fmt.Fprintf(d.Stderr, "Following errors occurred while getting the list of pods to delete:\n%v", problem)
	}
}

// classifyPods lists the pods of a node with the filters' verdict on each. It returns an error if any pod is refused.
func (d *drainer) classifyPods(node string) (podDrainVerdicts, error) {
	resp, err := d.sendRequest(&api.Request{Verb: api.List, Resource: api.Pods, LabelSelector: d.podSelector,
		FieldSelector: fields.OneTermEqualSelector("spec.nodeName", node)})
	if err != nil {
		return nil, err
	}
	var found podDrainVerdicts
	for _, item := range resp.Items {
		found = append(found, d.applyFilters(item.(*corev1.Pod)))
	}
	refusals := found.refusals()
	if len(refusals) > 0 && d.Drain.LegacyFilterMessages {
		return found, errors.New(strings.Join(refusals, "; "))
	}
	var problems []error
	for _, text := range refusals {
		problems = append(problems, errors.New("cannot delete "+text))
	}
	return found, utilerrors.NewAggregate(problems)
}
