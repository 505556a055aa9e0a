package controlplane

import (
	"fmt"
	"strings"
)

// electionMessage is a message of client-go's tools/leaderelection/leaderelection.go, as worded in v0.34 and v0.37.
type electionMessage struct {
	plain      string // LOCK and ERROR are placeholders
	structured string
}

var (
	msgAttemptingToAcquire = electionMessage{"attempting to acquire leader lease LOCK...", "Attempting to acquire leader lease..."}
	msgAcquiredLease       = electionMessage{"successfully acquired lease LOCK", "Successfully acquired lease"}
	msgFailedToRenew       = electionMessage{"failed to renew lease LOCK: ERROR", "Failed to renew lease"}
	msgFailedToGetLock     = electionMessage{"error retrieving resource lock LOCK: ERROR", "Error retrieving lease lock"}
	msgFailedToCreateLock  = electionMessage{"error initially creating leader election record: ERROR", "Error initially creating lease lock"}
	msgFailedToUpdateLock  = electionMessage{"Failed to update lock: ERROR", "Failed to update lease"}
	msgFailedFastRenewal   = electionMessage{"Failed to update lock optimistically: ERROR, falling back to slow path",
		"Failed to update lease optimistically, falling back to slow path"}
)

// electionLogEntry is a log line of a LeaderElector.
type electionLogEntry struct {
	message         electionMessage
	structured      bool
	namespace, name string
	err             error // nil if the message reports no error
}

func (le *LeaderElector) log(message electionMessage, err error) {
	le.process.Log(&electionLogEntry{message, le.config.StructuredElectionLog, le.config.Namespace, le.config.Name, err})
}

// String formats the log line.
func (e *electionLogEntry) String() string {
	lock := e.namespace + "/" + e.name
	switch {
	case !e.structured:
		return strings.NewReplacer("LOCK", lock, "ERROR", fmt.Sprint(e.err)).Replace(e.message.plain)
	case e.err == nil:
		return fmt.Sprintf("%q lock=%q", e.message.structured, lock)
	}
	return fmt.Sprintf("%q err=%q lock=%q", e.message.structured, e.err, lock)
}
