package kubectl

import (
	"encoding/json"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/version"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
)

// Models kubectl version and cluster-info (pkg/cmd/version, pkg/cmd/clusterinfo, v0.36).

// versionReport is the output of kubectl version.
type versionReport struct {
	ClientVersion    *version.Info `json:"clientVersion,omitempty"`
	KustomizeVersion string        `json:"kustomizeVersion,omitempty"`
	ServerVersion    *version.Info `json:"serverVersion,omitempty"`
}

func runVersion(k *kubectl, args []string) error {
	format := k.stringFlag("output")
	switch {
	case len(args) > 0:
		return usageErrorf("extra arguments: %v", args)
	case format != "" && format != "yaml" && format != "json":
		return usageErrorf("--output must be 'yaml' or 'json'")
	}
	all := versionReport{ClientVersion: k.clientVersion(), KustomizeVersion: k.clientRelease().Kubectl.KustomizeVersion}
	var failure error
	if !k.boolFlag("client") {
		all.ServerVersion, failure = k.serverVersion()
	}
	switch format {
	case "yaml":
		text, err := yaml.Marshal(&all)
		if err != nil {
			return err
		}
		k.Printf("%s\n", text)
	case "json":
		text, err := json.MarshalIndent(&all, "", "  ")
		if err != nil {
			return err
		}
		k.Printf("%s\n", text)
	default:
		k.printVersions(&all)
	}
	if all.ServerVersion != nil {
		k.warnOfSkew(all.ServerVersion.Minor)
	}
	return failure
}

// printVersions prints the versions in human-readable form. Before v1.28 it prints whole structs, unless --short is
// given.
func (k *kubectl) printVersions(all *versionReport) {
	line := func(v *version.Info) string {
		if k.clientRelease().Kubectl.ShortVersion || k.boolFlag("short") {
			return v.GitVersion
		}
		return fmt.Sprintf("%#v", *v)
	}
	if k.clientRelease().Kubectl.LongVersionWarning && !k.boolFlag("short") {
		k.Failf(0, "WARNING: This version information is deprecated and will be replaced with the output from kubectl "+
			"version --short.  Use --output=yaml|json to get the full version.")
	}
	k.Printf("Client Version: %s\n", line(all.ClientVersion))
	if all.KustomizeVersion != "" {
		k.Printf("Kustomize Version: %s\n", all.KustomizeVersion)
	}
	if all.ServerVersion != nil {
		k.Printf("Server Version: %s\n", line(all.ServerVersion))
	}
}

func (k *kubectl) clientVersion() *version.Info {
	return &version.Info{Major: "1", Minor: fmt.Sprint(k.clientMinor()), GitVersion: k.clientRelease().Version(),
		GitCommit: "$Format:%H$",
		BuildDate: "1970-01-01T00:00:00Z", GoVersion: "go1.26.8", Compiler: "gc", Platform: "linux/amd64"}
}

func (k *kubectl) serverVersion() (*version.Info, error) {
	resp, err := k.sendRequest(&api.Request{Verb: api.Get, Path: "/version"})
	if err != nil {
		return nil, err
	}
	info := &version.Info{}
	return info, json.Unmarshal([]byte(resp.Body), info)
}

// warnOfSkew prints a warning if client and server are more than one minor release apart
// (pkg/cmd/version/skew_warning.go).
func (k *kubectl) warnOfSkew(server string) {
	var minor int
	_, err := fmt.Sscan(strings.TrimSuffix(server, "+"), &minor)
	if err != nil || max(minor-k.clientMinor(), k.clientMinor()-minor) < 2 {
		return
	}
	title := k.clientRelease().Kubectl.SkewWarningPrefix
	k.Failf(0, "%s: version difference between client (1.%d) and server (1.%d) exceeds the supported minor version skew "+
		"of +/-1", title, k.clientMinor(), minor)
}

func runClusterInfo(k *kubectl, _ []string) error {
	namespace := k.stringFlag("namespace")
	if namespace == "" {
		namespace = metav1.NamespaceSystem
	}
	resp, err := k.sendRequest(&api.Request{Verb: api.List, Resource: api.Services, Namespace: namespace,
		LabelSelector: labels.SelectorFromSet(labels.Set{"kubernetes.io/cluster-service": "true"})})
	if err == nil {
		k.Printf("%s is running at %s\n", k.clientRelease().Kubectl.ControlPlaneTitle, k.server)
		for _, obj := range resp.Items {
			k.Printf("%s\n", k.clusterInfoServiceLine(obj.(*corev1.Service)))
		}
	}
	k.Printf("\nTo further debug and diagnose cluster problems, use 'kubectl cluster-info dump'.\n")
	return err
}

// clusterInfoServiceLine returns the cluster-info line with the API server proxy URL of a cluster service.
func (k *kubectl) clusterInfoServiceLine(s *corev1.Service) string {
	name, shown := s.Name, s.Labels["kubernetes.io/name"]
	if len(s.Spec.Ports) > 0 {
		port := s.Spec.Ports[0]
		if port.Name == "https" || port.Port == 443 {
			name = "https:" + name + ":" + port.Name
		} else if port.Name != "" {
			name += ":" + port.Name
		}
	}
	if shown == "" {
		shown = s.Name
	}
	return fmt.Sprintf("%s is running at %s/api/v1/namespaces/%s/services/%s/proxy", shown, k.server, s.Namespace, name)
}
