//go:build linux

// Command scaling measures the processor time and peak memory of ksim on clusters of several sizes, and draws the chart
// of docs/performance.md. Each cluster is a dump with 30 pods and one Service per node, and loses one of its five zones.
//
// Usage:
//
//	go run ./tools/scaling ./ksim docs/performance.svg 100 500 1000 5000
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
)

// measurement is the cost of one run.
type measurement struct {
	nodes        int
	seconds      float64 // processor time
	peakMemoryGB float64 // peak resident memory
}

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: scaling KSIM CHART.svg NODES...")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3:]); err != nil {
		fmt.Fprintln(os.Stderr, "scaling:", err)
		os.Exit(1)
	}
}

func run(ksim, chartPath string, sizes []string) error {
	var measurements []measurement
	for _, size := range sizes {
		nodes, err := strconv.Atoi(size)
		if err != nil || nodes < 1 {
			return fmt.Errorf("%q: want a number of nodes", size)
		}
		m, err := measure(ksim, nodes)
		if err != nil {
			return fmt.Errorf("%d nodes: %w", nodes, err)
		}
		fmt.Printf("%d nodes: %.1f s, %.2f GB\n", m.nodes, m.seconds, m.peakMemoryGB)
		measurements = append(measurements, m)
	}
	return os.WriteFile(chartPath, []byte(drawChart(measurements)), 0o644)
}

// measure runs the program ksim on a dump with the given number of workers.
func measure(ksim string, nodes int) (measurement, error) {
	folder, err := os.MkdirTemp("", "ksim-scaling")
	if err != nil {
		return measurement{}, err
	}
	defer os.RemoveAll(folder)
	dump, err := json.Marshal(newDump(nodes))
	if err != nil {
		return measurement{}, err
	}
	path := filepath.Join(folder, "cluster.json")
	if err := os.WriteFile(path, dump, 0o644); err != nil {
		return measurement{}, err
	}
	command := exec.Command(ksim, "run", path, "--set", "lose=zone/a")
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	// Status 1 is a complete run in which a workload had not recovered at the end.
	if err := command.Run(); err != nil && command.ProcessState.ExitCode() != 1 {
		return measurement{}, err
	}
	state := command.ProcessState
	peakKiB := state.SysUsage().(*syscall.Rusage).Maxrss
	return measurement{
		nodes:        nodes,
		seconds:      (state.UserTime() + state.SystemTime()).Seconds(),
		peakMemoryGB: float64(peakKiB) * 1024 / 1e9,
	}, nil
}
