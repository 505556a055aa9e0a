package validation

// The first minor releases with each rule. They are not in api.Release, because package api imports this one.
const (
	mutablePDBMinor            = 15 // the spec of a PodDisruptionBudget can be changed (kubernetes/kubernetes#69867)
	webhookNamesUniqueMinor    = 22 // the names of webhooks are unique; v1beta1 allowed duplicates
	prefixedJobLabelsMinor     = 27 // a Job must have the generated labels with the batch.kubernetes.io/ prefix
	readWriteOncePodMinor      = 27 // feature gate ReadWriteOncePod
	noStaticPodDebugMinor      = 27 // a mirror pod cannot get ephemeral containers
	loadBalancerStatusMinor    = 29 // only a Service of type LoadBalancer may have ingress points in its status
	claimSourceInlineMinor     = 31 // the fields of a pod's resource claim are no longer nested in `source`
	jobStatusRulesMinor        = 32 // most rules for a Job's status, which came with the feature gate JobManagedBy
	immutableQOSClassMinor     = 32 // a pod's status.qosClass is immutable
	relaxedEnvNamesMinor       = 32 // feature gate RelaxedEnvironmentVariableValidation
	relaxedDNSSearchMinor      = 33 // feature gate RelaxedDNSSearchValidation
	nodeSelectorValuesMinor    = 33 // the values in a required node selector must be label values
	procMountMinor             = 33 // feature gate ProcMountType
	hpaTargetGroupMinor        = 34 // an HPA's target must name its API group
	preferSameTrafficMinor     = 34 // feature gate PreferSameTrafficDistribution
	statefulSetIdentityMinor   = 34 // a StatefulSet's fields for DNS names and claims are validated
	memoryDecreaseMinor        = 34 // a memory limit can be lowered without a restart
	containerRestartRulesMinor = 35 // any container may have its own restart policy
	podLevelResizeMinor        = 36 // feature gate InPlacePodLevelResourcesVerticalScaling
	relaxedServiceNamesMinor   = 36 // feature gate RelaxedServiceNameValidation
)

// SpreadKeysMergedMinor is the first minor release whose API server merges the matchLabelKeys of a pod's topology spread constraints into
// their selectors (feature gate MatchLabelKeysInPodTopologySpreadSelectorMerge).
const SpreadKeysMergedMinor = 34
