// Package conformance replays API requests against ksim, and compares its responses with the recorded ones of real API servers.
//
// Each folder in testdata is a set of cases. Its file cases.jsonl.gz has one case per line. A case is a list of requests about one of
// a few valid objects, usually with one field changed. Writes are dry runs or have an object of their own, so the cases are
// independent. The files VERSION.jsonl.gz have, line by line, the responses of a real kube-apiserver without controllers, with random
// values replaced by placeholders. VERSION.differences.txt lists the cases in which ksim is known to differ.
//
// tools/realapi generates cases and records responses. The cases of the set "first" come from an earlier generator. The set
// "other" was made from tools/realapi/other_objects.yaml.
//
// Start reading at conformance_test.go.
package conformance
