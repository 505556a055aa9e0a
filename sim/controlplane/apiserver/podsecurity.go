package apiserver

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	security "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the admission plugins that check a pod's references and privileges: RuntimeClass and
// PodSecurity (plugin/pkg/admission/runtimeclass; the checks come from the
// k8s.io/pod-security-admission library). Leaves out: exemptions and audit annotations.

// checkRuntimeClassExists rejects a pod whose RuntimeClass does not exist.
func (q *request) checkRuntimeClassExists(p *sim.Proc, pod *corev1.Pod) error {
	name := pod.Spec.RuntimeClassName
	if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror || name == nil || !q.server.release.RuntimeClassAdmission {
		return nil
	}
	class, err := q.findObject(p, api.RuntimeClasses, "", *name)
	if err == nil && class == nil {
		return q.forbiddenError("pod rejected: RuntimeClass %q not found", *name)
	}
	return err
}

// findObject returns an object from the watch cache or else from etcd, or nil if it does not exist.
func (q *request) findObject(p *sim.Proc, res *api.Resource, namespace, name string) (api.Object, error) {
	g := q.server.registryOf(res)
	if g == nil {
		return nil, nil
	}
	if cached := q.server.getCached(res, namespace, name); cached != nil {
		return cached, nil
	}
	live := *q
	live.etcdClient = g.client
	kv, err := live.readEtcdKey(p, res.AppendKey(nil, namespace, name))
	if err != nil || kv == nil {
		return nil, err
	}
	return q.server.decode(res, kv), nil
}

// podSecurityPolicy returns the Pod Security policy set by the labels of the request's namespace. ok is false if they
// impose no restrictions.
func (q *request) podSecurityPolicy(p *sim.Proc) (nsPolicy security.Policy, ok bool) {
	if !q.server.release.PodSecurityAdmission || !q.pluginEnabled("PodSecurity") || q.Namespace == "" {
		return nsPolicy, false
	}
	ns, err := q.getNamespace(p)
	if err != nil {
		return nsPolicy, false
	}
	nsPolicy, _ = parsePodSecurityLabels(ns.Labels) // invalid labels were reported when they were written
	return nsPolicy, nsPolicy != privilegedPolicy()
}

// parsePodSecurityLabels parses the Pod Security labels of a namespace and returns any errors in them.
func parsePodSecurityLabels(labels map[string]string) (security.Policy, field.ErrorList) {
	return security.PolicyToEvaluate(labels, privilegedPolicy())
}

func privilegedPolicy() security.Policy {
	all := security.LevelVersion{Level: security.LevelPrivileged, Version: security.LatestVersion()}
	return security.Policy{Enforce: all, Audit: all, Warn: all}
}

// evaluatePodSecurity checks a pod against a Pod Security level.
func (s *Server) evaluatePodSecurity(level security.LevelVersion, meta *metav1.ObjectMeta,
	spec *corev1.PodSpec) policy.AggregateCheckResult {
	if s.podSecurityEvaluator == nil {
		own := security.MajorMinorVersion(1, s.release.Minor)
		checks, err := policy.NewEvaluator(policy.DefaultChecks(), &own)
		sim.Assert(err == nil, "the checks of the library are sound: %v", err)
		s.podSecurityEvaluator = checks
	}
	return policy.AggregateCheckResults(s.podSecurityEvaluator.EvaluatePod(level, meta, spec))
}

// enforcePodSecurity rejects a pod that violates its namespace's enforce level.
func (q *request) enforcePodSecurity(p *sim.Proc, pod *corev1.Pod) error {
	nsPolicy, ok := q.podSecurityPolicy(p)
	if !ok {
		return nil
	}
	if found := q.server.evaluatePodSecurity(nsPolicy.Enforce, &pod.ObjectMeta, &pod.Spec); !found.Allowed {
		return apierrors.NewForbidden(api.Pods.GroupResource(), pod.Name,
			fmt.Errorf("violates PodSecurity %q: %s", nsPolicy.Enforce.String(), found.ForbiddenDetail()))
	}
	return nil
}

// hasNewImages reports whether an update of a pod changes an image or adds an ephemeral container. Other updates are exempt from Pod
// Security (isSignificantPodUpdate).
func hasNewImages(pod, old *corev1.Pod) bool {
	sameImage := func(a, b corev1.Container) bool { return a.Image == b.Image }
	return !slices.EqualFunc(pod.Spec.Containers, old.Spec.Containers, sameImage) ||
		!slices.EqualFunc(pod.Spec.InitContainers, old.Spec.InitContainers, sameImage) ||
		len(pod.Spec.EphemeralContainers) != len(old.Spec.EphemeralContainers)
}

// warnPodSecurity adds a warning if obj, or the pods it would create, violate the namespace's warn level.
func (q *request) warnPodSecurity(p *sim.Proc, obj api.Object) {
	meta, spec := podSpecOf(obj)
	if spec == nil {
		return
	}
	if nsPolicy, ok := q.podSecurityPolicy(p); ok {
		if found := q.server.evaluatePodSecurity(nsPolicy.Warn, meta, spec); !found.Allowed {
			q.warnings = append(q.warnings,
				fmt.Sprintf("would violate PodSecurity %q: %s", nsPolicy.Warn.String(), found.ForbiddenDetail()))
		}
	}
}

// podSpecOf returns the metadata and spec of a pod or of a workload's pod template. It returns nil for other kinds.
func podSpecOf(obj api.Object) (*metav1.ObjectMeta, *corev1.PodSpec) {
	var t *corev1.PodTemplateSpec
	switch o := obj.(type) {
	case *corev1.Pod:
		return &o.ObjectMeta, &o.Spec
	case *appsv1.Deployment:
		t = &o.Spec.Template
	case *appsv1.ReplicaSet:
		t = &o.Spec.Template
	case *appsv1.StatefulSet:
		t = &o.Spec.Template
	case *appsv1.DaemonSet:
		t = &o.Spec.Template
	case *corev1.ReplicationController:
		t = o.Spec.Template
	case *batchv1.Job:
		t = &o.Spec.Template
	case *batchv1.CronJob:
		t = &o.Spec.JobTemplate.Spec.Template
	}
	if t == nil {
		return nil, nil
	}
	return &t.ObjectMeta, &t.Spec
}

// admitPodSecurityLabels rejects invalid Pod Security labels on a Namespace, and warns about existing pods that violate
// a stricter level. old is nil for a create.
func (q *request) admitPodSecurityLabels(ns, old *corev1.Namespace) error {
	if !q.server.release.PodSecurityAdmission || !q.pluginEnabled("PodSecurity") {
		return nil
	}
	now, errs := parsePodSecurityLabels(ns.Labels)
	was := privilegedPolicy()
	if old != nil {
		before, oldErrs := parsePodSecurityLabels(old.Labels)
		was = before
		if errs != nil && oldErrs != nil {
			return nil
		}
	}
	if errs != nil {
		return apierrors.NewInvalid(api.Namespaces.GVK.GroupKind(), ns.Name, errs)
	}
	stricter := security.CompareLevels(now.Enforce.Level, was.Enforce.Level) > 0 ||
		now.Enforce.Version != was.Enforce.Version && now.Enforce.Level != security.LevelPrivileged
	if old != nil && stricter {
		q.warnings = append(q.warnings, q.server.namespacePodSecurityWarnings(ns.Name, now.Enforce)...)
	}
	return nil
}

// namespacePodSecurityWarnings returns warnings for the pods in a namespace that violate a Pod Security level, grouped by
// reason.
func (s *Server) namespacePodSecurityWarnings(namespace string, level security.LevelVersion) []string {
	c := s.registryOf(api.Pods).cache
	if c == nil {
		return nil
	}
	pods := map[string][]string{} // pod names by violation reason
	var reasons []string
	for key := range c.orderedKeys().All() {
		pod := c.decodeObject(c.get(key)).(*corev1.Pod)
		if pod.Namespace != namespace {
			continue
		}
		if found := s.evaluatePodSecurity(level, &pod.ObjectMeta, &pod.Spec); !found.Allowed {
			why := found.ForbiddenReason()
			if pods[why] == nil {
				reasons = append(reasons, why)
			}
			pods[why] = append(pods[why], pod.Name)
		}
	}
	if reasons == nil {
		return nil
	}
	var lines []string
	for _, why := range reasons {
		others := ""
		switch more := len(pods[why]) - 1; more {
		case 0:
		case 1:
			others = " (and 1 other pod)"
		default:
			others = fmt.Sprintf(" (and %d other pods)", more)
		}
		lines = append(lines, slices.Min(pods[why])+others+": "+why)
	}
	slices.Sort(lines)
	return append([]string{fmt.Sprintf("existing pods in namespace %q violate the new PodSecurity enforce level %q",
		namespace, level.String())}, lines...)
}
