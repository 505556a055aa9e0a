package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim/cluster/spec"
	"ksim/sim/lb/balancer"
)

// Names of components and flags that several settings refer to.
const (
	apiServer         = "kube-apiserver"
	controllerManager = "kube-controller-manager"
	kubeScheduler     = "kube-scheduler"

	unreachableTolerationFlag = "default-unreachable-toleration-seconds"
	notReadyTolerationFlag    = "default-not-ready-toleration-seconds"
	podEvictionTimeoutFlag    = "pod-eviction-timeout"
	leaseDurationFlag         = "leader-elect-lease-duration"
	renewDeadlineFlag         = "leader-elect-renew-deadline"
	retryPeriodFlag           = "leader-elect-retry-period"
)

// namedSetting is a setting that reports mention by name but that is neither a flag nor a top-level cluster field.
type namedSetting struct {
	name        string
	description string
	// apply sets the flags or fields that implement the setting. It returns an error if the setting cannot be changed.
	apply func(e *clusterEditor, value string) error
	// currentValue returns the setting's value in a scenario, in --set syntax. It is nil if the setting cannot be changed.
	currentValue func(s *Scenario) string
}

func namedSettings() []namedSetting {
	return []namedSetting{
		{
			name: "tolerationSeconds",
			description: `how long pods stay on a NotReady node, unless they have a toleration of their own (once called the ` +
				`"pod eviction timeout")`,
			apply:        (*clusterEditor).setTolerationSeconds,
			currentValue: func(s *Scenario) string { return s.flagValue(apiServer, unreachableTolerationFlag) },
		},
		{
			name:        "leaseDurationSeconds",
			description: "how long a standby waits for an unresponsive leader before it takes over (--" + leaseDurationFlag + ")",
			apply: func(e *clusterEditor, value string) error {
				return e.setLeaderElectionTiming(leaseDurationFlag, "duration", value)
			},
			currentValue: func(s *Scenario) string {
				lease, _ := time.ParseDuration(s.flagValue(controllerManager, leaseDurationFlag))
				return strconv.Itoa(int(lease / time.Second))
			},
		},
		{
			name:        "renewDeadline",
			description: "how long a leader tries to renew its Lease before it stops (--" + renewDeadlineFlag + ")",
			apply: func(e *clusterEditor, value string) error {
				return e.setLeaderElectionTiming(renewDeadlineFlag, "renewDeadline", value)
			},
			currentValue: func(s *Scenario) string { return s.flagValue(controllerManager, renewDeadlineFlag) },
		},
		{
			name:        "StartLimitBurst",
			description: "how often systemd starts a failing service within 10 s before it gives up",
			apply: func(e *clusterEditor, value string) error {
				e.applyUserOverride(value, "startLimitBurst")
				return nil
			},
			currentValue: func(s *Scenario) string { return strconv.Itoa(cmp.Or(s.Spec.SystemdStartLimitBurst, 5)) },
		},
		balancerSetting("inter", "inter", "time between two health checks of an API server",
			func(lb *spec.LoadBalancer) any { return FormatDuration(lb.Inter) }),
		balancerSetting("fall", "fall", "how many health checks in a row must fail before an API server counts as down",
			func(lb *spec.LoadBalancer) any { return cmp.Or(lb.CheckScript.Fall, lb.Fall) }),
		balancerSetting("rise", "rise", "how many health checks in a row must pass before an API server counts as up",
			func(lb *spec.LoadBalancer) any { return cmp.Or(lb.CheckScript.Rise, lb.Rise) }),
		balancerSetting("advert_int", "advertInt", "seconds between keepalived's VRRP advertisements; a backup takes "+
			"over after three are missed",
			func(lb *spec.LoadBalancer) any { return int(cmp.Or(lb.AdvertInt, time.Second) / time.Second) }),
		balancerSetting("priority", "priority", "keepalived's priority on the first machine; the others have lower ones",
			func(lb *spec.LoadBalancer) any { return lb.HighestVRRPPriority() }),
		balancerSetting("hairpin", "hairpin", "what happens when a node calls its own cloud load balancer: works, fails, "+
			"itself", func(lb *spec.LoadBalancer) any { return lb.Hairpin }),
		balancerSetting("fail_timeout", "failTimeout", "how long nginx skips an API server after a failed connection",
			func(lb *spec.LoadBalancer) any {
				return FormatDuration(cmp.Or(lb.FailTimeout, balancer.DefaultFailTimeout))
			}),
		balancerSetting("ttl", "ttl", "how long clients cache the addresses of the API",
			func(lb *spec.LoadBalancer) any { return FormatDuration(lb.TTL) }),
		readOnlySetting("maxWaitForUnmountDuration", "these 6 minutes are a constant in kube-controller-manager, which no "+
			"flag changes; the taint node.kubernetes.io/out-of-service ends the wait (ksim run out-of-service)"),
		readOnlySetting("podInitialBackoffSeconds", noSchedulerFlagMessage),
		readOnlySetting("podMaxBackoffSeconds", noSchedulerFlagMessage),
		readOnlySetting("progressDeadlineSeconds", "it is a field of each Deployment, so change it in the manifest"),
	}
}

const noSchedulerFlagMessage = "the scheduler has no flag for it; a step must write a KubeSchedulerConfiguration file " +
	"and start the scheduler with --config"

// findNamedSetting returns the setting with the given name, or nil.
func findNamedSetting(name string) *namedSetting {
	all := namedSettings()
	if i := slices.IndexFunc(all, func(s namedSetting) bool { return s.name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// readOnlySetting returns a named setting that --set refuses to change, citing the given reason.
func readOnlySetting(name, reason string) namedSetting {
	return namedSetting{
		name:        name,
		description: reason,
		apply:       func(*clusterEditor, string) error { return errors.New("this cannot be set: " + reason) },
	}
}

// balancerSetting returns a named setting for a field of the loadBalancer section. name is the setting's name in the
// load balancer's own configuration file.
func balancerSetting(name, field, description string, current func(*spec.LoadBalancer) any) namedSetting {
	return namedSetting{
		name:        name,
		description: description,
		apply:       func(e *clusterEditor, value string) error { return e.setBalancerField(field, value) },
		currentValue: func(s *Scenario) string {
			if s.Spec.LoadBalancer == nil {
				return ""
			}
			return fmt.Sprint(current(s.Spec.LoadBalancer))
		},
	}
}

// parseSeconds parses a duration given either as a number of seconds (60) or with a unit (1m).
func parseSeconds(value string) (time.Duration, error) {
	if _, err := strconv.Atoi(value); err == nil {
		value += "s"
	}
	d, err := time.ParseDuration(value)
	if err != nil || d < 0 {
		return 0, errors.New("want a number of seconds, such as 60, or a time, such as 1m")
	}
	return d, nil
}

// setTolerationSeconds sets the default tolerations that the API server adds to pods for the not-ready and unreachable
// taints.
func (e *clusterEditor) setTolerationSeconds(value string) error {
	d, err := parseSeconds(value)
	if err != nil {
		return err
	}
	if d%time.Second != 0 {
		return errors.New("want whole seconds")
	}
	seconds := strconv.FormatInt(int64(d/time.Second), 10)
	e.applyUserOverride(seconds, "flags", apiServer, unreachableTolerationFlag)
	e.applyUserOverride(seconds, "flags", apiServer, notReadyTolerationFlag)
	e.noteAdjustment("tolerationSeconds applies to pods without a toleration of their own. It sets --%s and --%s on %s.",
		unreachableTolerationFlag, notReadyTolerationFlag, apiServer)
	return nil
}

// setLeaderElectionTiming sets a leader election timing for every component that elects a leader: the controller manager, the
// scheduler and kube-vip.
func (e *clusterEditor) setLeaderElectionTiming(flag, kubeVIPField, value string) error {
	d, err := parseSeconds(value)
	if err != nil {
		return err
	}
	e.applyUserOverride(FormatDuration(d), "flags", controllerManager, flag)
	e.applyUserOverride(FormatDuration(d), "flags", kubeScheduler, flag)
	e.noteAdjustment("--%s is set on %s and %s.", flag, controllerManager, kubeScheduler)
	if e.balancerKind() == spec.BalancerKubeVIP {
		e.applyUserOverride(FormatDuration(d), "loadBalancer", "lease", kubeVIPField)
		e.noteAdjustment("kube-vip's leader election gets the same %s.", kubeVIPField)
	}
	return nil
}

// setBalancerField sets a field of the loadBalancer section. Validation later checks whether the field applies to that
// kind of load balancer.
func (e *clusterEditor) setBalancerField(field, value string) error {
	if err := e.requireBalancer(); err != nil {
		return err
	}
	if field == "advertInt" || field == "failTimeout" {
		d, err := parseSeconds(value)
		if err != nil {
			return err
		}
		value = FormatDuration(d)
	}
	e.applyUserOverride(value, "loadBalancer", field)
	if (field == "fall" || field == "rise") && e.balancerKind() == spec.BalancerKeepalived {
		e.applyUserOverride(value, "loadBalancer", "script", field)
		e.noteAdjustment("%s is set for haproxy's health checks and for keepalived's check script.", field)
	}
	return nil
}

// timeoutSetting is a duration in the cluster section that must stay consistent with related durations.
type timeoutSetting struct {
	label      string   // the name shown in messages to the user
	path       []string // path of the field in the cluster section
	value      time.Duration
	overridden bool // true if the user set the value, so it must not be adjusted
}

// adjustConflictingTimeouts adjusts durations that conflict with one that the user has overridden. Otherwise a component would
// refuse to start: for example, an 8s lease is incompatible with the default 10s renew deadline. It returns an error if no
// adjustment can make the user's value valid.
func (e *clusterEditor) adjustConflictingTimeouts(named []Param) error {
	given := func(names ...string) bool {
		return slices.ContainsFunc(named, func(p Param) bool { return slices.Contains(names, p.Name) })
	}
	read := func(label string, byDefault time.Duration, givenByName bool, path ...string) *timeoutSetting {
		t := &timeoutSetting{label: label, path: path, value: byDefault}
		t.overridden = givenByName || e.isOverridden(strings.Join(path, "."))
		if d, err := time.ParseDuration(e.scalarAtPath(path...)); err == nil {
			t.value = d
		}
		return t
	}

	// These are the client-go leader election defaults in all releases. kube-vip uses the same values.
	const lease, renew, retry = 15 * time.Second, 10 * time.Second, 2 * time.Second
	leaseGiven := given("leaseDurationSeconds", leaseDurationFlag)
	renewGiven := given("renewDeadline", renewDeadlineFlag)
	if leaseGiven || renewGiven || given(retryPeriodFlag) {
		for _, component := range []string{controllerManager, kubeScheduler} {
			e.adoptFlagsOfCopy(component, leaseDurationFlag, renewDeadlineFlag, retryPeriodFlag)
			e.adjustLeaderElectionTimings(100*time.Millisecond,
				read("--"+leaseDurationFlag, lease, leaseGiven, "flags", component, leaseDurationFlag),
				read("--"+renewDeadlineFlag, renew, renewGiven, "flags", component, renewDeadlineFlag),
				read("--"+retryPeriodFlag, retry, given(retryPeriodFlag), "flags", component, retryPeriodFlag))
		}
	}
	if given("leaseDurationSeconds", "renewDeadline") && e.balancerKind() == spec.BalancerKubeVIP {
		e.adjustLeaderElectionTimings(time.Second,
			read("kube-vip's lease duration", lease, given("leaseDurationSeconds"), "loadBalancer", "lease", "duration"),
			read("kube-vip's renew deadline", renew, given("renewDeadline"), "loadBalancer", "lease", "renewDeadline"),
			read("kube-vip's retry period", retry, false, "loadBalancer", "lease", "retryPeriod"))
	}
	if given("election-timeout") != given("heartbeat-interval") {
		e.adoptFlagsOfCopy("etcd", "election-timeout", "heartbeat-interval")
		return e.adjustRaftTimings(given("election-timeout"))
	}
	return nil
}

// adjustLeaderElectionTimings adjusts leader election timings to satisfy client-go's constraint: lease duration > renew deadline >
// 1.2 * retry period. It keeps the default ratio of 15:10:2 where it can, and rounds down to multiples of unit.
func (e *clusterEditor) adjustLeaderElectionTimings(unit time.Duration, lease, renew, retry *timeoutSetting) {
	change := func(t *timeoutSetting, value time.Duration, why string) {
		if t.overridden {
			return
		}
		t.value = max(value.Truncate(unit), unit)
		e.setAtPath(FormatDuration(t.value), t.path...)
		e.noteAdjustment("%s becomes %s, because %s.", t.label, FormatDuration(t.value), why)
	}
	retryTooLong := func() bool { return renew.value*10 <= retry.value*12 }

	switch {
	case retry.overridden && lease.overridden && (retryTooLong() || lease.value <= renew.value):
		value := (lease.value * 2 / 3).Truncate(unit)
		if lowerBound := retry.value * 12 / 10; value <= lowerBound {
			value = (lowerBound + lease.value) / 2
		}
		change(renew, value, "it must be longer than 1.2 times the retry period, and shorter than the lease")
	case retry.overridden && retryTooLong():
		change(renew, 5*retry.value, "it must be longer than 1.2 times the retry period")
	}
	if lease.value <= renew.value {
		if lease.overridden {
			change(renew, lease.value*2/3, "it must be shorter than the lease")
		} else {
			change(lease, renew.value*3/2, "it must be longer than the renew deadline")
		}
	}
	if retryTooLong() {
		change(retry, renew.value/5, "the renew deadline must be longer than 1.2 times the retry period")
	}
}

// adjustRaftTimings adjusts etcd's timings so that the election timeout is at least five heartbeat intervals, as etcd requires.
// It keeps the default ratio of 10:1, unless that would exceed the longest election timeout that etcd accepts. It returns an error
// if the given value is so extreme that the other one has no valid value.
func (e *clusterEditor) adjustRaftTimings(timeoutGiven bool) error {
	timeout, err := strconv.Atoi(cmp.Or(e.scalarAtPath("flags", "etcd", "election-timeout"), "1000"))
	if err != nil {
		return nil // An invalid number is reported when the flags are validated.
	}
	heartbeat, err := strconv.Atoi(cmp.Or(e.scalarAtPath("flags", "etcd", "heartbeat-interval"), "100"))
	if err != nil || timeout >= 5*heartbeat {
		return nil
	}
	const maxElectionTimeout = 50000 // milliseconds (maxElectionMs in server/embed/config.go)
	switch {
	case timeoutGiven && timeout < 5:
		return fmt.Errorf("--set election-timeout: %d ms is too short; want at least 5 ms, which is five heartbeats of 1 ms", timeout)
	case !timeoutGiven && 5*heartbeat > maxElectionTimeout:
		return fmt.Errorf("--set heartbeat-interval: %d ms is too long; want at most %d ms, because etcd's election timeout "+
			"must be at least five heartbeats and at most %d ms", heartbeat, maxElectionTimeout/5, maxElectionTimeout)
	}
	flag, value := "election-timeout", min(10*heartbeat, maxElectionTimeout)
	if timeoutGiven {
		flag, value = "heartbeat-interval", max(timeout/10, 1)
	}
	if !e.isOverridden("flags.etcd." + flag) {
		e.setAtPath(strconv.Itoa(value), "flags", "etcd", flag)
		e.noteAdjustment("etcd's --%s becomes %d ms, because the election timeout must be at least five heartbeats.", flag, value)
	}
	return nil
}
