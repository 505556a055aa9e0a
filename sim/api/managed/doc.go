// Package managed keeps metadata.managedFields, which says who has set which field of an object, and merges what
// clients apply on the server. k8s.io/apimachinery/pkg/util/managedfields does the work; this package gives it schemas
// and virtual time.
//
// That library needs about a millisecond for a write, many times as long as all the rest. So an object is in one of two
// states:
//
//   - Tracked: it stores its entries, and each write updates them, as in a real cluster. An object is tracked from the
//     first write that applies it on the server, sets its entries, or has Request.Managed, as those of real clients do.
//   - Not tracked: it stores none, and Sizes estimates by how much they would make the database grow. The writes of
//     kubectl and of autoscalers are noted, and Owners.Of computes the entries from these notes when they are needed.
//     The changes between two notes go to the component that usually makes them.
//
// What always holds: no result depends on the wall clock or on the order of a map, and no argument is changed.
//
// Start reading at Owners.Update, then Owners.Of.
package managed
