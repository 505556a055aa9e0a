package plugins

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	fwk "ksim/sim/controlplane/scheduler/framework"
)

// ImageLocality prefers nodes that already have the pod's images, weighted by image size and by how many nodes have
// them.
//
// Models kube-scheduler's ImageLocality plugin (pkg/scheduler/framework/plugins/imagelocality, v1.36). Leaves out:
// image volumes.
type ImageLocality struct {
	fwk.Handle
	features *fwk.Features
}

const (
	// The range of total image sizes that maps to the range of scores (image_locality.go minThreshold,
	// maxContainerThreshold).
	imageThresholdMin = 23 << 20
	imageThresholdMax = 1000 << 20
)

var statusSkipImageLocality = fwk.NewStatus(fwk.Skip, imageLocalityPluginName)

// Name implements fwk.Plugin.
func (pl ImageLocality) Name() string { return imageLocalityPluginName }

// PreScore skips the plugin if no node has any of the pod's images.
func (pl ImageLocality) PreScore(_ *fwk.CycleState, pod *fwk.PodInfo, _ []*fwk.NodeInfo) *fwk.Status {
	spec := &pod.Pod.Spec
	for _, containers := range [...][]corev1.Container{spec.InitContainers, spec.Containers} {
		for i := range containers {
			if pl.CountNodesWithImage(normalizedImageName(containers[i].Image)) > 0 {
				return nil
			}
		}
	}
	return statusSkipImageLocality
}

// Score implements fwk.ScorePlugin.
func (pl ImageLocality) Score(_ *fwk.CycleState, pod *fwk.PodInfo, node *fwk.NodeInfo) int64 {
	spec := &pod.Pod.Spec
	sum, images := int64(0), int64(len(spec.Containers))
	for i := range spec.Containers {
		sum += pl.scaledImageSize(spec.Containers[i].Image, node)
	}
	if pl.features.ScoreInitContainerImages {
		images += int64(len(spec.InitContainers))
		for i := range spec.InitContainers {
			sum += pl.scaledImageSize(spec.InitContainers[i].Image, node)
		}
	}
	if pl.features.IgnoreImageNodeCount {
		return legacyImageSizeScore(sum)
	}
	most := int64(imageThresholdMax)
	if pl.features.ImageThresholdPerContainer {
		most *= images
	}
	sum = min(max(sum, imageThresholdMin), most)
	return pl.features.MaxNodeScore * (sum - imageThresholdMin) / (most - imageThresholdMin)
}

// legacyImageSizeScore returns the v1.11 score for a total image size (v1.11 algorithm/priorities/image_locality.go
// calculateScoreFromSize).
func legacyImageSizeScore(sum int64) int64 {
	switch {
	case sum < imageThresholdMin:
		return 0
	case sum >= imageThresholdMax:
		return 10
	}
	return 10*(sum-imageThresholdMin)/(imageThresholdMax-imageThresholdMin) + 1
}

// normalizedImageName adds the :latest tag to an untagged image, to match the names that nodes report.
func normalizedImageName(image string) string {
	if strings.LastIndex(image, ":") <= strings.LastIndex(image, "/") {
		image += ":latest"
	}
	return image
}

// scaledImageSize returns the image's size on node, scaled by the fraction of nodes that have it, so that pods do not pile
// up on a few nodes.
func (pl ImageLocality) scaledImageSize(image string, node *fwk.NodeInfo) int64 {
	image = normalizedImageName(image)
	size, has := node.Images[image]
	if !has {
		return 0
	}
	if pl.features.IgnoreImageNodeCount {
		return size
	}
	return size * int64(pl.CountNodesWithImage(image)) / int64(len(pl.Nodes()))
}
