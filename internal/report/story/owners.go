package story

import (
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// recordOwner records the owner and the workload of a pod.
func (r *Recorder) recordOwner(p *PodLifecycle, pod *corev1.Pod) {
	by := metav1.GetControllerOfNoCopy(pod)
	switch {
	case by == nil:
		p.Workload = pod.Name
		return
	case by.Kind == "Node":
		p.Owner, p.Workload = "node/"+by.Name, by.Name
		return
	}
	p.Owner = strings.ToLower(by.Kind) + "/" + pod.Namespace + "/" + by.Name
	version := "-" + pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] // the suffix that a Deployment gives its ReplicaSets
	p.Workload = strings.TrimSuffix(by.Name, version)
	switch {
	// The ReplicaSet's name has no template hash, but a Deployment may still have adopted it.
	case by.Kind == "ReplicaSet" && p.Workload == by.Name:
		if parent := r.controllerOf(api.ReplicaSets, pod.Namespace, by.Name); parent != nil && parent.Kind == "Deployment" {
			p.Workload = parent.Name
		} else {
			p.ownerIsTopLevel = true
		}
	// The name looks like that of a CronJob's Job, but the suffix may just be a date, as in report-20240101. Check the Job's owner.
	case by.Kind == "Job" && cronJobSuffix.MatchString(by.Name):
		parent := r.controllerOf(api.Jobs, pod.Namespace, by.Name)
		p.ownerIsTopLevel = parent == nil || parent.Kind != "CronJob"
	}
}

// controllerOf returns an object's controlling owner, or nil if it has none or does not exist. The first result is cached for the run.
func (r *Recorder) controllerOf(resource *api.Resource, namespace, name string) *metav1.OwnerReference {
	object := api.TraceNameForResource(resource, namespace, name)
	controller, isKnown := r.controllers[object]
	if !isKnown {
		all := r.clusterState.Objects(resource)
		if i := slices.IndexFunc(all, func(o api.Object) bool { return o.GetName() == name && o.GetNamespace() == namespace }); i >= 0 {
			controller = metav1.GetControllerOf(all[i])
		}
		r.controllers[object] = controller
	}
	return controller
}

func (r *Recorder) topLevelWorkloadOf(pod *corev1.Pod) (kind, name string) {
	p := PodLifecycle{Name: api.TraceObjectName(pod)}
	r.recordOwner(&p, pod)
	return objectKind(p.TopLevelObject()), p.TopLevelWorkload()
}

// workloadObject returns the trace name of the pod's workload, such as deployment/default/web. A bare pod is its own workload.
func (p *PodLifecycle) workloadObject() string {
	switch {
	case p.hasNoController():
		return p.Name
	case objectKind(p.Owner) == "replicaset" && !p.ownerIsTopLevel:
		return "deployment/" + objectNamespace(p.Owner) + "/" + p.Workload
	}
	return p.Owner
}

// cronJobSuffix matches the timestamp, in minutes, that a CronJob appends to the name of each Job.
var cronJobSuffix = regexp.MustCompile(`-\d{8}$`)

// TopLevelWorkload returns the name of the pod's workload, or of the CronJob if a CronJob created the pod's Job. Several workloads can
// have the same name; TopLevelObject tells them apart.
func (p *PodLifecycle) TopLevelWorkload() string {
	if objectKind(p.Owner) == "job" && !p.ownerIsTopLevel {
		return cronJobSuffix.ReplaceAllString(p.Workload, "")
	}
	return p.Workload
}

// TopLevelObject returns the name that the pod's top-level workload has in the trace, such as cronjob/prod/backup.
func (p *PodLifecycle) TopLevelObject() string {
	if name := p.TopLevelWorkload(); name != p.Workload {
		return "cronjob/" + objectNamespace(p.Owner) + "/" + name
	}
	return p.workloadObject()
}

// templateHashSuffix matches the suffix that a Deployment gives its ReplicaSets: a decimal hash, whose digits are usually mapped to 4 to 9,
// b, c, d and f.
var templateHashSuffix = regexp.MustCompile(`-[0-9bcdf]{4,10}$`)

// workloadOf returns the Deployment of a ReplicaSet. Any other object, including a bare ReplicaSet, is returned unchanged. If the
// ReplicaSet never had a pod, its Deployment is inferred from its name.
func (s *StateIndex) workloadOf(object string) string {
	name, isSet := strings.CutPrefix(object, "replicaset/")
	if !isSet {
		return object
	}
	if s.workloadByOwner == nil {
		s.workloadByOwner = map[string]string{}
		for _, p := range s.run.Pods {
			s.workloadByOwner[p.Owner] = p.workloadObject()
		}
	}
	if workload, isKnown := s.workloadByOwner[object]; isKnown {
		return workload
	}
	if templateHashSuffix.MatchString(name) {
		return "deployment/" + templateHashSuffix.ReplaceAllString(name, "")
	}
	return object
}
