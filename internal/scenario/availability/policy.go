package availability

import "time"

// DowntimePolicy sets downtime limits for each SLO. A nil field means no limit.
type DowntimePolicy struct {
	Write    *DowntimeLimit `yaml:"write" doc:"writes of the API"`
	Read     *DowntimeLimit `yaml:"read" doc:"reads of the API"`
	Repair   *DowntimeLimit `yaml:"repair" doc:"the replacement of lost pods"`
	Schedule *DowntimeLimit `yaml:"schedule" doc:"nodes for new pods"`
	App      *DowntimeLimit `yaml:"app" doc:"answers of the application"`
}

// DowntimeLimit is the maximum annual downtime and recovery time allowed for one SLO.
type DowntimeLimit struct {
	MinutesPerYear *NonNegativeNumber `yaml:"minutesPerYear" doc:"minutes a year without it, upgrades included"`
	Recovery       *time.Duration     `yaml:"recovery" doc:"how long it may be gone when any one part fails"`
}
