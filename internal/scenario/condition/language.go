package condition

import (
	"reflect"
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/decls"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// variable describes a top-level CEL variable that conditions may use.
type variable struct {
	name   string
	input  truth.Input
	typ    reflect.Type // Go type of the variable's elements
	byKey  bool         // true if the variable is a map keyed by name rather than a list
	single bool
	plural string // plural name of the API resource that the variable exposes, if any
}

// isList reports whether the variable is a list of API objects.
func (v *variable) isList() bool { return v.plural != "" && !v.byKey }

// allVariables lists every cluster state variable that conditions may use.
var allVariables = buildVariables()

func buildVariables() []variable {
	known := []variable{
		{name: "pods", input: truth.Pods, typ: reflect.TypeFor[corev1.Pod](), plural: "pods"},
		{name: "nodes", input: truth.Nodes, typ: reflect.TypeFor[corev1.Node](), byKey: true, plural: "nodes"},
		{name: "deployments", input: truth.Deployments, typ: reflect.TypeFor[appsv1.Deployment](), plural: "deployments"},
		{name: "replicasets", input: truth.ReplicaSets, typ: reflect.TypeFor[appsv1.ReplicaSet](), plural: "replicasets"},
		{name: "statefulsets", input: truth.StatefulSets, typ: reflect.TypeFor[appsv1.StatefulSet](), plural: "statefulsets"},
		{name: "daemonsets", input: truth.DaemonSets, typ: reflect.TypeFor[appsv1.DaemonSet](), plural: "daemonsets"},
		{name: "services", input: truth.Services, typ: reflect.TypeFor[corev1.Service](), plural: "services"},
		{name: "endpointslices", input: truth.EndpointSlices, typ: reflect.TypeFor[discoveryv1.EndpointSlice](),
			plural: "endpointslices"},
		{name: "leases", input: truth.Leases, typ: reflect.TypeFor[coordinationv1.Lease](), plural: "leases"},
		{name: "pdbs", input: truth.PodDisruptionBudgets, typ: reflect.TypeFor[policyv1.PodDisruptionBudget](),
			plural: "poddisruptionbudgets"},
		{name: "configmaps", input: truth.ConfigMaps, typ: reflect.TypeFor[corev1.ConfigMap](), plural: "configmaps"},
		{name: "events", input: truth.Events, typ: reflect.TypeFor[corev1.Event](), plural: "events"},
		{name: "machines", input: truth.Machines, typ: reflect.TypeFor[machineView](), byKey: true},
		{name: "etcd", input: truth.EtcdState, typ: reflect.TypeFor[etcdView](), single: true},
		{name: "api", input: truth.APIReadyState, typ: reflect.TypeFor[apiView](), single: true},
		{name: "traffic", input: truth.Traffic, typ: reflect.TypeFor[TrafficView](), byKey: true},
	}
	return append(known, otherResourceVariables(known)...)
}

// otherResourceVariables returns a list variable for every remaining API resource, named by its plural, such as jobs or
// secrets. Resources without a Go type are omitted.
func otherResourceVariables(known []variable) []variable {
	var more []variable
	for _, res := range api.Resources() {
		shown := slices.ContainsFunc(known, func(v variable) bool { return v.plural == res.Plural })
		typ := reflect.TypeOf(res.New()).Elem()
		if !shown && typ != reflect.TypeFor[unstructured.Unstructured]() {
			more = append(more, variable{name: res.Plural, input: truth.InputOf(res.Plural), typ: typ, plural: res.Plural})
		}
	}
	return more
}

// functionInputs returns the cluster state that a function reads in addition to its arguments.
func functionInputs(function string) []truth.Input {
	switch function {
	case "podsOf":
		return []truth.Input{truth.Pods, truth.ReplicaSets}
	case "leaders":
		return []truth.Input{truth.LeadersState}
	case "holder":
		return []truth.Input{truth.Leases, truth.Endpoints, truth.ConfigMaps}
	}
	return nil
}

// observerName is the hidden variable through which functions access the Observer. The "@" prefix keeps user
// expressions from referring to it.
const observerName = "@observer"

// Language is the CEL environment in which the conditions of one run are compiled and evaluated.
type Language struct {
	env            *cel.Env
	registry       *registry
	names          Names
	knownNames     []string // variable and function names, used for "did you mean" suggestions
	fallbackHint   string   // help text appended to an error when no similar name exists
	predicateEnv   *cel.Env // environment for compiling per-object predicates; nil until first needed
	longListLength int      // list length at which incremental counting is used
}

// Names lists the machines, nodes and probes that exist in a scenario. Referring to any other name is a compile error.
// A nil list accepts every name.
type Names struct {
	Machines []string
	Nodes    []string
	Traffic  []string
	Servers  []string // machines that run an API server
}

// LeaderElectedComponents returns the names of the components that use leader election.
func LeaderElectedComponents() []string { return []string{"kube-controller-manager", "kube-scheduler"} }

// New returns a Language whose conditions may refer to the given names.
func New(names Names) *Language {
	r, err := newRegistry()
	if err != nil {
		panic(err) // cannot fail: only CEL's built-in types are registered
	}
	node := r.structOf(reflect.TypeFor[corev1.Node]())
	r.loadFields(node)
	r.addField(node, &field{name: "ready", compute: func(v reflect.Value) any { return types.String(nodeReady(v)) }},
		types.StringType)
	words := slices.Concat([]string{"t"}, customFunctionNames, standardFunctionNames)
	options := []cel.EnvOption{cel.EnableMacroCallTracking(), cel.CustomTypeProvider(r), cel.CustomTypeAdapter(r),
		cel.ASTValidators(cel.ValidateDurationLiterals(), cel.ValidateTimestampLiterals(), cel.ValidateRegexLiterals()),
		cel.Variable("t", cel.DurationType), cel.Variable(observerName, r.structOf(reflect.TypeFor[Observer]()).cel)}
	for _, v := range allVariables {
		options, words = append(options, cel.Variable(v.name, r.variableType(v))), append(words, v.name)
	}
	env, err := cel.NewEnv(append(options, r.functions()...)...)
	if err != nil {
		panic(err) // cannot fail: the declarations are constant
	}
	return &Language{env: env, registry: r, names: names, knownNames: words, longListLength: longListThreshold,
		fallbackHint: "; names: t, nodes, machines, pods, podsOf(...), etcd, leaders(...), holder(...), api.ready, traffic and the " +
			"lists of objects; ksim help conditions explains them"}
}

func (r *registry) variableType(v variable) *types.Type {
	element := r.structOf(v.typ).cel
	switch {
	case v.single:
		return element
	case v.byKey:
		return types.NewMapType(types.StringType, element)
	}
	return types.NewListType(element)
}

func nodeReady(v reflect.Value) string {
	node := v.Addr().Interface().(*corev1.Node)
	for i := range node.Status.Conditions {
		if c := &node.Status.Conditions[i]; c.Type == corev1.NodeReady {
			return string(c.Status)
		}
	}
	return "Unknown" // kubectl also shows Unknown for a node that has no Ready condition yet
}

// noTypeGuards disables CEL's runtime check of a list's element type before each call. The type checker already
// guarantees it.
var noTypeGuards = decls.DisableTypeGuards(true)

func (r *registry) functions() []cel.EnvOption {
	podList := r.podList()
	observer := r.structOf(reflect.TypeFor[Observer]()).cel
	asked := func(name string, result *types.Type, ask func(o *Observer, name string) ref.Val) []cel.EnvOption {
		return []cel.EnvOption{
			cel.Macros(
				cel.GlobalMacro(
					name,
					1,
					func(f cel.MacroExprFactory, _ celast.Expr, args []celast.Expr) (celast.Expr, *common.Error) {
						return f.NewCall(name, f.NewIdent(observerName), args[0]), nil
					},
				),
			),
			cel.Function(name, cel.Overload(name+"_string", []*cel.Type{observer, cel.StringType}, result,
				cel.BinaryBinding(func(o, arg ref.Val) ref.Val {
					return ask(o.(*structValue).v.Addr().Interface().(*Observer), string(arg.(types.String)))
				}))),
		}
	}
	options := asked("podsOf", podList, (*Observer).podsOf)
	options = append(options, asked("leaders", types.NewListType(types.StringType), (*Observer).leaders)...)
	options = append(options, asked("holder", types.StringType, (*Observer).holder)...)
	options = append(
		options,
		cel.Function("on", noTypeGuards, cel.MemberOverload("pods_on", []*cel.Type{podList, cel.StringType}, podList,
			cel.BinaryBinding(func(list, node ref.Val) ref.Val {
				name := string(node.(types.String))
				return r.filter(list, podPredicate("on "+name, func(p *corev1.Pod) bool { return p.Spec.NodeName == name }))
			}))),
	)
	filters := []struct {
		name string
		keep func(*corev1.Pod) bool
	}{
		{"ready", podReady},
		{"running", func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodRunning }},
		{"terminating", func(p *corev1.Pod) bool { return p.DeletionTimestamp != nil }},
		{"pending", func(p *corev1.Pod) bool { return p.Status.Phase == corev1.PodPending }},
	}
	for _, f := range filters {
		filter := cel.UnaryBinding(func(list ref.Val) ref.Val { return r.filter(list, podPredicate(f.name, f.keep)) })
		options = append(options, cel.Function(f.name, noTypeGuards,
			cel.MemberOverload("pods_"+f.name, []*cel.Type{podList}, podList, filter)))
	}
	return append(options, r.countingFunctions()...)
}

func (r *registry) podList() *types.Type {
	return types.NewListType(r.structOf(reflect.TypeFor[corev1.Pod]()).cel)
}

func podReady(p *corev1.Pod) bool {
	for i := range p.Status.Conditions {
		if c := &p.Status.Conditions[i]; c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// splitName splits "namespace/name". The namespace defaults to "default".
func splitName(name string) (namespace, plain string) {
	if namespace, plain, ok := strings.Cut(name, "/"); ok {
		return namespace, plain
	}
	return "default", name
}
