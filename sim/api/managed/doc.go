// Package managed maintains metadata.managedFields, which records the manager that set each field of an object, and
// implements server-side apply. k8s.io/apimachinery/pkg/util/managedfields does the work; this package supplies it with
// schemas and virtual time.
//
// That library takes about a millisecond per write, many times the cost of everything else, so each object is in one of
// two states:
//
//   - Tracked: the object stores its entries and every write updates them, as in a real cluster. Tracking starts with
//     the first write that is a server-side apply, sets managedFields, or has Request.ManagedFields set, as requests
//     from real clients do.
//   - Untracked: the object stores no entries, and SizeEstimator estimates how much they would add to the database.
//     Writes by kubectl and autoscalers are recorded, and OwnershipTracker.EntriesOf computes the entries from those
//     records on demand. Changes between two recorded writes are attributed to the component that usually makes them.
//
// No result depends on the wall clock or on map iteration order, and no argument is modified.
//
// Start reading at OwnershipTracker.Update, then OwnershipTracker.EntriesOf.
package managed
