// Command oldkubectl asks real kubectl programs of older releases which of today's commands and flags they lack, and writes the answers
// to sim/shell/kubectl/usage/missing.txt. Run it in the root of the repository, with one program for each release:
//
//	go run ./tools/oldkubectl v1.17/kubectl v1.18/kubectl ...
//
// It only asks for help texts and versions, so it needs no cluster. The package kubernetes-client of conda-forge has many releases.
package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/shell/kubectl/usage"
)

const tablePath = "sim/shell/kubectl/usage/missing.txt"

func main() {
	if err := writeTable(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "oldkubectl:", err)
		os.Exit(1)
	}
}

func writeTable(programs []string) error {
	if len(programs) == 0 {
		return errors.New("usage: oldkubectl KUBECTL [KUBECTL ...]")
	}
	var minors []int
	newestWithout := map[string]int{}
	for _, program := range programs {
		minor, err := minorVersion(program)
		if err != nil {
			return err
		}
		minors = append(minors, minor)
		for _, name := range missingIn(program) {
			newestWithout[name] = max(newestWithout[name], minor)
		}
	}
	slices.Sort(minors)
	var table strings.Builder
	fmt.Fprintf(&table, "# Written by tools/oldkubectl; do not edit. Of the minor releases %v, the newest that lacks each command or flag.\n", minors)
	for _, name := range slices.Sorted(maps.Keys(newestWithout)) {
		fmt.Fprintf(&table, "%d\t%s\n", newestWithout[name], name)
	}
	return os.WriteFile(tablePath, []byte(table.String()), 0o644)
}

var minorPattern = regexp.MustCompile(`"gitVersion": "v1\.(\d+)\.`)

func minorVersion(program string) (int, error) {
	text := outputOf(program, "version", "--client", "--output=json")
	match := minorPattern.FindStringSubmatch(text)
	if match == nil {
		return 0, fmt.Errorf("%s does not print a version of kubectl: %q", program, text)
	}
	return strconv.Atoi(match[1])
}

// missingIn returns the commands that a kubectl lacks, and the flags that it lacks of the other commands, as in "kubectl patch --subresource".
func missingIn(program string) []string {
	var missing []string
	for _, command := range usage.LoadCommands() {
		words := strings.Fields(command.Path)[1:]
		var help string
		switch command.Path {
		case "kubectl alpha", "kubectl help", "kubectl options": // Their help does not name them.
			continue
		case "kubectl":
			help = outputOf(program, "options")
		default:
			help = outputOf(program, append(words, "--help")...)
			// For an unknown subcommand, kubectl prints the help of its parent.
			if !regexp.MustCompile(`Usage:\s+` + command.Path + `\s`).MatchString(help) {
				missing = append(missing, command.Path)
				continue
			}
		}
		for _, flag := range command.Flags() {
			// The help leaves out hidden and deprecated flags, so a flag that is not listed must be tried.
			try := slices.Concat(words, []string{"--" + flag.Name + "=1", "--help"})
			if !strings.Contains(help, "--"+flag.Name+"=") && strings.Contains(outputOf(program, try...), "unknown flag") {
				missing = append(missing, command.Path+" --"+flag.Name)
			}
		}
	}
	return missing
}

// outputOf returns what a program prints, whatever its exit status.
func outputOf(program string, args ...string) string {
	command := exec.Command(program, args...)
	command.Env = []string{"KUBECONFIG=" + os.DevNull}
	output, _ := command.CombinedOutput()
	return string(output)
}
