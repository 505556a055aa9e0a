package kubectl

import (
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// Models kubectl cordon and uncordon (pkg/cmd/drain/drain.go, pkg/drain/cordon.go, v0.36).

func (k *kubectl) runCordon(verb string, args []string) error {
	dry, err := k.cordonOptions(verb, args)
	if err != nil {
		return err
	}
	nodes, err := k.selectNodes(args)
	if err != nil {
		return err
	}
	k.cordon(verb, nodes, dry)
	return nil
}

// cordonOptions validates the arguments shared by cordon, uncordon and drain, and returns the dry-run mode.
func (k *kubectl) cordonOptions(verb string, args []string) (dryRun, error) {
	if len(args) == 0 && !k.flags.Changed("selector") {
		return dryRunNone, usageErrorWithHelpf(verb, "USAGE: %s NODE [flags]", verb)
	}
	if len(args) > 0 && k.stringFlag("selector") != "" {
		return dryRunNone, usageErrorWithHelpf(verb, "error: cannot specify both a node name and a --selector option")
	}
	return k.dryRun()
}

// selectNodes fetches the Nodes named as worker-1 or node/worker-1, or else those that match the selector.
func (k *kubectl) selectNodes(names []string) ([]*corev1.Node, error) {
	var nodes []*corev1.Node
	if len(names) == 0 && !k.hasFlag("selector") { // an empty selector must not select every node
		return nil, errors.New(missingResourceMessage)
	}
	if len(names) == 0 {
		byLabel, _, err := k.parseSelectorFlags()
		if err != nil {
			return nil, err
		}
		list, err := k.list(api.Nodes, byLabel, nil)
		for _, node := range list {
			nodes = append(nodes, node.(*corev1.Node))
		}
		return nodes, err
	}
	for i, name := range names {
		if kind, rest, typed := strings.Cut(name, "/"); typed {
			res, err := k.resourceOf(kind)
			if err != nil {
				return nil, err
			}
			if res != api.Nodes {
				return nil, fmt.Errorf("error: expected resource of type node, got %q",
					res.GVK.GroupVersion().WithResource(res.Plural))
			}
			names[i] = rest
		}
	}
	for _, name := range names {
		resp, err := k.sendRequest(&api.Request{Verb: api.Get, Resource: api.Nodes, Name: name})
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, resp.Object.(*corev1.Node))
	}
	return nodes, nil
}

// cordon marks nodes unschedulable, or schedulable for uncordon. A failure is printed but affects neither the remaining
// nodes nor the exit status.
func (k *kubectl) cordon(verb string, nodes []*corev1.Node, dry dryRun) {
	wanted, patch := true, `{"spec":{"unschedulable":true}}`
	if verb == "uncordon" {
		wanted, patch = false, `{"spec":{"unschedulable":null}}`
	}
	for _, node := range nodes {
		if node.Spec.Unschedulable == wanted {
			k.Printf("node/%s already %sed%s\n", node.Name, verb, dry.messageSuffix())
			continue
		}
		if dry != dryRunClient {
			if _, err := k.sendRequest(&api.Request{Verb: api.Patch, Resource: api.Nodes, Name: node.Name, Patch: []byte(patch),
				PatchType: types.StrategicMergePatchType, DryRun: dry == dryRunServer}); err != nil {
				k.Failf(1, "error: unable to %s node %q: %v", verb, node.Name, err)
				continue
			}
		}
		k.Printf("node/%s %sed%s\n", node.Name, verb, dry.messageSuffix())
	}
}
