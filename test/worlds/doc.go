// Package worlds has only tests. They make up clusters, workloads and troubles from a seed, check what must be true at
// all times, end the troubles, and demand that the cluster settles.
//
//	go test ./test/worlds -seeds 500              the worlds 1 to 500; -first 501 begins elsewhere
//	go test ./test/worlds -seed 17 -shrink        one world, reduced to what it needs to fail
//	go test ./test/worlds -world FILE             a world that was saved, and perhaps edited
//
// A world is an ordinary scenario. One that fails is saved as a file for ksim run, ksim shell and ksim why.
//
// Start reading at TestRandomWorldsSettle in worlds_test.go.
package worlds
