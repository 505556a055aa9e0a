package cluster

import (
	"regexp"
	"slices"
	"strings"

	"ksim/sim/userland/spelling"
)

// Models which container images exist: all of them, except Kubernetes images of unknown releases or with misspelled names, and tags that
// nginx and the Kubernetes Basics sample never had. Leaves out: registries, and any other nonexistent images.

// The registries of the official Kubernetes images.
const (
	imageRegistry    = "registry.k8s.io/"
	oldImageRegistry = "k8s.gcr.io/" // used up to v1.24
)

// nginxTagPattern matches the tags of the official nginx image (hub.docker.com/_/nginx): a version, a branch or a base image.
// It does not match nginx:1.161, the deliberate typo in the Kubernetes Deployment documentation.
var nginxTagPattern = regexp.MustCompile(`^(v?\d+(\.\d{1,2}){0,2}|latest|stable|mainline|alpine(3\.\d+)?|perl|otel|` +
	`stretch|buster|bullseye|bookworm|trixie)(-[a-z0-9.-]+)?$`)

// nonexistentNginxVersionPattern matches versions that nginx, at two per year, will not reach for decades. Exercises use them as
// invalid tags.
var nonexistentNginxVersionPattern = regexp.MustCompile(`^1\.[6-9]\d\b`)

// isMissingImage reports whether an image does not exist in any registry.
func isMissingImage(image string) bool {
	for _, registry := range []string{imageRegistry, oldImageRegistry} {
		if name, ok := strings.CutPrefix(image, registry); ok && isComponentImage(name) {
			return releaseOfImage(image) == nil
		}
	}
	if isMisspelledComponentImage(image) {
		return true
	}
	if strings.Contains(image, "@") {
		return false
	}
	// the Kubernetes Basics tutorial updates to v10 to demonstrate a failed pull
	if _, tag, ok := strings.Cut(image, "/kubernetes-bootcamp:"); ok {
		return tag != "v1" && tag != "v2"
	}
	name := strings.TrimPrefix(strings.TrimPrefix(image, "docker.io/"), "library/")
	tag, ok := strings.CutPrefix(name, "nginx:")
	return ok && (!nginxTagPattern.MatchString(tag) || nonexistentNginxVersionPattern.MatchString(tag))
}

// isComponentImage reports whether an image name, without its registry, belongs to a Kubernetes component. Up to v1.11,
// these names end in the CPU architecture.
func isComponentImage(image string) bool {
	name, _, _ := strings.Cut(image, ":")
	name, _, _ = strings.Cut(name, "@")
	return slices.Contains(componentImageNames, strings.TrimSuffix(name, "-amd64"))
}

var componentImageNames = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", kubeProxyProgram}

// isMisspelledComponentImage reports whether an image differs from an official one of a Kubernetes component by a typo in its registry or
// name. Exercises break static pods in this way.
func isMisspelledComponentImage(image string) bool {
	const maxTypos = 2 // A heuristic: enough for two swapped letters, but too few to reach another real image or a mirror.
	repository, _, _ := strings.Cut(image, ":")
	for _, name := range componentImageNames {
		for _, registry := range []string{imageRegistry, oldImageRegistry} {
			if typos := spelling.EditDistance(repository, registry+name); typos > 0 && typos <= maxTypos {
				return true
			}
		}
	}
	return false
}
