package kubeadm

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Models how init, join, reset and upgrade run their phases (cmd/kubeadm/app/cmd/phases/workflow/runner.go, v1.34): all
// of them, all but those in --skip-phases, or the one named after the word "phase". Leaves out: that each phase accepts
// only some of its command's flags.

// phase is a step of a command. A subphase is named PARENT/NAME. A parent phase is run with "PARENT all", which also runs all its
// subphases.
type phase struct {
	name string
	run  func() error
}

// workflow is the list of a command's phases, in order.
type workflow struct {
	command            string // such as "upgrade node"
	phases             []phase
	namesPhaseInErrors bool // whether errors include the name of the phase that failed
}

// isSelectedBy reports whether name is the name of the phase or of its parent.
func (p phase) isSelectedBy(name string) bool {
	return p.name == name || strings.HasPrefix(p.name, name+"/")
}

// has reports whether the workflow has a phase of that name.
func (w *workflow) has(name string) bool {
	return slices.ContainsFunc(w.phases, func(p phase) bool { return p.isSelectedBy(name) })
}

// phaseAliases maps "COMMAND ALIAS" to the phase's canonical name.
var phaseAliases = map[string]string{"init bootstraptoken": "bootstrap-token", "init uploadconfig": "upload-config",
	"upgrade apply uploadconfig": "upload-config", "reset pre-flight": "preflight", "reset cleanupnode": "cleanup-node"}

// takePhaseOperands removes "phase NAME [SUBPHASE]" from the operands and records the choice for runWorkflow. It reports
// whether a phase was chosen.
func (r *invocation) takePhaseOperands(w *workflow) (bool, error) {
	if len(r.operands) == 0 || r.operands[0] != "phase" {
		return false, nil
	}
	command := "kubeadm " + w.command + " phase"
	name := ""
	rest := r.operands[1:]
	for name == "" || slices.ContainsFunc(w.phases, func(p phase) bool { return strings.HasPrefix(p.name, name+"/") }) {
		if len(rest) == 0 {
			return true, fmt.Errorf("missing subcommand; %q is not meant to be run on its own", command)
		}
		word := cmp.Or(phaseAliases[w.command+" "+rest[0]], rest[0])
		rest = rest[1:]
		if word == "all" && name != "" {
			break
		}
		if name = strings.TrimPrefix(name+"/"+word, "/"); word == "" || !w.has(name) {
			return true, fmt.Errorf("unknown command %q for %q", word, command)
		}
		command += " " + word
	}
	r.chosenPhase, r.operands = name, rest
	return true, nil
}

// selectPhases returns the phases that the command line asks for.
func (r *invocation) selectPhases(w *workflow) ([]phase, error) {
	if r.chosenPhase != "" {
		return slices.DeleteFunc(slices.Clone(w.phases), func(p phase) bool { return !p.isSelectedBy(r.chosenPhase) }), nil
	}
	skipped := r.listFlag("skip-phases")
	for _, name := range skipped {
		if !w.has(name) {
			return nil, fmt.Errorf("invalid phase name: %s", name)
		}
	}
	return slices.DeleteFunc(slices.Clone(w.phases), func(p phase) bool { return slices.ContainsFunc(skipped, p.isSelectedBy) }), nil
}

// runWorkflow runs the selected phases until one fails.
func (r *invocation) runWorkflow(w *workflow) error {
	selected, err := r.selectPhases(w)
	if err != nil {
		return err
	}
	for _, p := range selected {
		switch err := p.run(); {
		case err == nil:
		case !w.namesPhaseInErrors:
			return err
		default:
			return wrapPhaseError(p.name, err)
		}
	}
	return nil
}

// wrapPhaseError prefixes an error with the name of the phase that failed.
func wrapPhaseError(name string, err error) error {
	if known, ok := errors.AsType[*statusError](err); ok { // as upstream, wrapping drops the error's specific exit status
		err = known.error
	}
	return fmt.Errorf("error execution phase %s: %w", name, err)
}

// noopPhase stands for a phase that has nothing to do in a simulated cluster.
func noopPhase() error { return nil }
