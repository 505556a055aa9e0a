package containerd

import (
	"path"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/hardware"
)

// Models what a container's settings mean for a simulated component, such as etcd or kube-apiserver, that runs in it. Leaves
// out, with a notice: file permissions and CPU throttling.

// componentLogLine is a line of a component's log.
type componentLogLine string

func (l componentLogLine) String() string { return string(l) }

// runComponent runs a simulated component as the container's process p.
func (c *Container) runComponent(p *hardware.Process, name string, main Program) {
	if c.User.UID != 0 {
		p.ReportUnmodeled("running "+name+" as a user other than root has no effect",
			"a real one exits unless that user may open its keys, kubeconfig and data, which only root may by default")
	}
	if limit := c.Limits[corev1.ResourceCPU]; !limit.IsZero() {
		p.ReportUnmodeled("the CPU limit of "+name+" has no effect", "a real one is throttled, and may miss its deadlines and probes")
	}
	if name == "etcd" {
		// etcd tests its directories by creating a file (client/pkg/fileutil IsDirWriteable, v3.6).
		for _, dir := range [...]struct{ flag, title string }{{"data-dir", "data"}, {"wal-dir", "WAL"}} {
			if at := c.flagValue(dir.flag); at != "" && c.isReadOnly(path.Clean(at)) {
				message := "cannot access " + dir.title + " directory: open " + path.Join(at, ".touch") + ": read-only file system"
				p.Log(componentLogLine(message))
				p.Exit(1, message)
				return
			}
		}
	}
	main(p, c.Argv[min(1, len(c.Argv)):])
}

// flagValue returns the last value of a flag in the container's command, or "".
func (c *Container) flagValue(name string) (value string) {
	for i, arg := range c.Argv {
		flag, joined, hasValue := strings.Cut(arg, "=")
		switch {
		case !strings.HasPrefix(flag, "-") || strings.TrimLeft(flag, "-") != name:
		case hasValue:
			value = joined
		case i+1 < len(c.Argv):
			value = c.Argv[i+1]
		}
	}
	return value
}

// ComponentScheme returns the scheme that the container's simulated component serves on a port, or "" if that is unknown.
func (c *Container) ComponentScheme(port string) corev1.URIScheme {
	var secure, insecure string
	switch c.ProgramName() {
	case "kube-apiserver":
		secure, insecure = "6443", "8080"
	case "kube-controller-manager":
		secure, insecure = "10257", "10252"
	case "kube-scheduler":
		secure, insecure = "10259", "10251"
	case "kube-proxy":
		return corev1.URISchemeHTTP
	case "etcd":
		for url := range strings.SplitSeq(c.flagValue("listen-metrics-urls"), ",") {
			if scheme, address, _ := strings.Cut(url, "://"); strings.HasSuffix(address, ":"+port) {
				return corev1.URIScheme(strings.ToUpper(scheme))
			}
		}
		return ""
	default:
		return ""
	}
	if given := c.flagValue("secure-port"); given != "" {
		secure = given
	}
	switch port {
	case secure:
		return corev1.URISchemeHTTPS
	case insecure:
		return corev1.URISchemeHTTP
	}
	return ""
}
