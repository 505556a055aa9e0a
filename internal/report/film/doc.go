// Package film defines the data behind the moving pictures of a run: a Recording of what really happened, and the Steps
// in which it is explained.
//
// The package holds only types and lookups, and imports nothing of the simulator. So code that draws a run can be built
// and tested from a JSON file.
//
// All times are seconds since the scenario started, rounded to a microsecond. The same run always gives the same data.
//
// Start reading at Recording, then Step.
package film
