package addons

import (
	"fmt"
	"net/netip"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Config holds the parts of kubeadm's configuration that the add-ons depend on.
type Config struct {
	KubeadmRelease    *api.Release // the kubeadm release, which determines the manifests
	KubernetesRelease *api.Release // the cluster's release, which determines the kube-proxy image
	Registry          string       // the image registry, such as k8s.gcr.io; defaults to that of kubeadm's release
	Endpoint          string       // the API server URL for kube-proxy, such as https://lb-1:6443
	PodSubnet         string       // the pod CIDR, such as 10.244.0.0/16; "" if unknown
	ServiceSubnet     string       // the Service CIDR, such as 10.96.0.0/12
	DNSDomain         string       // the cluster domain, such as cluster.local
}

// DNSImage returns the image of CoreDNS that a release installs from a registry. Only its default registry has it in a
// subdirectory (GetDNSImage in images/images.go, v1.36).
func DNSImage(registry string, r *api.Release) string {
	if r.Addons.DNSImageSubdirectory && registry == r.Kubeadm.ImageRegistry {
		registry += "/coredns"
	}
	return registry + "/coredns:" + r.CoreDNS
}

func (c *Config) registryOrDefault() string {
	if c.Registry != "" {
		return c.Registry
	}
	return c.KubeadmRelease.Kubeadm.ImageRegistry
}

// dnsServiceIPOffset is the offset of the DNS Service's address within the Service CIDR (GetDNSIP in constants.go).
const dnsServiceIPOffset = 10

// DNSAddress returns the cluster IP of the DNS Service. It returns an error if ServiceSubnet is not a valid CIDR.
func (c *Config) DNSAddress() (string, error) {
	prefix, err := netip.ParsePrefix(c.ServiceSubnet)
	if err != nil {
		return "", fmt.Errorf("unable to get internal Kubernetes Service IP from the given service CIDR (%s): invalid "+
			"CIDR address: %s", c.ServiceSubnet, c.ServiceSubnet)
	}
	address := prefix.Masked().Addr()
	for range dnsServiceIPOffset {
		address = address.Next()
	}
	return address.String(), nil
}

// Installer applies add-ons to a cluster through an API client.
type Installer struct {
	Config
	Proc      *sim.Proc
	Client    api.Client
	IsUpgrade bool // preserve the configuration that exists in the cluster
	// Printf writes to standard output, and Warnf logs a warning in klog format.
	Printf, Warnf func(format string, args ...any)
}

// Timeout and interval for retrying writes since v1.30 (cmd/kubeadm/app/util/apiclient/idempotency.go). Older releases
// try only once.
const (
	writeTimeout       = time.Minute
	writeRetryInterval = 500 * time.Millisecond
)

// createOrUpdate creates an object or replaces the existing one (apiclient.CreateOrUpdate).
func createOrUpdate[T api.Object](i *Installer, object T) error {
	deadline := i.Proc.Now()
	if i.KubeadmRelease.Kubeadm.RetriesAPIWrites {
		deadline = deadline.Add(writeTimeout)
	}
	for {
		verb := "create"
		_, err := api.CreateObject(i.Proc, i.Client, object.DeepCopyObject().(T))
		if api.IsAlreadyExists(err) {
			verb = "update"
			_, err = api.UpdateObject(i.Proc, i.Client, object.DeepCopyObject().(T))
		}
		if err == nil {
			return nil
		}
		if i.Proc.Now().Add(writeRetryInterval) > deadline {
			return fmt.Errorf("unable to %s %T: %w", verb, object, err)
		}
		i.Proc.Sleep(writeRetryInterval)
	}
}

// systemObjectMeta returns the metadata of an object in kube-system. labels alternates between keys and values.
func systemObjectMeta(name string, labels ...string) metav1.ObjectMeta {
	m := metav1.ObjectMeta{Name: name, Namespace: metav1.NamespaceSystem}
	for n := 0; n+1 < len(labels); n += 2 {
		metav1.SetMetaDataLabel(&m, labels[n], labels[n+1])
	}
	return m
}

// osNodeSelector returns a node selector for Linux by the given label, or nil if that is "".
func osNodeSelector(label string) map[string]string {
	if label == "" {
		return nil
	}
	return map[string]string{label: "linux"}
}
