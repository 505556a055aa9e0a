package story

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"ksim/sim/hardware"
)

// faultDescription holds the wording of one kind of fault, and the trace events that inject it. The texts may contain
// the placeholders of expandFaultPlaceholders. Nothing parses them, so they can be reworded freely.
type faultDescription struct {
	label        string   // short form shown next to a machine's name
	shortLabel   string   // label without its details; empty if it has none
	sentence     string   // sentence with the machines as its subject; {singular|plural} is chosen by their number
	detail       string   // appended to the sentence in parentheses if there is room
	eventReasons []string // the reasons of the events that cause the fault
}

var (
	powerEventReasons     = []string{"MachineCrashed", "MachineRebooting", "MachineStarted", "DiskLost"}
	partitionEventReasons = []string{"NetworkPartitioned"}
)

var faultDescriptions = [hardware.NumFaultKinds]faultDescription{
	hardware.FaultPoweredOff: {
		label:        "off",
		sentence:     "$machines {is|are} off",
		eventReasons: powerEventReasons,
	},
	hardware.FaultBooting: {
		label:        "booting",
		sentence:     "$machines {is|are} booting",
		eventReasons: powerEventReasons,
	},
	hardware.FaultShuttingDown: {
		label:        "shutting down",
		sentence:     "$machines {is|are} shutting down",
		eventReasons: powerEventReasons,
	},
	hardware.FaultMachinePaused: {
		label:        "paused machine",
		sentence:     "$machines {is|are} paused",
		eventReasons: []string{"MachinePaused"},
	},
	hardware.FaultProcessPaused: {
		label:        "paused $process",
		sentence:     "$process on $machines is paused",
		eventReasons: []string{"ProcessPaused"},
	},
	hardware.FaultServiceStopped: {
		label:    "stopped $process",
		sentence: "$process on $machines is stopped",
	},
	hardware.FaultEtcdFailing: {
		label:    "failing etcd",
		sentence: "etcd on $machines does not $startOrRun",
		detail:   "$message",
	},
	hardware.FaultCertificateExpired: {
		label:    "expired certificate",
		sentence: "the {API server's certificate|API servers' certificates} on $machines {has|have} expired",
	},
	hardware.FaultIsolated: {
		label:        "cut off from every machine",
		shortLabel:   "cut off",
		sentence:     "$machines {is|are} cut off from every machine",
		eventReasons: []string{"MachineIsolated"},
	},
	hardware.FaultPartitioned: {
		label:        "cut off from $peers",
		shortLabel:   "cut off",
		sentence:     "$machines {is|are} cut off from other machines",
		eventReasons: partitionEventReasons,
	},
	hardware.FaultInboundCut: {
		label:        "receives nothing from $peers",
		shortLabel:   "receives nothing",
		sentence:     "$machines {receives|receive} nothing from $peers",
		eventReasons: partitionEventReasons,
	},
	hardware.FaultOutboundCut: {
		label:        "sends nothing to $peers",
		shortLabel:   "sends nothing",
		sentence:     "$machines {sends|send} nothing to $peers",
		eventReasons: partitionEventReasons,
	},
	hardware.FaultFirewall: {
		label:      "firewall blocks $ports with $peers",
		shortLabel: "firewall",
		sentence:   "the firewall on $machines blocks $ports",
		detail:     "with $peers",
	},
	hardware.FaultLossyLink: {
		label:        "lossy link to $peers: $loss",
		shortLabel:   "lossy link",
		sentence:     "$machines {has|have} a lossy link to $peers",
		detail:       "$loss",
		eventReasons: []string{"LinkLossy"},
	},
	hardware.FaultSlowLink: {
		label:        "slow link to $peers: +$delay",
		shortLabel:   "slow link",
		sentence:     "$machines {has|have} a slow link to $peers",
		detail:       "+$delay",
		eventReasons: []string{"LinkSlowed"},
	},
	hardware.FaultDiskFull: {
		label:        "full disk",
		sentence:     "the disk on $machines is full",
		eventReasons: []string{"DiskFull"},
	},
	hardware.FaultSlowDisk: {
		label:        "slow disk: $delay per fsync$longTail",
		shortLabel:   "slow disk",
		sentence:     "an fsync on $machines takes $delay$longTail",
		eventReasons: []string{"DiskSlowed"},
	},
	hardware.FaultClockSkew: {
		label:        "clock skew: $skew",
		shortLabel:   "clock skew",
		sentence:     "the clock on $machines is off by $skew",
		eventReasons: []string{"ClockJumped"},
	},
}

// expandFaultPlaceholders replaces the placeholders in a text of faultDescriptions with the details of a fault.
func expandFaultPlaceholders(text string, fault hardware.Fault, machines string) string {
	return os.Expand(text, func(placeholder string) string {
		switch placeholder {
		case "machines":
			return machines
		case "process":
			return fault.Process
		case "peers":
			return strings.Join(fault.Peers, ", ")
		case "ports":
			return describePorts(fault.Ports)
		case "delay":
			return fault.Delay.String()
		case "loss":
			return fmt.Sprintf("%d%%", fault.LossPercent)
		case "skew":
			return fmt.Sprintf("%+d s", int(fault.Skew.Seconds()))
		case "message":
			return fault.Message
		case "longTail":
			if fault.LongTailLatency {
				return ", often longer"
			}
			return ""
		case "startOrRun":
			if fault.Message != "" {
				return "start"
			}
			return "run"
		}
		panic("unknown placeholder $" + placeholder + " in the description of a fault")
	})
}

// describePorts names the ports that a firewall blocks.
func describePorts(ports []int) string {
	if len(ports) == 0 {
		return "all traffic"
	}
	numbers := make([]string, len(ports))
	for i, port := range ports {
		numbers[i] = fmt.Sprint(port)
	}
	return InflectForCount(len(ports), "{port|ports} ") + strings.Join(numbers, ", ")
}

// FaultLabel describes the faults of one machine without naming it: "full disk; clock skew: +90 s".
func FaultLabel(faults ...hardware.Fault) string {
	labels := make([]string, len(faults))
	for i, fault := range faults {
		labels[i] = expandFaultPlaceholders(faultDescriptions[fault.Kind].label, fault, "")
	}
	return strings.Join(labels, "; ")
}

// describeFault describes a fault of the given machines. The full form is "cp-2 has a slow link to cp-1 (+50ms)".
// The brief form omits the parentheses, and counts the machines if their names are too long.
func describeFault(fault hardware.Fault, machines []string) (full, brief string) {
	description := faultDescriptions[fault.Kind]
	sentence := InflectForCount(len(machines), description.sentence)
	full = expandFaultPlaceholders(sentence, fault, JoinNames(machines))
	if detail := expandFaultPlaceholders(description.detail, fault, ""); detail != "" {
		full += " (" + detail + ")"
	}
	return full, expandFaultPlaceholders(sentence, fault, NamesOrCount(machines))
}

// ShortFaultLabel names the first of a machine's faults without details, such as "cut off" or "slow disk". It returns ""
// if there are no faults.
func ShortFaultLabel(faults ...hardware.Fault) string {
	if len(faults) == 0 {
		return ""
	}
	return cmp.Or(faultDescriptions[faults[0].Kind].shortLabel, FaultLabel(faults[0]))
}
