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

// Never represents an infinite duration.
const Never time.Duration = -1

// Behavior describes how a container behaves, in addition to what its command does. The zero Behavior is that of a
// long-running server.
type Behaviour struct {
	Pulls     time.Duration // time to pull the image; 0 means that the image is already on the machine
	PullFails bool
	Missing   string        // limits PullFails to images whose name contains this text; "" means all images
	Starts    time.Duration // time to start the container; 0 means a random duration from Timing
	Ready     time.Duration // time from the start until the container passes its probes
	Healthy   time.Duration // time from the start until liveness probes begin to fail; 0 means never
	Runs      time.Duration // time from the start until the container exits by itself; 0 means never
	Exits     int           // the exit code when the container exits by itself
	Stops     time.Duration // time from SIGTERM to exit; 0 means a random duration, and Never means that SIGTERM is ignored
	RunsSet   bool
	StopsSet  bool
	Load      Load
	Serves    *images.Serves // what the container serves in addition to its image's defaults; nil if not annotated
}

// ParseBehavior parses an annotation such as "pulls=3s starts=200ms ready=5s runs=30s exits=1 stops=8s". An error names
// the invalid setting and the allowed values.
func ParseBehaviour(text string) (Behaviour, error) {
	var b Behaviour
	seen := map[string]bool{}
	for _, word := range strings.Fields(text) {
		key, value, ok := strings.Cut(word, "=")
		if !ok {
			return b, fmt.Errorf("%q: want key=value, with the keys %s", word, behaviourKeys)
		}
		if seen[key] {
			return b, fmt.Errorf("%q: %s is given twice", word, key)
		}
		seen[key] = true
		if err := b.set(key, value); err != nil {
			return b, fmt.Errorf("%q: %w", word, err)
		}
	}
	if seen["exits"] && !seen["runs"] {
		return b, fmt.Errorf("exits=%d: needs runs, the time after which it exits", b.Exits)
	}
	if b.Healthy > 0 && b.Healthy <= b.Ready {
		return b, fmt.Errorf("healthy=%s: must be longer than ready=%s", b.Healthy, b.Ready)
	}
	return b, nil
}

// failsToPull reports whether the behavior makes a pull of the image fail.
func (b *Behaviour) lacks(image string) bool {
	return b.PullFails && strings.Contains(image, b.Missing)
}

const behaviourKeys = "pulls, starts, ready, healthy, runs, exits, stops, cpu, memory, request, " + images.Keys

func (b *Behaviour) set(key, value string) (err error) {
	switch key {
	case "pulls":
		if missing, fails := strings.CutPrefix(value, "fail"); fails && (missing == "" || missing[0] == ':') {
			b.PullFails, b.Missing = true, strings.TrimPrefix(missing, ":")
			return nil
		}
		b.Pulls, err = behaviourDuration(value, "or fail, or fail:PART-OF-THE-IMAGE")
	case "cpu", "memory", "request":
		return b.Load.set(key, value)
	case "starts":
		b.Starts, err = behaviourDuration(value, "")
	case "ready":
		b.Ready, err = behaviourDuration(value, "")
	case "healthy":
		b.Healthy, err = behaviourDuration(value, "")
	case "runs":
		b.Runs, err = behaviourDuration(value, "")
		b.RunsSet = true
	case "exits":
		b.Exits, err = strconv.Atoi(value)
		if err != nil || b.Exits < 0 || b.Exits > 255 {
			return fmt.Errorf("want an exit status from 0 to 255, found %q", value)
		}
	case "stops":
		b.StopsSet = true
		if value == "never" {
			b.Stops = Never
			return nil
		}
		b.Stops, err = behaviourDuration(value, "or never")
	default:
		if b.Serves == nil {
			b.Serves = &images.Serves{}
		}
		var known bool
		known, err = b.Serves.Set(key, value)
		if !known {
			return fmt.Errorf("unknown key %q, want one of %s", key, behaviourKeys)
		}
	}
	return err
}

func behaviourDuration(value, or string) (time.Duration, error) {
	d, err := time.ParseDuration(value)
	if err != nil || d < 0 {
		if or != "" {
			or = " " + or
		}
		return 0, fmt.Errorf("want a duration such as 3s or 200ms%s, found %q", or, value)
	}
	return d, nil
}

// BehaviorOf parses a container's behavior from its pod's annotations.
func BehaviourOf(annotations map[string]string, container string) (Behaviour, error) {
	text, ok := annotations[AnnotationPrefix+container]
	if !ok {
		return Behaviour{}, nil
	}
	b, err := ParseBehaviour(text)
	if err != nil {
		return Behaviour{}, fmt.Errorf("annotation %s%s: %w", AnnotationPrefix, container, err)
	}
	return b, nil
}
