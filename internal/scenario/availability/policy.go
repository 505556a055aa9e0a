package availability

import "time"

// Policy sets downtime limits for each SLO. A nil field means no limit.
type Policy struct {
	Write    *Limit `yaml:"write" doc:"writes of the API"`
	Read     *Limit `yaml:"read" doc:"reads of the API"`
	Repair   *Limit `yaml:"repair" doc:"the replacement of lost pods"`
	Schedule *Limit `yaml:"schedule" doc:"nodes for new pods"`
	App      *Limit `yaml:"app" doc:"answers of the application"`
}

// Limit is the maximum annual downtime and recovery time allowed for one SLO.
type Limit struct {
	MinutesPerYear *Number        `yaml:"minutesPerYear" doc:"minutes a year without it, upgrades included"`
	Recovery       *time.Duration `yaml:"recovery" doc:"how long it may be gone when any one part fails"`
}
