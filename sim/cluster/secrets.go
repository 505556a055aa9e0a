package cluster

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
)

// Models Secrets that are created by programs which ksim does not run: many operators, Jobs and init containers create
// a Secret that pods of their namespace mount. If such a program's ServiceAccount may create Secrets there, ksim
// creates those that pods wait for. Leaves out: their content, except for the keys that pods refer to.

// secretsAfter is when such a program has made them, from its start. chosen: before an unplayed Job ends.
var secretsAfter = [...]time.Duration{time.Second, 5 * time.Second, 30 * time.Second}

// madeBy is the annotation of a Secret that says which program is taken to have made it.
const madeBy = "ksim.dev/made-for"

// makeSecrets has a container's program, which is not run, make the Secrets that pods of its namespace wait for.
func (c *Cluster) makeSecrets(container *containerd.Container) {
	if container.Account == "" || container.Account == "default" {
		return
	}
	machine := c.Machine(container.Machine())
	for _, m := range secretMakers {
		if strings.Contains(container.Image, m.image) {
			machine.Start(container.Program(), func(p *hardware.Process) { c.operate(p, container, m) })
		}
	}
	for _, after := range secretsAfter {
		container.After(after, func() {
			machine.Start(container.Program(), func(p *hardware.Process) {
				p.Go("secrets", func(proc *sim.Proc) {
					c.createMissing(proc, p, container)
					p.Exit(0, "done")
				})
			})
		})
	}
}

func madeFor(container *containerd.Container) map[string]string {
	return map[string]string{madeBy: "container " + container.Name + " of pod " + container.Pod +
		", which ksim does not run"}
}

// createMissing creates the Secrets that a namespace's pods refer to and that are not there, as a ServiceAccount, which
// may be refused.
func (c *Cluster) createMissing(proc *sim.Proc, p *hardware.Process, container *containerd.Container) {
	reader, writer := c.clientsOf(p, container)
	pods, _, err := api.ListObjects[*corev1.Pod](proc, reader, container.Namespace, api.ListOptions{})
	if err != nil {
		return // the next time, or never: nobody waits for this program
	}
	for _, wanted := range secretsOf(pods) {
		_, err := api.GetObject[*corev1.Secret](proc, reader, container.Namespace, wanted.Name)
		if !api.IsNotFound(err) {
			continue
		}
		wanted.Namespace = container.Namespace
		wanted.Annotations = madeFor(container)
		if _, err := api.CreateObject(proc, writer, wanted); err != nil {
			return // its account may not
		}
	}
}

// clientsOf returns a client that sees everything, and one that may write what the container's ServiceAccount may.
func (c *Cluster) clientsOf(p *hardware.Process, container *containerd.Container) (reader, writer api.Client) {
	config := controlplane.ClientConfig{Server: c.server(c.byName[p.Machine().Name]), User: "kubernetes-admin",
		UserAgent: container.Program()}
	reader = c.Client(p, config)
	config.As = &api.Impersonation{User: "system:serviceaccount:" + container.Namespace + ":" + container.Account}
	return reader, c.Client(p, config)
}

// secretsOf are the Secrets that pods which have not started cannot do without, each with the keys that they name.
func secretsOf(pods []*corev1.Pod) []*corev1.Secret {
	var all []*corev1.Secret
	want := func(name string, optional *bool, keys ...string) {
		if optional != nil && *optional || name == "" {
			return
		}
		at := slices.IndexFunc(all, func(s *corev1.Secret) bool { return s.Name == name })
		if at < 0 {
			at = len(all)
			all = append(all, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: map[string][]byte{}})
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
