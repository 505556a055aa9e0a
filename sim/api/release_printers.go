package api

// PrinterBehavior describes the tables that a release's API server builds for kubectl get.
type PrinterBehavior struct {
	// Columns that exist only in some releases.

	PodReadinessGates       bool // pods have READINESS GATES
	JobStatus               bool // Jobs have STATUS
	CronJobTimezone         bool // CronJobs have TIMEZONE
	IngressClass            bool // Ingresses have CLASS
	VolumeMode              bool // PersistentVolumes and their claims have VOLUMEMODE
	VolumeAttributesClass   bool // PersistentVolumes and their claims have VOLUMEATTRIBUTESCLASS
	StorageClassPolicies    bool // StorageClasses have RECLAIMPOLICY, VOLUMEBINDINGMODE and ALLOWVOLUMEEXPANSION
	ServiceAccountSecrets   bool // ServiceAccounts have SECRETS
	QuotaUsage              bool // ResourceQuotas have REQUEST and LIMIT
	PriorityValue           bool // PriorityClasses have VALUE and GLOBAL-DEFAULT
	PreemptionPolicy        bool // PriorityClasses have PREEMPTIONPOLICY
	CSRSignerName           bool // CertificateSigningRequests have SIGNERNAME
	CSRDuration             bool // CertificateSigningRequests have REQUESTEDDURATION
	VolumeAttachmentDetails bool // VolumeAttachments have ATTACHER, PV, NODE and ATTACHED
	CSINodeDrivers          bool // CSINodes have DRIVERS
	CSIDriverModes          bool // CSIDrivers have ATTACHREQUIRED, PODINFOONMOUNT and MODES
	CSIDriverCapacity       bool // CSIDrivers have STORAGECAPACITY
	CSIDriverTokens         bool // CSIDrivers have TOKENREQUESTS and REQUIRESREPUBLISH

	// Columns that were replaced or moved in some release.

	WorkloadReadyColumn      bool // Deployments and StatefulSets have READY in place of DESIRED and CURRENT
	JobCompletions           bool // Jobs have COMPLETIONS and DURATION in place of DESIRED and SUCCESSFUL
	EventDetailsOnlyWhenWide bool // Events show FIRST SEEN, COUNT, NAME, SUBOBJECT and SOURCE only in wide output
	EventObjectColumn        bool // Events have OBJECT in place of KIND
	QuotaAgeLast             bool // AGE is the last column of ResourceQuotas, not the second
	CreatedAtColumn          bool // Roles and other kinds without columns of their own have CREATED AT in place of AGE

	// The content of cells.

	PreciseAges        bool // an age may show two units
	LastRestartAge     bool // a pod's RESTARTS column shows the time since the last restart
	TerminalPodStatus  bool // a Succeeded or Failed pod that is being deleted keeps its STATUS, and is not Terminating
	HPAResourceNames   bool // the TARGETS of a HorizontalPodAutoscaler name their resources
	KernelArchitecture bool // a Node's KERNEL-VERSION includes the architecture
}

func printerBehaviorOf(minor int) PrinterBehavior {
	return PrinterBehavior{
		PodReadinessGates:       minor >= 13,
		JobStatus:               minor >= 30,
		CronJobTimezone:         minor >= 30,
		IngressClass:            minor >= 18,
		VolumeMode:              minor >= 15,
		VolumeAttributesClass:   minor >= 30,
		StorageClassPolicies:    minor >= 17,
		ServiceAccountSecrets:   minor <= 34,
		QuotaUsage:              minor >= 13,
		PriorityValue:           minor >= 13,
		PreemptionPolicy:        minor >= 32,
		CSRSignerName:           minor >= 18,
		CSRDuration:             minor >= 22,
		VolumeAttachmentDetails: minor >= 15,
		CSINodeDrivers:          minor >= 17,
		CSIDriverModes:          minor >= 17,
		CSIDriverCapacity:       minor >= 19,
		CSIDriverTokens:         minor >= 20,

		WorkloadReadyColumn:      minor >= 13,
		JobCompletions:           minor >= 12,
		EventDetailsOnlyWhenWide: minor >= 12,
		EventObjectColumn:        minor >= 14,
		QuotaAgeLast:             minor >= 33,
		CreatedAtColumn:          minor >= 18,

		// Source of PreciseAges: translateTimestamp in pkg/printers/internalversion/printers.go.
		PreciseAges:        minor >= 12,
		LastRestartAge:     minor >= 22,
		TerminalPodStatus:  minor >= 31,
		HPAResourceNames:   minor >= 30,
		KernelArchitecture: minor >= 36,
	}
}
