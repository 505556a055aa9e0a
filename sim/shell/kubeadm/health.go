package kubeadm

import (
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// checkHealth mirrors CheckClusterHealth (phases/upgrade/health.go). It checks that a Job can run (since v1.25), that
// the control plane nodes are Ready and that the manifests exist, and reports all failures together.
func (u *upgrade) checkHealth() error {
	if err := u.checkDNS(); err != nil {
		return err
	}
	nodes, err := u.listNodes()
	if err != nil {
		err = fmt.Errorf("couldn't list control-planes in cluster: %w", err)
	}
	var checks []checkResult
	if u.version.Kubeadm.HealthCheckJob {
		err := u.runHealthCheckJob(nodes)
		if u.version.Kubeadm.HealthCheckJobMustSucceed {
			checks = append(checks, checkResult{name: "CreateJob", err: err})
		}
	}
	var notReady []string
	for _, n := range nodes {
		if slices.ContainsFunc(u.version.Kubeadm.ControlPlaneLabels, func(key string) bool { _, ok := n.Labels[key]; return ok }) &&
			!isNodeReady(n) {
			notReady = append(notReady, n.Name)
		}
	}
	if len(notReady) > 0 {
		err = fmt.Errorf("there are NotReady control-planes in the cluster: %v", notReady)
	}
	checks = append(checks, checkResult{name: "ControlPlaneNodesReady", err: err})
	var missing []string
	for _, component := range controlPlaneComponents {
		if path := manifestDir + component + ".yaml"; !u.Env.Machine.Disk().Exists(path) {
			missing = append(missing, path)
		}
	}
	manifests := checkResult{name: "StaticPodManifest"}
	if len(missing) > 0 {
		manifests.err = fmt.Errorf("manifest files not found: %v", missing)
	}
	err = u.reportChecks(append(checks, manifests))
	if err != nil && !u.version.Kubeadm.UpgradePhases {
		return fmt.Errorf("[upgrade/health] FATAL: %w", err)
	}
	return err
}

func isNodeReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// healthCheckJobPrefix is the name prefix of the health check Job (phases/upgrade/health.go).
const healthCheckJobPrefix = "upgrade-health-check"

// runHealthCheckJob verifies that a Job can run to completion in the cluster.
func (u *upgrade) runHealthCheckJob(nodes []*corev1.Node) error {
	jobWithin := u.version.Kubeadm.HealthCheckJobTimeout
	schedulable := slices.ContainsFunc(nodes, func(n *corev1.Node) bool { return !n.Spec.Unschedulable })
	if u.version.Kubeadm.HealthCheckJobNeedsNode && !schedulable {
		u.Failf(0, "The preflight check \"CreateJob\" was skipped because there are no schedulable Nodes in the cluster.")
		return nil
	}
	role := u.version.Kubeadm.HealthCheckJobToleration
	name := fmt.Sprintf("%s-%d", healthCheckJobPrefix, u.Env.Machine.Clock().Now().UnixMilli())
	none := int32(0)
	seconds := int32(jobWithin/time.Second) + 5
	deadline := int64(jobWithin/time.Second) + 5 // the timeout plus a safety margin
	meta := metav1.ObjectMeta{Name: name, Namespace: metav1.NamespaceSystem}
	job := &batchv1.Job{ObjectMeta: meta, Spec: batchv1.JobSpec{
		BackoffLimit: &none, TTLSecondsAfterFinished: &seconds, ActiveDeadlineSeconds: &deadline,
		Template: corev1.PodTemplateSpec{
			// The annotation simulates pause -v, which prints its version and exits.
			ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{"container.ksim.dev/" + healthCheckJobPrefix: "runs=100ms exits=0"}},
			Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever,
				Tolerations: []corev1.Toleration{{Key: role, Effect: corev1.TaintEffectNoSchedule}},
				Containers: []corev1.Container{{Name: healthCheckJobPrefix, Image: "registry.k8s.io/pause:" + u.targetRelease.Pause,
					Args: []string{"-v"}}}}}}}
	var last error
	if !u.pollUntil(jobWithin, time.Second, func() bool {
		_, last = api.CreateObject(u.proc, u.client, job.DeepCopy())
		return last == nil
	}) {
		return fmt.Errorf("could not create Job %q in the namespace %q: %w", name, metav1.NamespaceSystem, last)
	}
	if !u.pollUntil(jobWithin, time.Second, func() bool {
		now, err := api.GetObject[*batchv1.Job](u.proc, u.client, metav1.NamespaceSystem, name)
		if err != nil {
			last = err
			return false
		}
		last = fmt.Errorf("no condition of type %v", batchv1.JobComplete)
		return slices.ContainsFunc(now.Status.Conditions, func(c batchv1.JobCondition) bool {
			return c.Type == batchv1.JobComplete
		})
	}) {
		return fmt.Errorf("Job %q in the namespace %q did not complete in %v: %w", name, metav1.NamespaceSystem, jobWithin,
			last)
	}
	return nil
}
