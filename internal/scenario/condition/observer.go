package condition

import (
	"reflect"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/cluster/truth"
)

// Observer binds the language's variables to a running cluster, and is the CEL activation against which conditions are
// evaluated. It caches the CEL value of each input until that input changes.
type Observer struct {
	World        truth.ActualClusterState
	Now          func() time.Duration // returns the time since the scenario started
	TrafficStats func() map[string]TrafficView
	// HasOngoingOutage reports whether TrafficStats changes as time passes, without any signal. It may be nil.
	HasOngoingOutage func() bool

	language        *Language
	celValue        ref.Val
	cachedVariables map[string]*cachedVariable
	ownerPredicates map[string]*ownerPredicate
	machines        []string // sorted machine names; nil until first needed
}

type cachedVariable struct {
	celVariable
	generation  uint64
	value       ref.Val
	resource    *api.Resource
	objects     *objectCache // set only if the variable is a list of API objects
	wasLongList bool         // true if the list has ever been too long to scan; see hasLongObjectList
}

// InitObserver initializes o so that the language's variables refer to its cluster, and returns o.
func (l *Language) InitObserver(o *Observer) *Observer {
	o.language = l
	o.celValue = &structValue{l.registry, l.registry.structOf(reflect.TypeFor[Observer]()), reflect.ValueOf(o).Elem()}
	o.cachedVariables, o.ownerPredicates = map[string]*cachedVariable{}, map[string]*ownerPredicate{}
	for _, v := range allVariables {
		in := &cachedVariable{celVariable: v}
		if v.resourcePlural != "" {
			in.resource = api.ResourceFor(v.resourcePlural)
		}
		if v.isList() {
			in.objects = &objectCache{cachedVariable: in, observer: o}
		}
		o.cachedVariables[v.name] = in
	}
	return o
}

// ResolveName implements cel.Activation.
func (o *Observer) ResolveName(name string) (any, bool) {
	switch name {
	case "t":
		return types.Duration{Duration: o.Now()}, true
	case observerVariableName:
		return o.celValue, true
	}
	in := o.cachedVariables[name]
	if in == nil {
		return nil, false
	}
	changesWithTime := in.stateInput == truth.CategoryUserTraffic && o.HasOngoingOutage != nil && o.HasOngoingOutage()
	if now := o.World.ChangeCounters().ByCategory[in.stateInput] + 1; in.generation != now || changesWithTime {
		in.generation, in.value = now, o.readVariable(in)
	}
	return in.value, true
}

// observerWithTraffic is a CEL activation like its Observer, but with other statistics of the probes.
type observerWithTraffic struct {
	*Observer
	traffic map[string]TrafficView
}

// ResolveName implements cel.Activation.
func (o observerWithTraffic) ResolveName(name string) (any, bool) {
	if name == "traffic" {
		return wrapGoMap(o.language.registry, o.traffic), true
	}
	return o.Observer.ResolveName(name)
}

func (o *Observer) readVariable(in *cachedVariable) ref.Val {
	r := o.language.registry
	switch in.stateInput {
	case truth.CategoryMachines:
		return o.viewMachines()
	case truth.CategoryEtcdState:
		v := viewEtcd(o.World)
		return r.wrapValue(reflect.ValueOf(&v))
	case truth.CategoryAPIReadiness:
		v := apiView{map[string]bool{}}
		for _, server := range o.World.APIReady() {
			v.Ready[server.Machine] = server.Ready
		}
		return r.wrapValue(reflect.ValueOf(&v))
	case truth.CategoryUserTraffic:
		return wrapGoMap(r, o.TrafficStats())
	}
	if in.objects != nil {
		return &filteredObjectList{source: in.objects}
	}
	objects := o.World.Objects(in.resource)
	m := &mapValue{registry: r}
	byName := make(map[string]ref.Val, len(objects))
	for _, obj := range objects {
		m.keys = append(m.keys, obj.GetName())
		byName[obj.GetName()] = r.wrapValue(reflect.ValueOf(obj))
	}
	slices.Sort(m.keys)
	m.get = func(key string) (ref.Val, bool) {
		v, ok := byName[key]
		return v, ok
	}
	return m
}

// hasLongObjectList reports whether any of the named object lists is too long to scan after every change, or once was.
// Even to read the length of a long list is costly, because the list must be kept sorted.
func (o *Observer) hasLongObjectList(lists []string) bool {
	return slices.ContainsFunc(lists, func(name string) bool {
		v := o.cachedVariables[name]
		v.wasLongList = v.wasLongList || len(o.World.Objects(v.resource)) >= o.language.incrementalCountThreshold
		return v.wasLongList
	})
}

// Parent implements cel.Activation.
func (o *Observer) Parent() celActivation { return nil }

// filterPods returns the pods in list that satisfy the predicate.
func (r *typeRegistry) filterPods(list ref.Val, t predicate) ref.Val {
	if s, ok := list.(*filteredObjectList); ok {
		return s.where(t)
	}
	var kept []ref.Val
	for it := list.(traits.Lister).Iterator(); it.HasNext() == types.True; {
		item := it.Next()
		if ok, _ := t.matches(unwrapAPIObject(item)); ok {
			kept = append(kept, item)
		}
	}
	return types.NewRefValList(r, kept)
}

// ownerPredicate is the cached predicate behind podsOf. It stays valid until a ReplicaSet is created, deleted,
// adopted or released.
type ownerPredicate struct {
	predicate
	generation        uint64 // the ReplicaSet change counter when the predicate was last checked, plus 1
	changeLogPosition uint64 // position in the ReplicaSet change log when the predicate was last checked
}

// podsOf returns the pods of a workload, such as a Deployment, StatefulSet or DaemonSet, by following controller
// references.
func (o *Observer) podsOf(name string) ref.Val {
	owned := o.ownerPredicates[name]
	if owned == nil {
		owned = &ownerPredicate{}
		o.ownerPredicates[name] = owned
	}
	if now := o.World.ChangeCounters().ByCategory[truth.CategoryReplicaSets] + 1; owned.generation != now {
		changes, position, known := o.World.ObjectChangesSince(api.ReplicaSets, owned.changeLogPosition)
		if !known || slices.ContainsFunc(changes, changesOwnership) {
			owned.predicate = o.ownedByPredicate(name)
		}
		owned.generation = now
		owned.changeLogPosition = position
	}
	pods, _ := o.ResolveName("pods")
	return o.language.registry.filterPods(pods.(ref.Val), owned.predicate)
}

// changesOwnership reports whether a change creates or deletes an object, or gives it another controller.
func changesOwnership(c truth.ObjectChange) bool {
	return c.Old == nil || c.New == nil || !reflect.DeepEqual(metav1.GetControllerOfNoCopy(c.Old), metav1.GetControllerOfNoCopy(c.New))
}

func (o *Observer) ownedByPredicate(workload string) predicate {
	namespace, name := splitNamespacedName(workload)
	// The names of the ReplicaSets that the Deployment owns, and of those that are named like its own but are not owned by it.
	var sets, lookalikes []string
	for _, obj := range o.World.Objects(o.cachedVariables["replicasets"].resource) {
		switch owner := metav1.GetControllerOfNoCopy(obj); {
		case obj.GetNamespace() != namespace:
		case owner != nil && owner.Kind == "Deployment" && owner.Name == name:
			sets = append(sets, obj.GetName())
		case obj.GetName() == name+"-"+obj.GetLabels()[appsv1.DefaultDeploymentUniqueLabelKey]:
			lookalikes = append(lookalikes, obj.GetName())
		}
	}
	key := "of " + workload + " " + strings.Join(sets, " ") + ", not " + strings.Join(lookalikes, " ")
	return podPredicate(key, func(p *corev1.Pod) bool {
		owner := metav1.GetControllerOfNoCopy(p)
		if owner == nil || p.Namespace != namespace {
			return false
		}
		switch owner.Kind {
		case "ReplicaSet":
			// A pod can outlive its ReplicaSet, for example on a lost node. Then only the ReplicaSet's name tells its Deployment.
			isNamedAfterDeployment := owner.Name == name+"-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey]
			return owner.Name == name || slices.Contains(sets, owner.Name) || isNamedAfterDeployment && !slices.Contains(lookalikes, owner.Name)
		case "StatefulSet", "DaemonSet", "Job", "ReplicationController":
			return owner.Name == name
		}
		return false
	})
}

func (o *Observer) componentLeaders(component string) ref.Val {
	return types.NewStringList(o.language.registry, o.World.ActingLeaders(component))
}

func (o *Observer) leaseHolder(component string) ref.Val {
	return types.String(o.World.LeaseHolder(component))
}
