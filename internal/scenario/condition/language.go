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

// celVariable describes a top-level CEL variable that conditions may use.
type celVariable struct {
	name           string
	stateInput     truth.StateCategory
	elementType    reflect.Type // Go type of the variable's elements
	isMap          bool         // true if the variable is a map keyed by name rather than a list
	isSingleValue  bool
	resourcePlural string // plural name of the API resource that the variable exposes, if any
}

// isList reports whether the variable is a list of API objects.
func (v *celVariable) isList() bool { return v.resourcePlural != "" && !v.isMap }

// allVariables lists every cluster state variable that conditions may use.
var allVariables = buildVariables()

func buildVariables() []celVariable {
	known := []celVariable{
		{name: "pods", stateInput: truth.CategoryPods, elementType: reflect.TypeFor[corev1.Pod](), resourcePlural: "pods"},
		{name: "nodes", stateInput: truth.CategoryNodes, elementType: reflect.TypeFor[corev1.Node](), isMap: true, resourcePlural: "nodes"},
		{name: "deployments", stateInput: truth.CategoryDeployments, elementType: reflect.TypeFor[appsv1.Deployment](), resourcePlural: "deployments"},
		{name: "replicasets", stateInput: truth.CategoryReplicaSets, elementType: reflect.TypeFor[appsv1.ReplicaSet](), resourcePlural: "replicasets"},
		{name: "statefulsets", stateInput: truth.CategoryStatefulSets, elementType: reflect.TypeFor[appsv1.StatefulSet](), resourcePlural: "statefulsets"},
		{name: "daemonsets", stateInput: truth.CategoryDaemonSets, elementType: reflect.TypeFor[appsv1.DaemonSet](), resourcePlural: "daemonsets"},
		{name: "services", stateInput: truth.CategoryServices, elementType: reflect.TypeFor[corev1.Service](), resourcePlural: "services"},
		{name: "endpointslices", stateInput: truth.CategoryEndpointSlices, elementType: reflect.TypeFor[discoveryv1.EndpointSlice](),
			resourcePlural: "endpointslices"},
		{name: "leases", stateInput: truth.CategoryLeases, elementType: reflect.TypeFor[coordinationv1.Lease](), resourcePlural: "leases"},
		{name: "pdbs", stateInput: truth.CategoryPDBs, elementType: reflect.TypeFor[policyv1.PodDisruptionBudget](),
			resourcePlural: "poddisruptionbudgets"},
		{name: "configmaps", stateInput: truth.CategoryConfigMaps, elementType: reflect.TypeFor[corev1.ConfigMap](), resourcePlural: "configmaps"},
		{name: "events", stateInput: truth.CategoryEvents, elementType: reflect.TypeFor[corev1.Event](), resourcePlural: "events"},
		{name: "machines", stateInput: truth.CategoryMachines, elementType: reflect.TypeFor[machineView](), isMap: true},
		{name: "etcd", stateInput: truth.CategoryEtcdState, elementType: reflect.TypeFor[etcdView](), isSingleValue: true},
		{name: "api", stateInput: truth.CategoryAPIReadiness, elementType: reflect.TypeFor[apiView](), isSingleValue: true},
		{name: "traffic", stateInput: truth.CategoryUserTraffic, elementType: reflect.TypeFor[TrafficView](), isMap: true},
	}
	return append(known, variablesForRemainingResources(known)...)
}

// variablesForRemainingResources returns a list variable for every remaining API resource, named by its plural, such as jobs or
// secrets. Resources without a Go type are omitted.
func variablesForRemainingResources(known []celVariable) []celVariable {
	var more []celVariable
	for _, res := range api.Resources() {
		shown := slices.ContainsFunc(known, func(v celVariable) bool { return v.resourcePlural == res.Plural })
		typ := reflect.TypeOf(res.New()).Elem()
		if !shown && typ != reflect.TypeFor[unstructured.Unstructured]() {
			more = append(more, celVariable{name: res.Plural, stateInput: truth.CategoryOfResource(res.Plural), elementType: typ, resourcePlural: res.Plural})
		}
	}
	return more
}

// stateReadByFunction returns the cluster state that a function reads in addition to its arguments.
func stateReadByFunction(function string) []truth.StateCategory {
	switch function {
	case "podsOf":
		return []truth.StateCategory{truth.CategoryPods, truth.CategoryReplicaSets}
	case "serving":
		return []truth.StateCategory{truth.CategoryMachines}
	case "leaders":
		return []truth.StateCategory{truth.CategoryComponentLeaders}
	case "holder":
		return []truth.StateCategory{truth.CategoryLeases, truth.CategoryEndpoints, truth.CategoryConfigMaps}
	}
	return nil
}

// observerVariableName is the hidden variable through which functions access the Observer. The "@" prefix keeps user
// expressions from referring to it.
const observerVariableName = "@observer"

// Language is the CEL environment in which the conditions of one run are compiled and evaluated.
type Language struct {
	env                       *cel.Env
	registry                  *typeRegistry
	scenarioNames             DeclaredNames
	knownNames                []string // variable and function names, used for "did you mean" suggestions
	fallbackHint              string   // help text appended to an error when no similar name exists
	predicateEnv              *cel.Env // environment for compiling per-object predicates; nil until first needed
	incrementalCountThreshold int      // list length at which incremental counting is used
}

// DeclaredNames lists the machines, nodes and probes that exist in a scenario. Referring to any other name is a compile error.
// A nil list accepts every name.
type DeclaredNames struct {
	Machines          []string
	Nodes             []string
	TrafficProbes     []string
	APIServerMachines []string // machines that run an API server
	Zones             []string // the zones of the machines; used only for warnings
}

// LeaderElectedComponents returns the names of the components that use leader election.
func LeaderElectedComponents() []string { return []string{"kube-controller-manager", "kube-scheduler"} }

// New returns a Language whose conditions may refer to the given names.
func New(names DeclaredNames) *Language {
	r, err := newRegistry()
	if err != nil {
		panic(err) // cannot fail: only CEL's built-in types are registered
	}
	node := r.structOf(reflect.TypeFor[corev1.Node]())
	r.loadFields(node)
	r.addField(node, &structField{name: "ready", compute: func(v reflect.Value) any { return types.String(nodeReadyStatus(v)) }},
		types.StringType)
	words := slices.Concat([]string{"t"}, customFunctionNames, standardFunctionNames)
	options := []cel.EnvOption{cel.EnableMacroCallTracking(), cel.CustomTypeProvider(r), cel.CustomTypeAdapter(r),
		cel.ASTValidators(cel.ValidateDurationLiterals(), cel.ValidateTimestampLiterals(), cel.ValidateRegexLiterals()),
		cel.Variable("t", cel.DurationType), cel.Variable(observerVariableName, r.structOf(reflect.TypeFor[Observer]()).celType)}
	for _, v := range allVariables {
		options, words = append(options, cel.Variable(v.name, r.variableType(v))), append(words, v.name)
	}
	env, err := cel.NewEnv(append(options, r.functionDeclarations()...)...)
	if err != nil {
		panic(err) // cannot fail: the declarations are constant
	}
	return &Language{env: env, registry: r, scenarioNames: names, knownNames: words, incrementalCountThreshold: longListThreshold,
		fallbackHint: "; names: t, nodes, machines, pods, podsOf(...), etcd, leaders(...), holder(...), api.ready, traffic and the " +
			"lists of objects; ksim help conditions explains them"}
}

func (r *typeRegistry) variableType(v celVariable) *types.Type {
	element := r.structOf(v.elementType).celType
	switch {
	case v.isSingleValue:
		return element
	case v.isMap:
		return types.NewMapType(types.StringType, element)
	}
	return types.NewListType(element)
}

func nodeReadyStatus(v reflect.Value) string {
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

func (r *typeRegistry) functionDeclarations() []cel.EnvOption {
	podList := r.podListType()
	observer := r.structOf(reflect.TypeFor[Observer]()).celType
	asked := func(name string, result *types.Type, ask func(o *Observer, name string) ref.Val) []cel.EnvOption {
		return []cel.EnvOption{
			cel.Macros(
				cel.GlobalMacro(
					name,
					1,
					func(f cel.MacroExprFactory, _ celast.Expr, args []celast.Expr) (celast.Expr, *common.Error) {
						return f.NewCall(name, f.NewIdent(observerVariableName), args[0]), nil
					},
				),
			),
			cel.Function(name, cel.Overload(name+"_string", []*cel.Type{observer, cel.StringType}, result,
				cel.BinaryBinding(func(o, arg ref.Val) ref.Val {
					return ask(o.(*structValue).goValue.Addr().Interface().(*Observer), string(arg.(types.String)))
				}))),
		}
	}
	options := asked("podsOf", podList, (*Observer).podsOf)
	options = append(options, asked("leaders", types.NewListType(types.StringType), (*Observer).componentLeaders)...)
	options = append(options, asked("holder", types.StringType, (*Observer).leaseHolder)...)
	options = append(
		options,
		cel.Function("on", noTypeGuards, cel.MemberOverload("pods_on", []*cel.Type{podList, cel.StringType}, podList,
			cel.BinaryBinding(func(list, node ref.Val) ref.Val {
				name := string(node.(types.String))
				return r.filterPods(list, podPredicate("on "+name, func(p *corev1.Pod) bool { return p.Spec.NodeName == name }))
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
		filter := cel.UnaryBinding(func(list ref.Val) ref.Val { return r.filterPods(list, podPredicate(f.name, f.keep)) })
		options = append(options, cel.Function(f.name, noTypeGuards,
			cel.MemberOverload("pods_"+f.name, []*cel.Type{podList}, podList, filter)))
	}
	return slices.Concat(options, r.declareServingFunction(), r.countingFunctions())
}

func (r *typeRegistry) podListType() *types.Type {
	return types.NewListType(r.structOf(reflect.TypeFor[corev1.Pod]()).celType)
}

func podReady(p *corev1.Pod) bool {
	for i := range p.Status.Conditions {
		if c := &p.Status.Conditions[i]; c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// splitNamespacedName splits "namespace/name". The namespace defaults to "default".
func splitNamespacedName(name string) (namespace, plain string) {
	if namespace, plain, ok := strings.Cut(name, "/"); ok {
		return namespace, plain
	}
	return "default", name
}
