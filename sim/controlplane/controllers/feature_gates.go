package controllers

import (
	"strconv"
	"strings"

	"ksim/sim/api"
)

// featureGates is the value of --feature-gates (component-base featuregate/feature_gate.go, v0.36). Only the gates
// modeled for the release take effect.
type featureGates struct {
	values map[string]*bool
}

// newFeatureGates binds the modeled gates of a release to the Release fields that they control.
func newFeatureGates(release *api.Release) *featureGates {
	g := &featureGates{values: map[string]*bool{}}
	for _, gate := range [...]struct {
		name         string
		first, last  int // range of minor releases in which the gate can be set (pkg/features/kube_features.go)
		releaseField *bool
	}{
		{"TaintBasedEvictions", 11, 17, &release.TaintBasedEvictions},
		{"NodeDisruptionExclusion", 16, 20, &release.DisruptionExclusionLabel},
		{"LegacyNodeRoleBehavior", 16, 20, &release.ZoneHealthIgnoresMasterNames},
		{"NodeOutOfServiceVolumeDetach", 24, 27, &release.OutOfServiceTaint},
		{"ControllerManagerReleaseLeaderElectionLockOnExit", 36, api.NewestMinor, &release.ManagerReleasesLock},
	} {
		if gate.first <= release.Minor && release.Minor <= gate.last {
			g.values[gate.name] = gate.releaseField
		}
	}
	return g
}

func (g *featureGates) String() string { return "" }
func (g *featureGates) Type() string   { return "mapStringBool" }

// Set applies a list such as "Name=true,Other=false". controlplane.Flags validates it.
func (g *featureGates) Set(text string) error {
	for pair := range strings.SplitSeq(text, ",") {
		name, value, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(pair), "kube:"), "=")
		on, err := strconv.ParseBool(strings.TrimSpace(value))
		if releaseField := g.values[strings.TrimSpace(name)]; releaseField != nil && err == nil {
			*releaseField = on
		}
	}
	return nil
}
