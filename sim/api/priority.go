package api

// Names of the system PriorityClasses (pkg/apis/scheduling/types.go).
const (
	SystemNodeCritical    = "system-node-critical"
	SystemClusterCritical = "system-cluster-critical"
)

// SystemPriority returns the value of the system PriorityClass with the given name, or 0 if there is no such class.
func SystemPriority(name string) int32 {
	switch name {
	case SystemNodeCritical:
		return 2_000_001_000
	case SystemClusterCritical:
		return 2_000_000_000
	}
	return 0
}
