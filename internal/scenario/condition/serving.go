package condition

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// A pod can be Ready without serving its application, for example if it has the wrong image, a different command or an empty volume. The
// serving(IMAGE) filter checks what is really running on the pod's machine.

// declareServingFunction declares PODS.serving(IMAGE). A macro passes the Observer as a hidden argument.
func (r *typeRegistry) declareServingFunction() []cel.EnvOption {
	observer := r.structOf(reflect.TypeFor[Observer]()).celType
	expand := func(f cel.MacroExprFactory, pods celast.Expr, args []celast.Expr) (celast.Expr, *common.Error) {
		return f.NewCall("serving", f.NewIdent(observerVariableName), pods, args[0]), nil
	}
	filter := func(args ...ref.Val) ref.Val {
		o := args[0].(*structValue).goValue.Addr().Interface().(*Observer)
		return o.servingPods(args[1], args[2])
	}
	parameters := []*cel.Type{observer, r.podListType(), cel.StringType}
	return []cel.EnvOption{
		cel.Macros(cel.ReceiverMacro("serving", 1, expand)),
		cel.Function("serving", cel.Overload("pods_serving", parameters, r.podListType(), cel.FunctionBinding(filter))),
	}
}

// servingPods returns the pods of a list that serve an image.
func (o *Observer) servingPods(pods, image ref.Val) ref.Val {
	var kept []ref.Val
	for it := pods.(traits.Lister).Iterator(); it.HasNext() == types.True; {
		item := it.Next()
		if pod, isPod := unwrapAPIObject(item).(*corev1.Pod); isPod && o.isServing(pod, string(image.(types.String))) {
			kept = append(kept, item)
		}
	}
	return types.NewRefValList(o.language.registry, kept)
}

// isServing reports whether a pod is ready, and one of its containers runs the server of the given image.
func (o *Observer) isServing(pod *corev1.Pod, image string) bool {
	return podReady(pod) && slices.ContainsFunc(o.containersOf(pod), func(c truth.Container) bool {
		return c.Serving && runsImage(c, image)
	})
}

// containersOf returns the containers that run for a pod on its machine.
func (o *Observer) containersOf(pod *corev1.Pod) []truth.Container {
	var containers []truth.Container
	for _, c := range o.World.InspectMachine(pod.Spec.NodeName).Containers {
		if c.Running && c.Pod == pod.Name && c.Namespace == pod.Namespace {
			containers = append(containers, c)
		}
	}
	return containers
}

// runsImage reports whether a container runs NAME or NAME:VERSION. The version 1.28 includes the tags 1.28.1 and 1.28-alpine.
func runsImage(c truth.Container, image string) bool {
	name, version, hasVersion := strings.Cut(image, ":")
	rest, hasPrefix := strings.CutPrefix(c.Tag, version)
	return c.Image == name && (!hasVersion || hasPrefix && (rest == "" || rest[0] == '.' || rest[0] == '-'))
}

// notServingReason says why a ready pod serves none of the images, or returns "" if it serves one.
func (o *Observer) notServingReason(pod *corev1.Pod, images []string) string {
	containers := o.containersOf(pod)
	if len(containers) == 0 || slices.ContainsFunc(images, func(image string) bool { return o.isServing(pod, image) }) {
		return ""
	}
	for _, c := range containers {
		switch {
		case !slices.ContainsFunc(images, func(image string) bool { return runsImage(c, image) }):
		case o.World.InspectMachine(pod.Spec.NodeName).Faults.Has(hardware.FaultMachinePaused):
			return fmt.Sprintf("%s does not serve: %s is paused", pod.Name, pod.Spec.NodeName)
		case c.LacksData:
			return pod.Name + " does not have its data"
		default:
			return fmt.Sprintf("%s does not serve: %s is not running in it, does not respond, or cannot reach a Service that it needs", pod.Name, c.Image)
		}
	}
	return fmt.Sprintf("%s runs %s:%s, not %s", pod.Name, containers[0].Image, containers[0].Tag, strings.Join(images, " or "))
}
