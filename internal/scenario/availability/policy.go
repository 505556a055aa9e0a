package availability

import "time"

// DowntimePolicy sets downtime limits for each SLO. A nil field means no limit.
type DowntimePolicy struct {
	Write          *DowntimeLimit `yaml:"write" doc:"API writes"`
	Read           *DowntimeLimit `yaml:"read" doc:"API reads"`
	PodReplacement *DowntimeLimit `yaml:"repair" doc:"the replacement of lost pods"`
	PodScheduling  *DowntimeLimit `yaml:"schedule" doc:"nodes for new pods"`
	App            *DowntimeLimit `yaml:"app" doc:"requests to the application"`
}

// DowntimeLimit is the maximum annual downtime and recovery time allowed for one SLO.
type DowntimeLimit struct {
	MinutesPerYear  *NonNegativeNumber `yaml:"minutesPerYear" doc:"minutes of downtime per year, including upgrades"`
	MaxRecoveryTime *time.Duration     `yaml:"recovery" doc:"how long it may be down when any one part fails, other than the only site"`
}
