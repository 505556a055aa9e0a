package containerd

import (
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/node/containerd/images"
	"ksim/sim/userland/shellutils"
)

// Models the containers in a copy of a real cluster. Their commands, probes and hooks depend on files and servers that the
// copy lacks, so ksim does not run them and assumes that they succeed. A behavior annotation still applies.

// configSourceAnnotation names where a kubelet got a pod from. It is "file" for a static pod.
const configSourceAnnotation = "kubernetes.io/config.source"

// AssumesPodWorks reports whether Options.AssumeContainersWork applies to a pod. It never applies to static pods, which run the
// simulated cluster's own components.
func (r *Runtime) AssumesPodWorks(pod *corev1.Pod) bool {
	return r.options.AssumeContainersWork && pod.Annotations[configSourceAnnotation] != "file"
}

// assumeWorking changes a container's behavior so that its command is not run. An init container or a Job's container
// exits with status 0, after the time that its command sleeps. Any other container becomes a server.
func assumeWorking(b *ContainerBehavior, pod *corev1.Pod, c *corev1.Container) {
	if isUtilityPod(pod, c) {
		return
	}
	b.AssumedToWork = true
	if !b.HasRunDuration && isInitOrJobContainer(pod, c.Name) {
		b.HasRunDuration = true
		b.RunDuration = max(UnsimulatedRunDuration, SleepDuration(slices.Concat(c.Command, c.Args)))
	}
}

// isUtilityPod reports whether c is the only container of a pod without an owner, and runs only simulated utilities from an image
// in the image table, as after "kubectl run tmp --image busybox -- sleep 120".
func isUtilityPod(pod *corev1.Pod, c *corev1.Container) bool {
	isBare := len(pod.OwnerReferences) == 0 && len(pod.Spec.Containers) == 1 && pod.Spec.Containers[0].Name == c.Name
	isProbed := c.ReadinessProbe != nil || c.LivenessProbe != nil || c.StartupProbe != nil
	profile := images.Find(c.Image, nil).Profile
	if !isBare || isProbed || profile == nil {
		return false
	}
	argv := commandOf(c)
	if len(argv) == 0 {
		return profile.HasShell && c.Stdin
	}
	_, isInline := inlineScript(argv)
	runsScriptFile := isShell(argv[0]) && len(argv) > 1 && !isInline
	return !runsScriptFile && UnsimulatedPrograms(argv) == ""
}

// SleepDuration returns the minimum time that a command sleeps: the sum of its sleep commands outside of loops,
// conditions, functions and background jobs.
func SleepDuration(argv []string) time.Duration {
	script, isInline := inlineScript(argv)
	if !isInline {
		return sleepArgument(argv)
	}
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return 0
	}
	var total time.Duration
	syntax.Walk(file, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.File:
			return true
		case *syntax.Stmt:
			return !n.Background
		case *syntax.BinaryCmd:
			return n.Op == syntax.AndStmt
		case *syntax.CallExpr:
			if len(n.Args) == 2 {
				total += sleepArgument([]string{n.Args[0].Lit(), n.Args[1].Lit()})
			}
		}
		return false
	})
	return total
}

// sleepArgument returns the duration of a command such as "sleep 5" or "sleep 2m", and 0 for any other command.
func sleepArgument(argv []string) time.Duration {
	if len(argv) != 2 || path.Base(argv[0]) != "sleep" {
		return 0
	}
	d, ok := shellutils.ParseSleep(argv[1])
	switch {
	case !ok:
		return 0
	case d == sim.NoTimeout:
		return maxAssumedSleep
	}
	return min(d, maxAssumedSleep)
}

// maxAssumedSleep is longer than any run, and keeps a sum of sleeps from overflowing.
const maxAssumedSleep = 1000 * time.Hour
