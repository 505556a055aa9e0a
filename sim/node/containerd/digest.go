package containerd

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// ImageDigestReference returns the name by digest of an image, as in a container's imageID. Real digests are hashes of
// the content; ksim hashes the name instead.
func (r *Runtime) ImageDigestReference(image string) string {
	type key struct{}
	known := r.kernel.Singleton(key{}, func() any { return map[string]string{} }).(map[string]string)
	if reference := known[image]; reference != "" {
		return reference
	}
	repository, tag, digest := SplitImage(image)
	if digest == "" {
		sum := sha256.Sum256([]byte(repository + ":" + tag))
		digest = "sha256:" + hex.EncodeToString(sum[:])
		registry := r.options.Registry
		if registry.tagsByDigest == nil {
			registry.tagsByDigest = map[string]string{}
		}
		registry.tagsByDigest[digest] = tag
	}
	known[image] = repository + "@" + digest
	return known[image]
}

// SplitImage returns the parts of an image's name, with the defaults that containerd adds: the registry docker.io and the tag latest.
// digest is "" unless the name has one.
func SplitImage(image string) (repository, tag, digest string) {
	name, digest, _ := strings.Cut(image, "@")
	repository, tag = name, "latest"
	if colon := strings.LastIndexByte(name, ':'); colon > strings.LastIndexByte(name, '/') {
		repository, tag = name[:colon], name[colon+1:]
	}
	switch host, _, hasPath := strings.Cut(repository, "/"); {
	case !hasPath:
		repository = "docker.io/library/" + repository
	case !strings.ContainsAny(host, ".:") && host != "localhost":
		repository = "docker.io/" + repository
	}
	return repository, tag, digest
}

// FullImageName returns the name under which containerd stores an image, such as docker.io/library/nginx:latest for nginx.
func FullImageName(image string) string {
	repository, tag, digest := SplitImage(image)
	if digest != "" {
		return repository + "@" + digest
	}
	return repository + ":" + tag
}

// imageTag returns the tag of the container's image. For an image given by digest, it returns the tag from which
// ImageDigestReference derived that digest.
func (c *Container) imageTag() string {
	_, digest, _ := strings.Cut(c.Image, "@")
	return cmp.Or(c.runtime.options.Registry.tagsByDigest[digest], c.image.Tag)
}
