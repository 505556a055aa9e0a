package apiserver

import (
	"cmp"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/fields"
	"ksim/sim/controlplane"
)

// clusterUserAgents are the beginnings of the user agents of the programs that install, run and observe a cluster.
var clusterUserAgents = []string{"kubelet/", "kube-", "kubeadm/", "probe/"}

// isWrittenByUser reports whether an object comes from a user, and not from the cluster's components, which only install
// themselves or derive objects from others. A mirror pod counts, because it is the copy of a manifest that users can write.
func (q *request) isWrittenByUser(obj api.Object) bool {
	if isFromExternalClient(q.Request) {
		return q.FieldManager != controlplane.InstallerFieldManager
	}
	if q.Resource == api.Pods && q.Verb == api.Create && obj.GetAnnotations()[corev1.MirrorPodAnnotationKey] != "" {
		return true
	}
	return q.UserAgent != "" &&
		!slices.ContainsFunc(clusterUserAgents, func(prefix string) bool { return strings.HasPrefix(q.UserAgent, prefix) })
}

// reportUnmodeled emits a sim.Notice that ksim does not model part of the request. It is attributed to the client's machine.
func (q *request) reportUnmodeled(what, realEffect string) {
	q.server.kernel.ReportUnmodeled(cmp.Or(q.Machine, q.server.machineName), what, realEffect)
}

// reportUnmodeledParts gives notices for the kind or the fields of a stored object that ksim does not act on. old is nil
// for a new object.
func (q *request) reportUnmodeledParts(stored, old api.Object) {
	if q.Subresource == "resize" && !q.DryRun && stored != old {
		const what = "resizing a pod changes only its spec"
		const realEffect = "in a real cluster, its quotas and LimitRanges are checked, and its kubelet resizes the containers or defers that"
		q.reportUnmodeled(what, realEffect)
		q.warnings = append(q.warnings, "in ksim, "+what+"; "+realEffect)
	}
	if q.Subresource == "ephemeralcontainers" && !q.DryRun {
		q.reportUnmodeledEphemeralContainers(stored.(*corev1.Pod), old.(*corev1.Pod))
	}
	if q.Subresource != "" || q.DryRun || !q.isWrittenByUser(stored) {
		return
	}
	warning := q.notSimulatedWarning(stored)
	switch {
	case warning == "":
	case q.server.hasOnlyOrphanedWebhooks(stored): // defer the notice: until the Service exists, calls fail as real ones do
		q.server.sharedState.webhookNotices[stored.GetUID()] = warning
	case old == nil || q.notSimulatedWarning(old) != warning || q.server.hasOnlyOrphanedWebhooks(old):
		q.reportUnmodeled(warning, "")
	}
	if q.FromRealClient && hasLoopbackWebhook(stored) && !hasLoopbackWebhook(old) {
		const what = "ksim does not call webhooks on your computer: in the simulation, a loopback address is the API server's own machine"
		q.reportUnmodeled(what, "")
		q.warnings = append(q.warnings, what)
	}
	for _, what := range ignoredAddonSettings(stored) {
		if !slices.Contains(ignoredAddonSettings(old), what) {
			q.reportUnmodeled(what+" has no effect", "a real one may lack the permissions that it needs to work")
		}
	}
	for _, notice := range ignoredAnnotations(stored) {
		if !slices.Contains(ignoredAnnotations(old), notice) {
			q.reportUnmodeled(notice.What, notice.RealEffect)
		}
	}
	minor := q.server.release.Minor
	var known []fields.Finding
	if old != nil {
		known = fields.FindIneffective(old, minor)
	}
	for _, f := range fields.FindIneffective(stored, minor) {
		// The warning for a Service or a webhook configuration already explains these fields.
		explained := warning != "" && (f.Path == "spec.type" || strings.HasSuffix(f.Path, ".matchConditions"))
		if f.Kind == fields.KindUnmodeled && !explained && !slices.Contains(known, f) {
			q.reportUnmodeled(f.Notice(q.Resource.GVK.Kind), "")
		}
	}
}

// reportUnmodeledEphemeralContainers gives notices for the unmodeled fields of newly added ephemeral containers.
func (q *request) reportUnmodeledEphemeralContainers(pod, old *corev1.Pod) {
	added := &corev1.Pod{}
	for _, e := range pod.Spec.EphemeralContainers {
		if slices.ContainsFunc(old.Spec.EphemeralContainers, func(known corev1.EphemeralContainer) bool { return known.Name == e.Name }) {
			continue
		}
		c := corev1.Container(*e.EphemeralContainerCommon.DeepCopy())
		if c.SecurityContext != nil && pod.Spec.SecurityContext != nil { // with any runAsUser, the image's user is irrelevant
			c.SecurityContext.RunAsUser = cmp.Or(c.SecurityContext.RunAsUser, pod.Spec.SecurityContext.RunAsUser)
		}
		added.Spec.Containers = append(added.Spec.Containers, c)
	}
	for _, f := range fields.FindIneffective(added, q.server.release.Minor) {
		if f.Kind == fields.KindUnmodeled {
			f.Path = strings.Replace(f.Path, "spec.containers", "spec.ephemeralContainers", 1)
			q.reportUnmodeled(f.Notice(q.Resource.GVK.Kind), "")
		}
	}
}

// ignoredAnnotations returns a notice for each annotation of an object on which only a real cluster acts. obj may be nil.
func ignoredAnnotations(obj api.Object) (notices []sim.Notice) {
	add := func(key, realEffect string) {
		notices = append(notices, sim.Notice{What: "the annotation " + key + " has no effect", RealEffect: realEffect})
	}
	switch o := obj.(type) {
	case *corev1.Service:
		for _, key := range []string{corev1.AnnotationTopologyMode, corev1.DeprecatedAnnotationTopologyAwareHints} {
			if strings.EqualFold(o.Annotations[key], "auto") {
				add(key, "a real kube-proxy prefers the endpoints in its own zone")
			}
		}
	case *appsv1.Deployment:
		if o.Annotations[appsv1.DeprecatedRollbackTo] != "" {
			add(appsv1.DeprecatedRollbackTo, "a real controller rolls the Deployment back, as kubectl rollout undo does")
		}
	}
	if template := api.PodTemplateOf(obj); template != nil {
		const prefix = corev1.DeprecatedAppArmorBetaContainerAnnotationKeyPrefix
		for key, profile := range template.Annotations { // any order: all entries give the same notice
			if strings.HasPrefix(key, prefix) && strings.HasPrefix(profile, corev1.DeprecatedAppArmorBetaProfileNamePrefix) {
				add(prefix+"CONTAINER", "a real container starts only if its node has that profile, which then restricts it")
				break
			}
		}
	}
	return notices
}

// hasLoopbackWebhook reports whether an object is a webhook configuration with a URL such as https://127.0.0.1:9443, as envtest
// writes it. obj may be nil.
func hasLoopbackWebhook(obj api.Object) bool {
	return slices.ContainsFunc(webhooksOf(obj), func(w webhook) bool {
		target, err := url.Parse(ptr.Deref(w.ClientConfig.URL, ""))
		if err != nil {
			return false
		}
		address, _ := netip.ParseAddr(target.Hostname()) // a DNS name yields the zero Addr, which is not a loopback address
		return address.IsLoopback() || target.Hostname() == "localhost"
	})
}

// hasOnlyOrphanedWebhooks reports whether obj is a webhook configuration in which every webhook points to a missing Service and has no
// matchConditions.
func (s *Server) hasOnlyOrphanedWebhooks(obj api.Object) bool {
	all := webhooksOf(obj)
	for _, w := range all {
		service := w.ClientConfig.Service
		if service == nil || len(w.MatchConditions) > 0 || s.getCached(api.Services, service.Namespace, service.Name) != nil {
			return false
		}
	}
	return len(all) > 0
}

// ignoredAddonSettings describes the settings in obj that would deprive kube-proxy or CoreDNS of permissions. They have no effect, because
// the simulated add-ons need no permissions. obj may be nil.
func ignoredAddonSettings(obj api.Object) (settings []string) {
	if obj == nil || obj.GetNamespace() != "kube-system" || obj.GetName() != "kube-proxy" && obj.GetName() != "coredns" {
		return nil
	}
	name := obj.GetName()
	withoutToken := "running " + name + " without a service account token"
	var pod *corev1.PodSpec
	switch o := obj.(type) {
	case *appsv1.DaemonSet:
		pod = &o.Spec.Template.Spec
	case *appsv1.Deployment:
		pod = &o.Spec.Template.Spec
	case *corev1.ServiceAccount:
		if !ptr.Deref(o.AutomountServiceAccountToken, true) {
			return []string{withoutToken}
		}
	}
	if pod == nil {
		return nil
	}
	if !ptr.Deref(pod.AutomountServiceAccountToken, true) {
		settings = append(settings, withoutToken)
	}
	if pod.ServiceAccountName != name {
		settings = append(settings, "running "+name+" with the ServiceAccount "+cmp.Or(pod.ServiceAccountName, "default"))
	}
	isPrivileged := func(c corev1.Container) bool {
		return c.SecurityContext != nil && ptr.Deref(c.SecurityContext.Privileged, false)
	}
	if name == "kube-proxy" && !slices.ContainsFunc(pod.Containers, isPrivileged) {
		settings = append(settings, "running kube-proxy without privileged: true")
	}
	return settings
}
