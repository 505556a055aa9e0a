// Package worlds contains only randomized tests. Each test generates a cluster, workloads and disruptions from a seed,
// checks invariants throughout the run, ends the disruptions, and requires that the cluster converges.
//
//	go test ./test/worlds -seeds 500              run worlds 1 to 500; -first 501 starts at another seed
//	go test ./test/worlds -seed 17 -shrink        run one world and minimize it if it fails
//	go test ./test/worlds -world FILE             run a saved, possibly edited world
//
// A world is an ordinary scenario. A failing one is saved as a file for ksim run, ksim shell and ksim why.
//
// Start reading at TestRandomScenariosConverge in worlds_test.go.
package worlds
