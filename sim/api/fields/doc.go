// Package fields classifies every field of the kinds that ksim models. A field is either modeled, irrelevant to a
// simulation, or unmodeled although it matters in a real cluster, in which case users get a warning. The package also
// knows which releases have each field of any kind, from the generated table releases.txt.
//
// The classification leaves out status fields, which only controllers write, and kinds that are only stored, for which users get one
// warning per object.
//
// Every field of every modeled type has a table row and every row has a field; a test enforces this by walking the
// types.
//
// Start reading at FindIneffective, then table.txt, beginning with pods.
package fields
