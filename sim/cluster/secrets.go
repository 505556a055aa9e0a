package cluster

import (
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models Secrets created by programs that ksim does not run: many operators, Jobs and init containers create a Secret
// that pods in their namespace mount. If such a program's ServiceAccount may create Secrets there, ksim creates the
// ones that pods are waiting for. The hook Jobs of many charts run kube-webhook-certgen before any pod waits; its arguments name
// its Secret (ingress-nginx, images/kube-webhook-certgen). Leaves out: their contents, other than the keys that pods refer to.

// secretCreationDelays are the times after a container starts at which its stand-in creates missing Secrets. A
// heuristic: early enough to happen before a simulated Job finishes.
var secretCreationDelays = [...]time.Duration{time.Second, 5 * time.Second, 30 * time.Second}

// createdForContainerAnnotation is the Secret annotation that names the container on whose behalf ksim created the Secret.
const createdForContainerAnnotation = "ksim.dev/made-for"

// scheduleMissingSecrets creates, on behalf of a container whose program ksim does not run, the Secrets that pods in its
// namespace are waiting for.
func (c *Cluster) scheduleMissingSecrets(container *containerd.Container) {
	if container.Behavior.AssumedToWork { // in a copy of a real cluster, missing Secrets were created in advance
		return
	}
	if container.ServiceAccount == "" || container.ServiceAccount == "default" {
		return
	}
	machine := c.Machine(container.MachineName())
	for _, m := range secretOperators {
		if strings.Contains(container.Image, m.image) {
			machine.StartProcess(container.ProgramName(), func(p *hardware.Process) { c.runSecretOperator(p, container, m) })
		}
	}
	for _, after := range secretCreationDelays {
		container.AfterUnlessExited(after, func() {
			machine.StartProcess(container.ProgramName(), func(p *hardware.Process) {
				p.Go("secrets", func(proc *sim.Proc) {
					c.createMissingSecrets(proc, p, container)
					p.Exit(0, "done")
				})
			})
		})
	}
}

func generatedSecretAnnotations(container *containerd.Container) map[string]string {
	return map[string]string{createdForContainerAnnotation: "container " + container.Name + " of pod " + container.Pod +
		", which ksim does not run"}
}

// createMissingSecrets creates the missing Secrets that pending pods in the container's namespace refer to. It acts as
// the container's ServiceAccount, so it may be denied.
func (c *Cluster) createMissingSecrets(proc *sim.Proc, p *hardware.Process, container *containerd.Container) {
	reader, writer := c.containerAPIClients(p, container)
	pods, _, err := api.ListObjects[*corev1.Pod](proc, reader, container.Namespace, api.ListOptions{})
	if err != nil {
		return // best effort: a later attempt may succeed
	}
	for _, wanted := range slices.Concat(certgenSecrets(container), requiredSecrets(pods)) {
		_, err := api.GetObject[*corev1.Secret](proc, reader, container.Namespace, wanted.Name)
		if !api.IsNotFound(err) {
			continue
		}
		wanted.Namespace = container.Namespace
		wanted.Annotations = generatedSecretAnnotations(container)
		if _, err := api.CreateObject(proc, writer, wanted); err != nil {
			return // the ServiceAccount is not authorized to create Secrets
		}
	}
}

// certgenSecrets returns the Secret that a container makes if it runs kube-webhook-certgen create.
func certgenSecrets(container *containerd.Container) []*corev1.Secret {
	if !strings.Contains(container.Image, "kube-webhook-certgen") || !slices.Contains(container.Argv, "create") {
		return nil
	}
	flags := pflag.NewFlagSet("create", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	name := flags.String("secret-name", "", "")
	certKey, keyKey := flags.String("cert-name", "cert", ""), flags.String("key-name", "key", "")
	if flags.Parse(container.Argv) != nil || *name == "" {
		return nil
	}
	madeUp := []byte("ksim")
	return []*corev1.Secret{{Name: *name, Data: map[string][]byte{"ca": madeUp, *certKey: madeUp, *keyKey: madeUp}}}
}

// containerAPIClients returns an administrator client for reads, and a client that impersonates the container's ServiceAccount
// for writes.
func (c *Cluster) containerAPIClients(p *hardware.Process, container *containerd.Container) (reader, writer api.Client) {
	config := controlplane.ClientConfig{Server: c.serverURL(c.hostsByName[p.Machine().Name]), User: "kubernetes-admin",
		UserAgent: container.ProgramName()}
	reader = c.Client(p, config)
	config.Impersonate = &api.Impersonation{User: "system:serviceaccount:" + container.Namespace + ":" + container.ServiceAccount}
	return reader, c.Client(p, config)
}

// requiredSecrets returns the non-optional Secrets that pending pods refer to, each with the keys that they use.
func requiredSecrets(pods []*corev1.Pod) []*corev1.Secret {
	var all []*corev1.Secret
	want := func(name string, optional *bool, keys ...string) {
		if optional != nil && *optional || name == "" {
			return
		}
		at := slices.IndexFunc(all, func(s *corev1.Secret) bool { return s.Name == name })
		if at < 0 {
			at = len(all)
			all = append(all, &corev1.Secret{Name: name, Data: map[string][]byte{}})
		}
		for _, key := range keys {
			all[at].Data[key] = []byte("ksim")
		}
	}
	for _, pod := range pods {
		if pod.Status.Phase != corev1.PodPending {
			continue
		}
		for _, v := range pod.Spec.Volumes {
			if s := v.Secret; s != nil {
				var keys []string
				for _, item := range s.Items {
					keys = append(keys, item.Key)
				}
				want(s.SecretName, s.Optional, keys...)
			}
		}
		for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			for _, e := range container.Env {
				if e.ValueFrom != nil && e.ValueFrom.SecretKeyRef != nil {
					ref := e.ValueFrom.SecretKeyRef
					want(ref.Name, ref.Optional, ref.Key)
				}
			}
			for _, from := range container.EnvFrom {
				if from.SecretRef != nil {
					want(from.SecretRef.Name, from.SecretRef.Optional)
				}
			}
		}
	}
	return all
}
