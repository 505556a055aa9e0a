// Package conformance replays recorded API requests against ksim, and compares its responses with those of real API servers.
//
// testdata/api.cases.jsonl.gz has one case per line. A case is a list of requests about one of thirty valid objects, usually with one
// field changed. Writes are dry runs or have an object of their own, so the cases are independent. The files api.VERSION.jsonl.gz
// have, line by line, the responses of a real kube-apiserver without controllers, with random values replaced by placeholders. The
// programs that generated the cases and recorded the responses are not part of this project.
//
// Start reading at conformance_test.go.
package conformance
