package scheduler

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models kube-scheduler's --config (kube-scheduler/config/v1, pkg/scheduler/apis/config/validation, v1.36). Leaves out:
// validating plugins and extenders, which give a notice, and the fields that only versions before v1 have.

// configuration is a KubeSchedulerConfiguration file.
type configuration struct {
	metav1.TypeMeta  `json:",inline"`
	Parallelism      *int32                        `json:"parallelism"`
	ClientConnection controlplane.ClientConnection `json:"clientConnection"`
	LeaderElection   struct {
		LeaderElect       *bool           `json:"leaderElect"`
		LeaseDuration     metav1.Duration `json:"leaseDuration"`
		RenewDeadline     metav1.Duration `json:"renewDeadline"`
		RetryPeriod       metav1.Duration `json:"retryPeriod"`
		ResourceLock      string          `json:"resourceLock"`
		ResourceName      string          `json:"resourceName"`
		ResourceNamespace string          `json:"resourceNamespace"`
	} `json:"leaderElection"`
	EnableProfiling           *bool  `json:"enableProfiling"`
	EnableContentionProfiling *bool  `json:"enableContentionProfiling"`
	PercentageOfNodesToScore  *int32 `json:"percentageOfNodesToScore"`
	PodInitialBackoffSeconds  *int64 `json:"podInitialBackoffSeconds"`
	PodMaxBackoffSeconds      *int64 `json:"podMaxBackoffSeconds"`
	Profiles                  []struct {
		SchedulerName            string           `json:"schedulerName,omitempty"`
		PercentageOfNodesToScore *int32           `json:"percentageOfNodesToScore,omitempty"`
		Plugins                  map[string]any   `json:"plugins,omitempty"`
		PluginConfig             []map[string]any `json:"pluginConfig,omitempty"`
	} `json:"profiles"`
	Extenders             []json.RawMessage `json:"extenders"`
	DelayCacheUntilActive bool              `json:"delayCacheUntilActive"`
}

// configurationVersions has the first and last minor release that reads each version of the file.
var configurationVersions = map[string][2]int{
	"componentconfig/v1alpha1":             {0, 11},
	"kubescheduler.config.k8s.io/v1alpha1": {12, 18},
	"kubescheduler.config.k8s.io/v1alpha2": {18, 18},
	"kubescheduler.config.k8s.io/v1beta1":  {19, 22},
	"kubescheduler.config.k8s.io/v1beta2":  {22, 27},
	"kubescheduler.config.k8s.io/v1beta3":  {23, 28},
	"kubescheduler.config.k8s.io/v1":       {25, api.NewestMinor},
}

var configurationSchema = &controlplane.ConfigSchema{
	Program: "kube-scheduler",
	ModeledFields: []string{"clientConnection.kubeconfig", "clientConnection.qps", "clientConnection.burst", "leaderElection.leaderElect",
		"leaderElection.leaseDuration", "leaderElection.renewDeadline", "leaderElection.retryPeriod", "leaderElection.resourceLock",
		"leaderElection.resourceName", "leaderElection.resourceNamespace", "percentageOfNodesToScore", "podInitialBackoffSeconds",
		"podMaxBackoffSeconds"},
	Defaults: map[string]string{"parallelism": "16", "enableProfiling": "true", "enableContentionProfiling": "true",
		"clientConnection.contentType": "application/vnd.kubernetes.protobuf", "podInitialBackoffSeconds": "1", "podMaxBackoffSeconds": "10"},
	Assumed: map[string][]string{"profiles": {"", "{}", `{"schedulerName":"default-scheduler"}`}},
	Rules: []controlplane.Rule{
		controlplane.RequireBetween("clientConnection.burst", "0", "", "clientConnection.burst: Invalid value: {}: must be non-negative"),
		controlplane.RequireBetween("parallelism", "1", "", "parallelism: Invalid value: {}: should be an integer value greater than zero"),
		controlplane.RequireBetween("percentageOfNodesToScore", "0", "100",
			"percentageOfNodesToScore: Invalid value: {}: not in valid range [0-100]"),
		controlplane.RequireBetween("podInitialBackoffSeconds", "1", "", "podInitialBackoffSeconds: Invalid value: {}: must be greater than 0"),
		controlplane.RejectIf("podMaxBackoffSeconds podInitialBackoffSeconds",
			"podMaxBackoffSeconds: Invalid value: {}: must be greater than or equal to PodInitialBackoffSeconds",
			func(s controlplane.Settings) bool { return s.Less("podMaxBackoffSeconds", "podInitialBackoffSeconds") }),
	},
}

// readConfiguration applies the file that --config names. As upstream, only the flags for leader election override it,
// and even --kubeconfig is ignored.
func (f *flags) readConfiguration(p *hardware.Process, set *controlplane.Flags, release *api.Release) error {
	text, err := p.ReadFile(f.configFile)
	if err != nil {
		return err
	}
	var c configuration
	strictErr, err := controlplane.DecodeConfig(text, "KubeSchedulerConfiguration", &c)
	if err != nil {
		return err
	}
	if minors, ok := configurationVersions[c.APIVersion]; !ok || release.Minor < minors[0] || release.Minor > minors[1] {
		return fmt.Errorf("no kind %q is registered for version %q", c.Kind, c.APIVersion)
	}
	if strictErr != nil {
		if c.APIVersion == "kubescheduler.config.k8s.io/v1" {
			return strictErr
		}
		p.ReportUnmodeled("a field of kube-scheduler's configuration has no effect ("+strictErr.Error()+")",
			"a real kube-scheduler acts on it or refuses to start")
	}
	config := configurationSchema.NewConfig(&c)
	if err := config.Validate(); err != nil {
		return err
	}
	controlplane.ReportUnmodeled(p, config.Unmodeled(nil))
	f.applyConfiguration(&c, set, newFlags(release))
	controlplane.ReportUnmodeled(p,
		controlplane.ClampToMinPeriod("kube-scheduler configuration field leaderElection.retryPeriod", &f.leaderElection.RetryPeriod))
	return nil
}

func (f *flags) applyConfiguration(c *configuration, set *controlplane.Flags, defaults *flags) {
	f.Options = defaults.Options
	f.kubeconfig = c.ClientConnection.Kubeconfig
	f.RateLimit.QPS = cmp.Or(controlplane.FixedPointDecimal(c.ClientConnection.QPS*1000), f.RateLimit.QPS)
	f.RateLimit.Burst = cmp.Or(int(c.ClientConnection.Burst), f.RateLimit.Burst)
	if c.PercentageOfNodesToScore != nil {
		f.PercentageOfNodesToScore = int(*c.PercentageOfNodesToScore)
	}
	const longest = 1 << 30 // seconds; more would overflow a Duration
	if c.PodInitialBackoffSeconds != nil {
		f.PodInitialBackoff = time.Duration(min(*c.PodInitialBackoffSeconds, longest)) * time.Second
	}
	if c.PodMaxBackoffSeconds != nil {
		f.PodMaxBackoff = time.Duration(min(*c.PodMaxBackoffSeconds, longest)) * time.Second
	}
	from, to := &c.LeaderElection, &f.leaderElection
	if from.LeaderElect != nil && !set.Changed("leader-elect") {
		to.Enabled = *from.LeaderElect
	}
	applyUnlessFlagGiven(set, "leader-elect-lease-duration", &to.LeaseDuration, from.LeaseDuration.Duration)
	applyUnlessFlagGiven(set, "leader-elect-renew-deadline", &to.RenewDeadline, from.RenewDeadline.Duration)
	applyUnlessFlagGiven(set, "leader-elect-retry-period", &to.RetryPeriod, from.RetryPeriod.Duration)
	applyUnlessFlagGiven(set, "leader-elect-resource-lock", &to.ResourceLock, from.ResourceLock)
	applyUnlessFlagGiven(set, "leader-elect-resource-name", &to.Name, from.ResourceName)
	applyUnlessFlagGiven(set, "leader-elect-resource-namespace", &to.Namespace, from.ResourceNamespace)
}

// applyUnlessFlagGiven stores a field's value, unless that is zero or a flag overrides it.
func applyUnlessFlagGiven[T comparable](set *controlplane.Flags, flag string, to *T, value T) {
	if !set.Changed(flag) {
		*to = cmp.Or(value, *to)
	}
}
