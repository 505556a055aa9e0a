package kubectl

import (
	"fmt"
	"strconv"
)

// Models --dry-run (pkg/cmd/util/helpers.go GetDryRunStrategy, v0.36; up to v0.17 it is a boolean).

// dryRun is the mode selected by --dry-run.
type dryRun int

const (
	dryRunNone   dryRun = iota
	dryRunClient        // no mutating request is sent
	dryRunServer        // the server processes the request but does not persist the result
)

// dryRunBareFlagValue is the value that --dry-run takes when it is given without one.
const dryRunBareFlagValue = "unchanged"

// dryRun parses the --dry-run flag.
func (k *kubectl) dryRun() (dryRun, error) {
	value := k.stringFlag("dry-run")
	yes, err := strconv.ParseBool(value)
	old := !k.clientRelease().Kubectl.DryRunModes
	switch {
	case value == "none" && !k.flags.Changed("dry-run"), err == nil && !yes && old:
		return dryRunNone, nil
	case old && (err == nil || value == dryRunBareFlagValue):
		return dryRunClient, nil
	case old:
		return dryRunNone, usageErrorf("invalid argument %q for \"--dry-run\" flag: %v", value, err)
	case value == dryRunBareFlagValue:
		k.klogWarning(719, "--dry-run is deprecated and can be replaced with --dry-run=client.")
		return dryRunClient, nil
	case err == nil && yes:
		k.klogWarning(733, "--dry-run="+value+" is deprecated (boolean value) and can be replaced with --dry-run=client.")
		return dryRunClient, nil
	case err == nil:
		k.klogWarning(736, "--dry-run="+value+" is deprecated (boolean value) and can be replaced with --dry-run=none.")
		return dryRunNone, nil
	}
	switch value {
	case "client":
		return dryRunClient, nil
	case "server":
		return dryRunServer, nil
	case "none":
		return dryRunNone, nil
	}
	return dryRunNone, usageErrorf("Invalid dry-run value (%v). Must be \"none\", \"server\", or \"client\".", value)
}

// klogWarning logs a warning in klog format, attributed to the given line of helpers.go.
func (k *kubectl) klogWarning(line int, message string) {
	k.klog("W", fmt.Sprintf("helpers.go:%d", line), message)
}

// messageSuffix returns the text that is appended to result messages in this dry-run mode.
func (d dryRun) messageSuffix() string {
	switch d {
	case dryRunClient:
		return " (dry run)"
	case dryRunServer:
		return " (server dry run)"
	}
	return ""
}
