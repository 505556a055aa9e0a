package containerd

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"ksim/sim/node/containerd/images"
)

// AnnotationPrefix is the prefix of the pod annotation that describes a container's behavior. It is followed by the
// container's name.
const AnnotationPrefix = "container.ksim.dev/"

// InfiniteDuration represents an infinite duration.
const InfiniteDuration time.Duration = -1

// ContainerBehavior describes how a container behaves, in addition to what its command does. The zero value is that of a
// long-running server.
type ContainerBehavior struct {
	PullDuration        time.Duration // time to pull the image; 0 means that the image is already on the machine
	PullFails           bool
	MissingImagePattern string        // limits PullFails to images whose name contains this text; "" means all images
	StartDuration       time.Duration // time to start the container; 0 means a random duration from CRILatencies
	ReadyAfter          time.Duration // time from the start until the container passes its probes
	UnhealthyAfter      time.Duration // time from the start until liveness probes begin to fail; 0 means never
	RunDuration         time.Duration // time from the start until the container exits by itself; 0 means never
	ExitCode            int           // the exit code when the container exits by itself
	// time from SIGTERM to exit; 0 means a random duration, and InfiniteDuration means that SIGTERM is ignored
	StopDuration    time.Duration
	HasRunDuration  bool
	HasStopDuration bool
	ResourceUsage   ResourceUsage
	Needs           []ServiceDependency // the Services without which the container is not ready
	DataFile        string              // the file that holds the application's data; "" if it has none
	// what the container serves in addition to its image's defaults; nil if not annotated
	ExtraImageFeatures *images.Features
	// AssumedToWork means that the container's command, probes and hooks are not run but succeed; see Options.AssumeContainersWork.
	AssumedToWork bool
	// commandChangedByUser is set if a drill's learner has changed the container's command. A script in that command then does not act
	// as the server that this behavior describes.
	commandChangedByUser bool
}

// ParseBehavior parses an annotation such as "pulls=3s starts=200ms ready=5s runs=30s exits=1 stops=8s". An error names
// the invalid setting and the allowed values.
func ParseBehavior(text string) (ContainerBehavior, error) {
	var b ContainerBehavior
	seen := map[string]bool{}
	for word := range strings.FieldsSeq(text) {
		key, value, ok := strings.Cut(word, "=")
		if !ok {
			return b, fmt.Errorf("%q: want key=value, with the keys %s", word, behaviorAnnotationKeys)
		}
		if seen[key] {
			return b, fmt.Errorf("%q: %s is given twice", word, key)
		}
		seen[key] = true
		if err := b.parseSetting(key, value); err != nil {
			return b, fmt.Errorf("%q: %w", word, err)
		}
	}
	if seen["exits"] && !seen["runs"] {
		return b, fmt.Errorf("exits=%d: needs runs, the time after which it exits", b.ExitCode)
	}
	if b.UnhealthyAfter > 0 && b.UnhealthyAfter <= b.ReadyAfter {
		return b, fmt.Errorf("healthy=%s: must be longer than ready=%s", b.UnhealthyAfter, b.ReadyAfter)
	}
	return b, nil
}

// failsToPull reports whether the behavior makes a pull of the image fail.
func (b *ContainerBehavior) failsToPull(image string) bool {
	return b.PullFails && strings.Contains(image, b.MissingImagePattern)
}

const behaviorAnnotationKeys = "pulls, starts, ready, healthy, runs, exits, stops, cpu, memory, request, needs, data, " + images.FeatureKeys

func (b *ContainerBehavior) parseSetting(key, value string) (err error) {
	switch key {
	case "pulls":
		if missing, fails := strings.CutPrefix(value, "fail"); fails && (missing == "" || missing[0] == ':') {
			b.PullFails, b.MissingImagePattern = true, strings.TrimPrefix(missing, ":")
			return nil
		}
		b.PullDuration, err = parseBehaviorDuration(value, "or fail, or fail:PART-OF-THE-IMAGE")
	case "cpu", "memory", "request":
		return b.ResourceUsage.parseSetting(key, value)
	case "needs":
		b.Needs, err = parseDependencies(value)
	case "data":
		b.DataFile, err = parseDataFile(value)
	case "starts":
		b.StartDuration, err = parseBehaviorDuration(value, "")
	case "ready":
		b.ReadyAfter, err = parseBehaviorDuration(value, "")
	case "healthy":
		b.UnhealthyAfter, err = parseBehaviorDuration(value, "")
	case "runs":
		b.RunDuration, err = parseBehaviorDuration(value, "")
		b.HasRunDuration = true
	case "exits":
		b.ExitCode, err = strconv.Atoi(value)
		if err != nil || b.ExitCode < 0 || b.ExitCode > 255 {
			return fmt.Errorf("want an exit status from 0 to 255, found %q", value)
		}
	case "stops":
		b.HasStopDuration = true
		if value == "never" {
			b.StopDuration = InfiniteDuration
			return nil
		}
		b.StopDuration, err = parseBehaviorDuration(value, "or never")
	default:
		if b.ExtraImageFeatures == nil {
			b.ExtraImageFeatures = &images.Features{}
		}
		var known bool
		known, err = b.ExtraImageFeatures.ParseSetting(key, value)
		if !known {
			return fmt.Errorf("unknown key %q, want one of %s", key, behaviorAnnotationKeys)
		}
	}
	return err
}

func parseBehaviorDuration(value, alternatives string) (time.Duration, error) {
	d, err := time.ParseDuration(value)
	if err != nil || d < 0 {
		if alternatives != "" {
			alternatives = " " + alternatives
		}
		return 0, fmt.Errorf("want a duration such as 3s or 200ms%s, found %q", alternatives, value)
	}
	return d, nil
}

// BehaviorOf parses a container's behavior from its pod's annotations.
func BehaviorOf(annotations map[string]string, container string) (ContainerBehavior, error) {
	text, ok := annotations[AnnotationPrefix+container]
	if !ok {
		return ContainerBehavior{}, nil
	}
	b, err := ParseBehavior(text)
	if err != nil {
		return ContainerBehavior{}, fmt.Errorf("annotation %s%s: %w", AnnotationPrefix, container, err)
	}
	return b, nil
}
